"""Tells how closely the analysis watches each camera, and why."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Annotated

from pydantic import Field

from kilocam.alerts.health.camera_checks import LACK_OF_TIME
from kilocam.alerts.notifications.problems.findings import HealthFinding
from kilocam.cameras.types.analysis_effort import (
    Effort,
    EffortCause,
    EffortReports,
    describe_effort,
)
from kilocam.core import KilocamError
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.fleet.access.caller import Caller


class CameraEffortOut(ApiModel):
    """Cameras that are watched alike."""

    effort: Annotated[
        str, Field(description="The step: `full`, `high`, `medium`, `low` or `minimal`.")
    ]
    cause: Annotated[
        str,
        Field(
            description="`highest`; `setting`: `analysis.effort` allows no more; `load`: the "
            "machine is full; `camera`: the camera's own detector is in charge."
        ),
    ]
    text: Annotated[str, Field(description="Both in plain words.")]
    cameras: list[str]


async def list_efforts(
    statuses: CameraStatusSource,
    reports: EffortReports,
    caller: Caller,
    findings: Sequence[HealthFinding],
) -> list[CameraEffortOut]:
    """The caller's cameras that record and have an analyst, the lowest step first.

    A camera whose analysis fails is not watched at any step.
    """
    failing = {
        each.camera
        for each in findings
        if each.kind == "not_analysed"
        or (each.kind == "mostly_skipped" and each.cause not in LACK_OF_TIME)
    }
    groups: dict[tuple[Effort, EffortCause], list[str]] = defaultdict(list)
    try:
        figures = await statuses.figures()
    except (KilocamError, OSError):  # the check of the cameras reports it
        return []
    for key, status in figures.items():
        is_visible = key.tenant == caller.tenant and caller.principal.sees(key.camera)
        is_watched = status.state == "recording" and key.camera not in failing
        if is_visible and is_watched and (found := reports.effort_of(key)):
            groups[found].append(key.camera)
    return [
        CameraEffortOut(
            effort=effort.value,
            cause=cause.value,
            text=describe_effort(effort, cause),
            cameras=sorted(groups[effort, cause]),
        )
        for effort, cause in sorted(groups, key=lambda each: (each[0].rank, each[1]))
    ]
