"""Report caveats: incomparable rows, missing rows, and weak attackers."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ..adversarial.history import Learned
from ..copies.obfuscations import ORIGINAL
from ..records import REHEARSAL, Row, hash_of
from .names import DATASETS, NETWORKS, TEXTS, learned_method, listed, obfuscator_name
from .pooling import Estimate, grouped, partitions, pool
from .study import TWO_FOLD, Recogniser, Study
from .two_fold import TwoFoldResults, two_folds

_MIN_TEST_CLIPS = 100  # test clips, below which a 95 % interval extends by more than about 10 points to either side
_PRIOR_TOLERANCE = 0.03  # margin above the prior that still counts as chance, for scores without an interval
_FOLD_KEYS = ("data", "partition")  # keys of a configuration that describe the clips of a fold


def cautions(study: Study, trainings: Sequence[Learned] = ()) -> list[str]:
    """One sentence for each caution, the most severe first. trainings: those of learned methods."""
    two_fold = [found for found in two_folds(study) if found.attackers]
    return [
        *_rehearsed(study.rows),
        *(text for found in two_fold for text in _weak_attackers(found, study)),
        *(text for found in two_fold for text in _unequal_attackers(found)),
        *_settings(study.accuracies),
        *_commits(study.accuracies),
        *_folds(study.accuracies),
        *_networks(study),
        *_missing_rows(study),
        *_few_clips(study.accuracies),
        *_trainings(trainings, study),
    ]


def _rehearsed(rows: Sequence[Row]) -> Iterator[str]:
    if count := sum(REHEARSAL in row.configuration for row in rows):
        some = "these figures come" if count == len(rows) else f"{count} of {len(rows)} rows come"
        yield _text("rehearsed", some=some)


def _text(kind: str, **words: object) -> str:
    """Format a message template from `report.toml`."""
    return str(TEXTS["cautions"][kind].format(**words))


def _title(dataset: str, *others: str) -> str:
    return ", ".join((DATASETS.get(dataset, dataset), *others))


def _task(row: Row) -> tuple[str, str]:
    return row.dataset, row.task


def _cell(row: Row) -> tuple[str, ...]:
    return row.dataset, row.task, row.network, row.level, row.obfuscator, row.protocol


def _settings(rows: Sequence[Row]) -> Iterator[str]:
    """Mixed configurations, and settings that differ between the obfuscators of a comparison."""
    mixed = []
    for key, found in grouped(rows, _cell).items():
        hashes = set()
        made: dict[tuple[int, int], set[str]] = {}
        for row in found:
            settings = {name: value for name, value in row.configuration.items() if name not in _FOLD_KEYS}
            if learned_method(row.obfuscator):  # trained separately for each seed and fold
                made.setdefault((row.seed, row.fold), set()).add(str(settings.pop("obfuscation", None)))
            hashes.add(hash_of(settings))
        if len(hashes) > 1 or any(len(each) > 1 for each in made.values()):
            mixed.append(", ".join(key))
    if mixed:
        yield _text("mixed", cells=listed(mixed, "; "))
    substitutes = (dict(row.configuration.get("substitutes") or {}) for row in rows)
    if used := dict.fromkeys(f"{other} for {wanted}" for each in substitutes for wanted, other in each.items()):
        yield _text("substitutes", used=listed(used))
    if random := {row.network for row in rows if row.configuration.get("weights", "unknown") is None}:
        yield _text("random_weights", networks=listed(sorted(NETWORKS.get(name, name) for name in random)))
    values: dict[tuple[str, ...], dict[str, set[str]]] = {}
    for row in rows:
        for name, value in _flat(row.configuration):
            if not name.startswith(("obfusc", "substitutes")):
                place = (*_task(row), row.network, row.protocol, *([f"fold {row.fold}"] if name in _FOLD_KEYS else []))
                values.setdefault(place, {}).setdefault(name, set()).add(value)
    places: dict[str, list[str]] = {}
    for place, found_at in values.items():
        for name, different in found_at.items():
            if len(different) > 1:
                places.setdefault(f"{name} ({' / '.join(sorted(different)[:4])})", []).append(", ".join(place))
    for text, where in places.items():
        yield f"the setting {text} is not the same for all obfuscators of {listed(where, '; ')}"


def _flat(value: Mapping[str, Any], before: str = "") -> Iterator[tuple[str, str]]:
    for key, item in value.items():
        if isinstance(item, Mapping):
            yield from _flat(item, f"{before}{key}.")
        else:
            yield f"{before}{key}", str(item)


def _commits(rows: Sequence[Row]) -> Iterator[str]:
    commits = sorted({row.commit for row in rows if row.commit})
    if len(commits) > 1:
        yield f"rows come from {len(commits)} commits of the code ({listed(commits)})"
    if any(commit.endswith("+") for commit in commits):
        yield "some rows were made by code with uncommitted changes (their commit ends with +)"
    if any(not row.commit for row in rows):
        yield "some rows do not name the commit of the code that made them"


def _folds(rows: Sequence[Row]) -> Iterator[str]:
    """Missing seeds and folds, and figures without intervals."""
    missing = []
    for found in grouped((row for row in rows if row.protocol != TWO_FOLD), _task).values():
        expected = {(row.seed, row.fold) for row in found}
        for (*task, network, level, name, protocol), of_cell in grouped(found, _cell).items():
            if missing_places := sorted(expected - {(row.seed, row.fold) for row in of_cell}):
                places = listed(f"seed {seed} fold {fold}" for seed, fold in missing_places)
                missing.append(f"{', '.join((*task, name, protocol, network, level))} lacks {places}")
    if missing:
        yield f"some results have fewer seeds or folds than others of the same task: {listed(missing, '; ')}"
    for (dataset, task_name), found in grouped(rows, _task).items():
        if len(groups := partitions(found)) > 1:
            yield _text("overlapping", task=_title(dataset, task_name), count=sum(map(len, groups)))


def _networks(study: Study) -> Iterator[str]:
    """Averages over different networks, which cannot be compared."""
    for dataset, task in dict.fromkeys(map(_task, study.accuracies)):
        for protocol in study.compared:
            cells = {name: set(study.cell(dataset, task, name, protocol)) for name in study.obfuscators}
            every = set().union(*cells.values())
            incomplete = [
                f"{obfuscator_name(name)} lacks {listed(sorted({each.network for each in every - found}))}"
                for name, found in cells.items()
                if found and found != every
            ]
            if incomplete:
                yield _text("networks", task=_title(dataset, task, protocol), lacking=listed(incomplete, "; "))


def _missing_rows(study: Study) -> Iterator[str]:
    names = grouped(study.rows, lambda row: row.obfuscator)
    frozen = [name for name, rows in names.items() if name != ORIGINAL and {row.protocol for row in rows} == {"frozen"}]
    if frozen:
        yield _text("frozen", names=listed(map(obfuscator_name, frozen)))
    for dataset, rows in grouped(study.rows, lambda row: row.dataset).items():
        for name, consequence in TEXTS["references"].items():
            if all(row.obfuscator != name for row in rows):
                yield f"{_title(dataset)} has no rows of {name}: {consequence}"


def _few_clips(rows: Sequence[Row]) -> Iterator[str]:
    for (dataset, task), found in grouped(rows, _task).items():
        if (count := pool(found).num_clips) < _MIN_TEST_CLIPS:
            yield f"{_title(dataset, task)}: only {count:g} test clips; check the intervals before comparing"
    folds = grouped(rows, lambda row: (row.dataset, row.fold))
    single = sorted({dataset for (dataset, _), found in folds.items() if len({row.seed for row in found}) == 1})
    if single:
        yield _text("single", datasets=listed(map(_title, single)))


def _is_near_prior(estimate: Estimate) -> bool:
    prior = estimate.prior or 0.0
    return estimate.value <= prior + _PRIOR_TOLERANCE if estimate.interval is None else estimate.interval[0] <= prior


def _weak_attackers(found: TwoFoldResults, study: Study) -> Iterator[str]:
    """Unseen attackers that failed to learn, or are weaker than those of other protocols."""
    start, weaker = f"{found.attribute.title}, two-fold: ", []
    for name, group in found.groups.items():
        best = group.strongest[1]
        highest = max(best.interval[1] if best.interval else best.value, best.value + _PRIOR_TOLERANCE)
        stronger = [
            (estimate.value, f"{recogniser.name}, {protocol}")
            for protocol in study.compared
            for recogniser, estimate in filter(None, [study.strongest(found.attribute, name, protocol)])
            if (estimate.interval[0] if estimate.interval else estimate.value) > highest
        ]
        if not stronger or name == ORIGINAL:
            continue
        value, by = max(stronger)
        if _is_near_prior(best):
            figures = {"best": 100 * best.value, "prior": 100 * (best.prior or 0), "value": 100 * value}
            yield start + _text("failed", name=obfuscator_name(name), by=by, **figures)
        else:
            weaker.append(f"{obfuscator_name(name)} ({100 * value:.1f} % by {by}, not {100 * best.value:.1f} %)")
    if weaker:
        yield f"{start}attackers of another protocol are stronger than the unseen ones of {listed(weaker)}"
    groups = {each.name: found.by(ORIGINAL, [each]) for each in found.attackers.get(ORIGINAL, {})}
    if failed := [name for name, group in groups.items() if group and _is_near_prior(group.mean)]:
        yield start + _text("failed_on_original", names=listed(failed))


def _unequal_attackers(found: TwoFoldResults) -> Iterator[str]:
    """Obfuscators that were evaluated by different attackers, or on different trainings."""
    start, hidden = f"{found.attribute.title}, two-fold: ", [name for name in found.groups if name != ORIGINAL]
    names = grouped(hidden, lambda name: tuple(found.groups[name].estimates))
    if len(names) > 1:
        met = [
            f"{listed(map(obfuscator_name, names[recognisers]))} met {len(recognisers)} ({_names(recognisers)})"
            for recognisers in sorted(names, key=len, reverse=True)
        ]
        common = f"compare by those that judged most of them ({_names(found.common)})"
        advice = common if found.common else "no attacker judged two of them"
        yield start + _text("numbers", advice=advice, met=listed(met, "; "))
    trainings = {name: len({place for rows in found.attackers[name].values() for place in rows}) for name in hidden}
    used = {name: len(found.groups[name].places) for name in hidden}
    if fewer := [f"{obfuscator_name(n)} ({used[n]} of {trainings[n]})" for n in hidden if used[n] < trainings[n]]:
        yield f"{start}figures of all attackers rest only on the trainings on which all of them ran: {listed(fewer)}"
    judged = {name: tuple(group.places) for name in found.names if (group := found.by(name, found.common))}
    places = grouped(judged, judged.__getitem__)
    if len(places) > 1:
        texts = [
            f"{listed(map(obfuscator_name, names))} on {listed(f'seed {seed} fold {fold}' for seed, fold in where)}"
            for where, names in places.items()
        ]
        yield f"{start}the same attackers judged other seeds or folds: {listed(texts, '; ')}"
    if incomparable := [obfuscator_name(name) for name in found.attackers if found.common and name not in judged]:
        yield f"{start}{listed(incomparable)} cannot be compared with the others, because other attackers judged them"
    networks = {obfuscator_name(n): tuple(group.estimates) for n in found.names if (group := found.action(n))}
    if len(set(networks.values())) > 1:
        texts = [f"{name} by {_names(recognisers)}" for name, recognisers in networks.items()]
        yield f"{start}actions were not recognised by the same networks: {listed(texts, '; ')}"


def _names(recognisers: Iterable[Recogniser]) -> str:
    return listed(recogniser.name for recogniser in recognisers)


def _trainings(trainings: Sequence[Learned], study: Study) -> Iterator[str]:
    """Learned methods that were trained against weak attackers, or against those that evaluate them."""
    weak = dict.fromkeys(
        obfuscator_name(training.name)
        for training in trainings
        if (ends := {end.stopped for each in training.rounds for end in each.phases if end.name == "attack"})
        and "accuracy" not in ends
    )
    if weak:
        yield _text("weak_training", names=listed(weak))
    reused: dict[str, dict[str, None]] = {}
    for found in two_folds(study) if trainings else ():
        for name, cell in found.attackers.items():
            training_attackers = {
                str(each) for one in trainings if one.name == name for each in one.settings.get("budgets") or ()
            }
            for network in sorted({recogniser.network for recogniser in cell} & training_attackers):
                reused.setdefault(network, {})[obfuscator_name(name)] = None
    for network, names in reused.items():
        yield _text("known_attacker", network=NETWORKS.get(network, network), names=listed(names))
