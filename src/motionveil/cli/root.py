"""The command `motionveil`, and what all subcommands share."""

import logging
import traceback
import warnings
from collections.abc import Sequence
from functools import cache, partial
from importlib.metadata import version

import click

from .._core.concurrency import interrupts
from .._core.errors import MotionveilError
from .._core.printable import printable
from .groups import LazyGroup
from .signals import INTERRUPT_MESSAGE, INTERRUPTED
from .terminal import say

COMMANDS = {
    "obfuscate": ("motionveil.cli.obfuscate:command", "Hide who is in a video, and keep what they do."),
    "studio": ("motionveil.cli.commands:studio", "Do the same, and correct it, on a page in the browser."),
    "analyse": ("motionveil.cli.commands:analyse", "Find the people in a video once, to render it in many ways."),
    "people": ("motionveil.cli.commands:people", "List the people in a video, to hide or keep them by number."),
    "follow": ("motionveil.cli.commands:follow", "Follow what people hold, to keep it visible."),
    "export": ("motionveil.cli.commands:export", "Write tracks and keypoints as CSV, MOT, COCO or SLEAP."),
    "audit": ("motionveil.cli.commands:audit", "Check whether anybody, any text or any metadata is left."),
    "selective": ("motionveil.cli.selective:command", "Run the method of Ilic et al. (CVPR 2024), for research."),
    "template": ("motionveil.cli.template:command", "Create and manage templates of what to hide."),
    "weights": ("motionveil.cli.weights:command", "Download and verify weights of optional networks."),
    "doctor": ("motionveil.cli.commands:doctor", "Check the installation."),
}
_GLOBAL = ("-v", "--verbose", "-q", "--quiet")  # accepted before and after the subcommand


@click.group(
    cls=LazyGroup,
    subcommands=COMMANDS,
    plugins="motionveil.commands",
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 120},
)
@click.version_option(version("motionveil"), prog_name="motionveil")
@click.option("-v", "--verbose", is_flag=True, help="Show tracebacks of errors.")
@click.option("-q", "--quiet", is_flag=True, help="Hide progress and summaries.")
def root(verbose: bool, quiet: bool) -> None:
    """Hide who is in a video, and keep what they do."""


def run(arguments: Sequence[str]) -> int:
    """Run the command line. Returns the exit code."""
    verbose = not {"-v", "--verbose"}.isdisjoint(arguments)
    warn_once = cache(partial(say, error=True))  # both passes over a video find the same damage
    warnings.showwarning = lambda message, *_, **__: warn_once(f"motionveil: warning: {message}")
    warnings.simplefilter("always", UserWarning)
    warnings.filterwarnings("ignore", module="PIL")  # warnings about damaged tags, which are irrelevant here
    log = logging.getLogger("motionveil")
    log.setLevel(logging.INFO if {"-q", "--quiet"}.isdisjoint(arguments) else logging.WARNING)
    log.handlers[:] = [_TerminalHandler()]
    log.propagate = False
    try:
        code = root.main(
            args=[each for each in arguments if each not in _GLOBAL], prog_name="motionveil", standalone_mode=False
        )
    except SystemExit as done:
        code = done.code
    except click.exceptions.NoArgsIsHelpError as error:
        error.show()
        code = error.exit_code
    except BaseException as error:
        code = _report_error(error, verbose)
    return code if isinstance(code, int) else 0


def _report_error(error: BaseException, verbose: bool) -> int:
    """Print an error in one sentence. Returns the exit code."""
    # Libraries may turn an interrupt into other errors.
    if interrupts.received or isinstance(error, KeyboardInterrupt | click.Abort):
        say(INTERRUPT_MESSAGE, error=True)
        return INTERRUPTED
    if isinstance(error, BrokenPipeError):
        return 1
    if verbose and not isinstance(error, click.ClickException):
        traceback.print_exception(error)
    say(f"motionveil: error: {_describe(error)}", error=True)
    return 2


def _describe(error: BaseException) -> str:
    """Describe an error and its fix in one sentence."""
    if isinstance(error, MotionveilError):
        return str(error)
    if isinstance(error, click.ClickException):
        where = getattr(getattr(error, "ctx", None), "command_path", "motionveil")
        text = " ".join(printable(error.format_message().strip()).split()).rstrip(".")
        return f"{text}; see: {where} --help"
    if isinstance(error, OSError):
        place = f": {error.filename}" if error.filename else ""
        return f"{error.strerror or error}{place}; check the name and the folder"
    if isinstance(error, MemoryError):
        return "not enough memory; try a smaller --size"
    text = " ".join(str(error).split()) or "no details"
    return f"internal error ({type(error).__name__}: {text}); run it again with -v, and report it"


class _TerminalHandler(logging.Handler):
    """Prints log messages of the library."""

    def emit(self, record: logging.LogRecord) -> None:
        say(f"motionveil: {record.getMessage()}", error=True)
