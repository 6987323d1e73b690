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
    "analyse": ("motionveil.cli.analyse:command", "Find the people in a video once, to render it in many ways."),
    "people": ("motionveil.cli.people:command", "List the people in a video, to hide or keep them by number."),
    "studio": ("motionveil.cli.studio:command", "Choose, check, run and review on a page in the browser."),
    "audit": ("motionveil.cli.audit:command", "Attack an output, and report how much could be recovered."),
    "saliency": ("motionveil.cli.export:saliency_command", "Write saliency maps for each attribute."),
    "export": ("motionveil.cli.export:export_command", "Write flow, saliency, noise and mask of every frame."),
    "template": ("motionveil.cli.template:command", "Create and manage templates of what to hide."),
    "weights": ("motionveil.cli.weights:command", "Download and verify weights of optional networks."),
    "doctor": ("motionveil.cli.doctor:command", "Check the installation."),
}
FORMER_NAMES = {"fill": "filler", "detail": "short-side", "opacity": "thresholds", "judge": "flow-weights"}
"""Former name of an option → current name. Former names still work in 0.1, but are not in the help text."""


@click.group(
    cls=LazyGroup,
    subcommands=COMMANDS,
    plugins="motionveil.commands",
    context_settings={
        "help_option_names": ["-h", "--help"],
        "max_content_width": 100,
        "token_normalize_func": lambda name: FORMER_NAMES.get(name, name),
    },
)
@click.version_option(version("motionveil"), prog_name="motionveil")
@click.option("-v", "--verbose", is_flag=True, help="Show tracebacks of errors.")
def root(verbose: bool) -> None:
    """Hide who is in a video, and keep what they do."""


def run(arguments: Sequence[str]) -> int:
    """Run the command line. Returns the exit code."""
    # -v is accepted before and after the subcommand.
    verbose = not {"-v", "--verbose"}.isdisjoint(arguments)
    arguments = [argument for argument in arguments if argument not in ("-v", "--verbose")]
    warn_once = cache(partial(say, error=True))  # both passes over a video find the same damage
    warnings.showwarning = lambda message, *_, **__: warn_once(f"motionveil: warning: {message}")
    warnings.simplefilter("always", UserWarning)
    warnings.filterwarnings("ignore", module="PIL")  # warnings about damaged tags, which are irrelevant here
    log = logging.getLogger("motionveil")
    log.setLevel(logging.INFO if {"-q", "--quiet"}.isdisjoint(arguments) else logging.WARNING)
    log.handlers[:] = [_TerminalHandler()]
    log.propagate = False
    try:
        code = root.main(args=arguments, prog_name="motionveil", standalone_mode=False)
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
