"""The section `analysis`."""

import logging
from typing import Annotated, Literal

from pydantic import AfterValidator, Field, model_validator

from kilocam.core.settings.fields import DurationUs, Section, Weight, checked_id, written_as
from kilocam.core.types.accelerators import Accelerator
from kilocam.core.units import parse_duration

_log = logging.getLogger(__name__)

ModelReference = Annotated[
    str,
    written_as(
        r"([A-Za-z0-9][A-Za-z0-9._+-]*(@[A-Za-z0-9._+-]+)?)?",
        "model {!r} is not valid: write NAME or NAME@VERSION",
    ),
]


def _within_a_year(us: int) -> int:
    if us > parse_duration("365d"):
        raise ValueError("it is over a year: write 365d at most")
    return us


_Cores = Annotated[float, Field(ge=0.01, le=64)]


class AnalysisSettings(Section):
    """Detection of objects.

    Write a model as `NAME` or `NAME@VERSION`, as in the models directory. A share counts the cores
    of this machine that a task may use; its default grows on machines with over 4 cores.
    """

    detector: Annotated[ModelReference, Field(min_length=1)] = "yolox-nano"
    """Model that detects objects. While `yolox-nano` is not installed or does not start,
    `ssdlite-mobilenet-v2-int8` runs in its place."""
    accelerator: Accelerator = "cpu"
    """Device that detects objects. All but `cpu` need a further package."""
    workers: Annotated[int, Field(ge=1, le=1024)] | None = None
    """Most processes that detect objects on this machine. They start when the load needs them.
    Default: one for each core and one for each analyst, as far as the memory allows; 3 with a
    graphics card. Each analyst has at least one."""
    processes: Annotated[int, Field(ge=1, le=64)] | None = None
    """Analyst processes, which share the cameras and the workers. Default: as the load needs them,
    up to one for 8 workers."""
    effort: Literal["full", "high", "medium", "low", "minimal"] = "full"
    """How closely cameras are watched at most; a full machine steps down by itself. `full`: every
    2 s, each second if a visit is likely, and four pictures a second while there is motion.
    `high`: the same, but never each second. `medium`: a quiet camera is checked every 4 to 18 s,
    by how well its packets have announced objects. `low`: two pictures a second while an object
    moves. `minimal`: only key frames."""
    canary: ModelReference = ""
    """Another detector, on trial on some cameras. It is promoted if it agrees with `detector`, and
    rolled back if not."""
    canary_share: Annotated[float, Field(gt=0, le=1)] = 0.25
    """Share of the cameras on which the canary runs."""
    canary_least: Annotated[DurationUs, AfterValidator(_within_a_year)] = parse_duration("1d")
    """Shortest trial before the canary can be promoted; 365 days at most."""
    strong_share: Annotated[float, Field(ge=0, le=64)] | None = None
    """Cores for a second look at unknown things and at motion without an object, if `siglip2-base`
    or `detr-resnet-50` is installed. 0 switches it off. Default: 0.25 for each 4 cores."""
    ocr_share: _Cores | None = None
    """Cores for reading text in pictures. Default: 0.25 for each 4 cores."""
    plate_share: _Cores | None = None
    """Cores for reading number plates. Default: 0.25 for each 4 cores."""
    speech_model: Literal["", "whisper-tiny", "whisper-base", "whisper-small"] = ""
    """Model that transcribes speech. Default: the best one that is installed."""
    speech_share: _Cores | None = None
    """Cores for speech. Sounds get up to half as much again. Default: 0.5 for each 4 cores."""
    embedding_share: _Cores | None = None
    """Cores for the embeddings of each model. Default: 0.1 for each 4 cores."""
    backfill_share: _Cores | None = None
    """Cores for analysing stored footage again. Default: 0.5 for each 4 cores."""
    likeness: ModelReference = "likeness-mobilenet-v2"
    """Model that computes embeddings for similarity search. `""` switches similarity search off."""
    classes: tuple[str, ...] = ()
    """Classes or groups of objects to detect, such as `["person", "vehicle"]`. `unknown` stands
    for things that move and that no model can name. Default: all."""
    tenant_weight: dict[Annotated[str, checked_id("tenant")], Weight] = {}
    """How often the cameras of a tenant are analysed if the machine is overloaded:
    `{ acme = 2.0 }` means twice as often as others. Between 0.1 and 10."""

    @model_validator(mode="before")
    @classmethod
    def _migrate(cls, given: object) -> object:
        """Leave out what a stored file may still have, so that Kilocam starts after an upgrade."""
        if not isinstance(given, dict):
            return given
        kept = dict(given)
        if kept.pop("quiet_rule", None) == "fixed":
            _log.warning("analysis.quiet_rule has no effect any more: delete it from the settings")
        if kept.get("speech_model") == "whisper-tiny-en":
            del kept["speech_model"]
        return kept
