"""motionveil bench run, learn, search, report, networks"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from math import ceil
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from motionveil import OptionError, Options, OutputError
from motionveil.cli.bars import make_bar
from motionveil.cli.groups import option_set
from motionveil.cli.obfuscate import run_one
from motionveil.cli.options import Number, Whole
from motionveil.cli.terminal import is_quiet, say

from ..files import check_folder, write_file

if TYPE_CHECKING:
    from ..adversarial.learner import Instance
    from ..protocols.experiment import Experiment
    from ..protocols.running import Benchmark, Step

_PATH = click.Path(path_type=Path)
dataset_options = option_set(
    click.argument("experiment", type=click.Path(path_type=Path, dir_okay=False)),
    click.option("--root", type=_PATH, required=True, help="Folder of the dataset."),
    click.option("--annotations", type=_PATH,
                 help="Folder with its split files. Default: as in the original archives, below --root."),
    click.option("--dataset", metavar="NAME", help="Use this dataset instead of the one in the experiment."),
    click.option("--templates", type=_PATH, metavar="FILE",
                 help="Use the templates in this file; motionveil doctor says where yours are."),
    click.option("--pretrained", is_flag=True,
                 help="Start networks from their published weights, see: motionveil weights list."),
    click.option("--work", type=_PATH, default="bench_work", show_default=True,
                 help="Folder for obfuscated copies, decoded clips and trained networks; safe to delete."),
    click.option("--threads", type=Whole(1, 1024),
                 help="Threads for networks; use 1 when several processes share the work."),
    click.option("--memory", type=Number(0.1, 1e6), default=3.0, show_default=True,
                 metavar="GIB", help="Memory for decoded clips when the disk is full."),
)  # fmt: skip
experiment_options = option_set(
    dataset_options,
    click.option("--attribute-root", type=_PATH,
                 help="Folder of the dataset that attributes are learned from, if a different one."),
    click.option("--attribute-annotations", type=_PATH,
                 help="Folder with the split files of that dataset."),
)  # fmt: skip
_REHEARSE = click.option(
    "--rehearse", is_flag=True,
    help="Do everything in miniature, to find errors before a long run. What comes out is of no use.",
)  # fmt: skip


def _read(experiment: Path, options: dict[str, Any]) -> Experiment:
    # Slow to import, so errors in options are reported first.
    from ..protocols.experiment_file import read_experiment
    from ..protocols.rehearsal import rehearsed

    found = read_experiment(experiment, **{name: options[name] for name in ("dataset", "templates", "pretrained")})
    return rehearsed(found) if options.get("rehearse") else found


def _open(experiment: Experiment, options: dict[str, Any]) -> Benchmark:
    from ..protocols.running import Benchmark, Places

    results = options.get("results") or Path("results") / f"{experiment.name}.jsonl"
    names = ("root", "annotations", "work", "attribute_root", "attribute_annotations")
    places = Places(results=results, **{name: options[name] for name in names})
    return Benchmark(experiment, places, memory=options["memory"], threads=options["threads"])


@click.command(name="run")
@experiment_options
@click.option("--results", type=_PATH, help="File to append result rows to. Default: results/NAME.jsonl.")
@click.option("--only", multiple=True, metavar="OBFUSCATOR", help="Only this obfuscator. Repeatable.")
@_REHEARSE
@click.option("--dry-run", is_flag=True, help="Report how much is left to do, with an estimate of the time.")
def run_command(experiment: Path, **options: Any) -> int:
    """Run or resume EXPERIMENT, a TOML file.

    Rows are appended to the results. An interrupted run resumes where it stopped. Run the command in several terminals
    to share the work.
    """
    benchmark = _open(_read(experiment, options).only(options["only"]), options)
    with step_bar() as bar:
        if options["dry_run"]:
            from ..protocols.estimating import estimate

            found = estimate(benchmark, bar)
        else:
            benchmark.run(bar)
    if options["dry_run"]:
        for line in found.lines():
            say(line)
    elif not is_quiet():
        results = benchmark.places.results
        say(f"{results}  (tables and figures: motionveil bench report {results} -o report)")
    return 0


@contextmanager
def step_bar() -> Iterator[Callable[[Step], None]]:
    """A progress bar on a terminal; otherwise a line every 10% for each obfuscator."""
    last: tuple[str, int | str] = ("", 0)

    def show(step: Step) -> None:
        nonlocal last
        name, detail = step.what, f" {step.detail}"
        if step.what == "obfuscating":
            name, detail = name + detail, ""
        # Every training round is reported, since one may take long.
        is_learning = step.what == "learning"
        part = (name, step.detail.partition(" of ")[0] if is_learning else 10 * step.done // max(1, step.total))
        if not bar.disable:
            if name != last[0]:
                bar.reset(step.total)
                bar.set_description(name)
            bar.n = step.done
            bar.set_postfix_str(detail, refresh=False)
            bar.refresh()
        elif part != last and not is_quiet():
            more = f",{detail}" if is_learning else ""
            say(f"motionveil: {name}: {step.done} of {step.total}{more}", error=True)
        last = part

    look = "{desc}: {n_fmt}/{total_fmt}{postfix}, {elapsed}<{remaining}"
    try:
        with make_bar("", delay=0, bar_format=look) as bar:
            yield show
    except KeyboardInterrupt:
        say("motionveil: interrupted; run the same command again to resume", error=True)
        raise click.exceptions.Exit(130) from None


@click.command(name="learn")
@experiment_options
@click.option(
    "-o",
    "--output",
    type=_PATH,
    required=True,
    help="Folder for NAME-SEED.safetensors, for use with: motionveil bench apply.",
)
@click.option("--only", multiple=True, metavar="NAME", help="Only this learned obfuscator. Repeatable.")
@_REHEARSE
@click.option("--dry-run", is_flag=True, help="Report what is left to do, with an estimate of the time.")
@click.option("--overwrite", is_flag=True, help="Overwrite existing obfuscators.")
def learn_command(experiment: Path, output: Path, only: tuple[str, ...], overwrite: bool, **options: Any) -> int:
    """Train the learned obfuscators of EXPERIMENT, and write them to files.

    An interrupted training resumes where it stopped. Run the command in several terminals to share the work.
    """
    check_folder(output)
    chosen = _read(experiment, options)
    if not chosen.learned:
        raise OptionError(f"{experiment} has no learned obfuscator; add a table such as [learned.grl]")
    if unknown := set(only) - set(chosen.learned):
        raise OptionError(f"{experiment} has no learned {min(unknown)}; it has {', '.join(chosen.learned)}")
    benchmark = _open(chosen, options)
    learner = benchmark.evaluator.learner
    instances = [each for name in only or chosen.learned for each in benchmark.instances(name)]
    name = "{0.name}-{0.seed}-{0.fold}" if chosen.folds else "{0.name}-{0.seed}"
    for instance in instances:
        learner.check(instance)
    if options["dry_run"]:
        for instance in instances:
            done = learner.is_learned(instance)
            left = "done" if done else f"about {ceil(learner.seconds(instance) / 60)} min"
            say(f"{name.format(instance)}: {left}")
        return 0
    targets = {each: output / f"{name.format(each)}.safetensors" for each in instances}
    for instance, target in targets.items():
        if target.exists() and not overwrite and not learner.is_learned(instance):
            raise OutputError(
                f"{target} exists; choose another folder, allow it with --overwrite, or name what is to be learned "
                "with --only"
            )

    def write(instance: Instance) -> None:
        target, data = targets[instance], learner.obfuscation(instance).checkpoint.read_bytes()
        if target.exists() and target.read_bytes() == data:
            return
        if target.exists() and not overwrite:
            raise OutputError(
                f"{target} exists and is another one; choose another folder, or allow it with --overwrite"
            )
        write_file(target, data)
        if not is_quiet():
            say(f"{target}  (use it with: motionveil bench apply {target} VIDEO -o OUT)")

    with step_bar() as bar:
        benchmark.learn(instances, bar, write)
    return 0


@click.command(name="search")
@dataset_options
@click.option(
    "-o",
    "--output",
    type=_PATH,
    required=True,
    help="TOML file for the best trial: [selective.searched], to paste into an experiment.",
)
@click.option("--trials", type=Whole(1, 100_000), help="Total number of trials. Default: as in the experiment.")
@click.option("--results", type=_PATH, help="File to append trials to. Default: results/NAME_search.jsonl.")
@click.option("--overwrite", is_flag=True, help="Overwrite existing output.")
def search_command(experiment: Path, output: Path, trials: int | None, overwrite: bool, **options: Any) -> int:
    """Search for settings of the selective method that keep actions and hide an attribute, starting from a preset.

    Networks trained on the output of each trial attack it; test clips are never used. An interrupted search resumes
    where it stopped.
    """
    if output.exists() and not overwrite:
        raise OutputError(f"{output} exists; choose another file, or allow it with --overwrite")
    from ..protocols.running import Places
    from ..protocols.searching import Search, snippet, verdict

    chosen = _read(experiment, options)
    results = options["results"] or Path("results") / f"{chosen.name}_search.jsonl"
    places = Places(options["root"], options["annotations"], options["work"], results)
    search = Search(chosen, places, memory=options["memory"], threads=options["threads"])
    with step_bar() as bar:
        found = search.run(trials, bar)
    write_file(output, snippet(found, chosen.name).encode())
    if not is_quiet():
        say(verdict(found))
        say(f"{output}  (put it into an experiment, and its name among the retrained; trials: {results})")
    return 0


@click.command(name="networks")
def networks_command() -> None:
    """List the networks, their inputs, and the source of their pretrained weights."""
    from ..models import NETWORKS

    for name, network in NETWORKS.items():
        seen = f"{network.num_frames}x{network.frame_stride}" if network.level == "clip" else "frames"
        flow = " and flow" if network.flow else ""
        say(f"{name:<16} {network.level:<6} {seen:>6}  {network.size} px{flow}  {network.pretrained}".rstrip())


@click.command(name="report")
@click.argument(
    "results", nargs=-1, required=True, type=click.Path(path_type=Path, dir_okay=False), metavar="RESULTS.jsonl…"
)
@click.option("-o", "--output", type=_PATH, required=True, help="Output folder.")
@click.option(
    "--published/--no-published", default=True, show_default=True, help="Show published figures next to ours."
)
@click.option(
    "--video",
    type=_PATH,
    metavar="FILE",
    help="Show this video under each obfuscation. The page then shows the original.",
)
@click.option(
    "--learned",
    type=_PATH,
    metavar="FOLDER",
    help="Plot the training of those learned obfuscators in this "
    "folder that the results name, and with --video show their output.",
)
def report_command(
    results: tuple[Path, ...], output: Path, published: bool, video: Path | None, learned: Path | None
) -> int:
    """Create all tables and figures from result rows: an HTML page, Markdown, LaTeX, PDF and PNG.

    Files of an earlier report in OUTPUT are overwritten or removed. Other files are left alone.
    """
    # Slow to import, so errors in options are reported first.
    from ..records import read_rows
    from ..report import write_report
    from ..report.sheets import video_sheets
    from ..report.study import obfuscators_of
    from ..report.writing import read_trainings

    rows = [row for path in results for row in read_rows(path)]
    reported = {row.obfuscator for row in rows}
    trainings = [] if learned is None else [each for each in read_trainings(learned) if each.name in reported]
    if learned is not None and not trainings:
        raise OptionError(f"{learned} holds no training of an obfuscator in these results; omit --learned")
    sheets = []
    if video is not None:
        substitutes = [row.configuration.get("substitutes") or {} for row in rows]
        sheets = video_sheets(
            video,
            obfuscators_of(rows),
            substitutes={network: other for each in substitutes for network, other in each.items()},
            dataset=rows[0].dataset if len({row.dataset for row in rows}) == 1 else "",
            learned={each.name: each.obfuscator for each in reversed(trainings)},  # those with the lowest seeds
        )
    files = write_report(rows, output, published=published, sheets=sheets, trainings=trainings)
    if not is_quiet():
        say(f"{files[0]}  ({len(rows)} rows, {len(files)} files)")
    return 0


@click.command(name="apply")
@click.argument("checkpoint", type=click.Path(path_type=Path))
@click.argument("source", type=click.Path(), metavar="IN")
@click.option("-o", "--output", type=click.Path(path_type=Path), required=True, help="File to write.")
@click.option("--overwrite", is_flag=True, help="Overwrite existing output.")
def apply_command(checkpoint: Path, source: str, output: Path, overwrite: bool) -> None:
    """Obfuscate a video with a CHECKPOINT of: motionveil bench learn"""
    from ..learned import load_learned  # torch is slow to import

    options = Options(obfuscator=load_learned(checkpoint), overwrite=overwrite)
    say("motionveil: warning: a learned method hides only what its training covered; check the result", error=True)
    run_one(source, output, options)
