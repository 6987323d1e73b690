"""motionveil selective"""

from typing import Any

import click

from .._core.options import create
from ..batch.paths import output_for
from ..flow import FLOW_ESTIMATORS
from ..pipeline.obfuscation import Options
from ..selective.method import STATISTICS, selective_method
from ..video import Encoding
from . import options as shared
from .obfuscate import run_one
from .options import NAMES, Number, Whole, option
from .terminal import say


@click.command(name="selective")
@shared.SOURCE
@option("-o", "File, or folder. Default: NAME_veiled next to the input.", "--output", type=click.Path())
@option(
    "--hide",
    "Templates, or the paper's groups ipn, kth, sbu, attributes.",
    type=NAMES,
    default="attributes",
    show_default=True,
)
@shared.feature_options
@option("--match-first", "Replace each template with its best match in the first frame.", is_flag=True)
@option("--flow", "Optical flow.", type=click.Choice(list(FLOW_ESTIMATORS)), default="dis", show_default=True)
@option("--flow-weights", "Of RAFT. Default: raft_sintel.", metavar="NAME|FILE")
@option("--flow-iterations", "Of RAFT. Default: 12.", type=Whole(1, 1000))
@option("--flow-scale", "Scale frames by this factor for RAFT.", type=Number(0.05, 8))
@option(
    "--statistics", f"Colours of the noise: {', '.join(STATISTICS)}, or numbers.", default="kinetics", show_default=True
)
@shared.PREVIEW
@shared.OVERWRITE
@shared.window_options
@shared.encoding_options
@shared.SEED
def command(source: str, output: str | None, **given: Any) -> None:
    """Run selective obfuscation as published (Ilic et al., CVPR 2024): templates, saliency, moving noise, blend.

    By default it uses embedded networks. The paper's own are --features dino_vits8 --flow raft, which need weights,
    and templates that you click.
    """
    of_flow = shared.given(given, "flow_weights", "flow_iterations", "flow_scale")
    flow = create(
        "flow", FLOW_ESTIMATORS, given["flow"], {name.removeprefix("flow_"): value for name, value in of_flow.items()}
    )
    method = selective_method(
        given["hide"], shared.extractor_of(given), flow, **shared.given(given, "match_first", "statistics", "seed")
    )
    read, encoding = shared.source_of(source), shared.make(Encoding, given)
    options = Options(
        obfuscator=method,
        encoding=encoding,
        window=shared.window_of(given),
        **shared.given(given, "preview", "seed", "overwrite"),
    )
    run_one(read, output_for(read, output, many=False, images=encoding.codec in ("png", "jpg")), options)
    say("motionveil: warning: this method leaves part of the original visible; it is for research", error=True)
