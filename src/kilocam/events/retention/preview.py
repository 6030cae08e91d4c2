"""How much stored footage a change of retention would delete."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.core import SITE_SCHEME, CameraKey, Gap, Span, format_size, now_us
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.core.types.retention_rule import LostAges, RetentionRule, lost_ages
from kilocam.events.retention.forecast import ASSUMED_SHARES
from kilocam.events.retention.rule_changes import ChangeRetention, RetentionRules
from kilocam.events.retention.rule_store import CameraRetention, RetentionValues
from kilocam.fleet import CameraDetails, Tags
from kilocam.recording.playback.errors import PlaybackError
from kilocam.recording.playback.service import Playback

_MEASURE_S = 10.0
"""After this time the remaining cameras count as if they had recorded without a gap."""


class PlannedChange(ChangeRetention):
    """A change of a rule, or of the groups whose rules a camera follows."""

    groups: Annotated[Tags | None, Field(description="The camera's new groups.")] = None


class FootageLossOut(ApiModel):
    """Stored footage that would go at once; times are summed over the cameras."""

    cameras: Annotated[int, Field(description="Number of cameras that lose footage.")]
    deleted_s: float
    thinned_s: Annotated[float, Field(description="Only events or key frames would stay of it.")]
    about_bytes: Annotated[int, Field(description="By the present bitrates; 0 if unknown.")]
    is_upper_bound: Annotated[bool, Field(description="Not all timelines were read in time.")]
    text: Annotated[str, Field(description="The same as a sentence; empty if nothing is lost.")]


@dataclass(eq=False, repr=False)
class RetentionPreview:
    """Compares the rules before and after a change with the cameras' timelines."""

    rules: RetentionRules
    playback: Playback
    states: CameraStatusSource

    async def losses(
        self, tenant: str, changes: Sequence[PlannedChange], default: RetentionRule | None = None
    ) -> dict[str, FootageLossOut]:
        """The loss of each camera that has one; `default` is a new default rule."""
        lost = await self._lost_ages(tenant, changes, default)
        figures, measured = await self.states.figures(), {}
        with suppress(TimeoutError):
            async with asyncio.timeout(_MEASURE_S):
                for key, stages in lost.items():
                    with suppress(PlaybackError):
                        measured[key] = [await self._stored_s(key, each) for each in stages]
        losses = {
            key.camera: _camera_loss(
                stages, measured.get(key), figures[key].bitrate_bps if key in figures else 0
            )
            for key, stages in lost.items()
        }
        return {camera: loss for camera, loss in losses.items() if loss.cameras}

    async def _lost_ages(
        self, tenant: str, changes: Sequence[PlannedChange], new_default: RetentionRule | None
    ) -> dict[CameraKey, list[LostAges]]:
        default = await self.rules.default_rule()
        stored = await self.rules.stored_rules(tenant)
        cameras = await self.rules.fleet.all_cameras(tenant)
        details = await self.rules.fleet.documents.list(tenant, CameraDetails)
        groups = {each.id: each.groups for each in details}
        new_groups = groups | {e.camera: e.groups for e in changes if e.groups is not None}
        keeps = {each.id: each.keep_us for each in cameras}
        new_stored, new_keeps = _apply(changes, stored, keeps)
        lost = {}
        for camera in cameras:
            id_ = camera.id
            old = CameraRetention.of_camera(id_, keeps[id_], groups.get(id_, ()), stored)
            new = CameraRetention.of_camera(
                id_, new_keeps[id_], new_groups.get(id_, ()), new_stored
            )
            stages = lost_ages(old.rule(default), new.rule(new_default or default))
            if stages and not camera.url.startswith(f"{SITE_SCHEME}:"):
                lost[camera.key] = stages
        return lost

    async def _stored_s(self, key: CameraKey, ages: LostAges) -> float:
        now = now_us()
        timeline = await self.playback.footage(
            key, max(0, now - ages.to_us), max(0, now - ages.from_us)
        )
        parts: list[Span | Gap] = [*timeline.ranges, *timeline.away]
        return sum(each.end_us - each.start_us for each in parts) / 1e6


def _apply(
    changes: Sequence[PlannedChange],
    stored: Mapping[str, RetentionValues],
    keeps: Mapping[str, int | None],
) -> tuple[dict[str, RetentionValues], dict[str, int | None]]:
    """The stored rules and the cameras' own `keep` after the changes."""
    stored, keeps = dict(stored), dict(keeps)
    for change in changes:
        values = change.changed_values()
        if change.camera and "keep_us" in values:
            keeps[change.camera] = values.pop("keep_us")
        id_ = f"camera/{change.camera}" if change.camera else f"group/{change.group}"
        stored[id_] = stored.get(id_, RetentionValues()).model_copy(update=values)
    return {id_: values for id_, values in stored.items() if values.given}, keeps


def _camera_loss(
    stages: Sequence[LostAges], stored_s: Sequence[float] | None, bitrate_bps: int
) -> FootageLossOut:
    lengths = stored_s or [(each.to_us - each.from_us) / 1e6 for each in stages]
    pairs = list(zip(stages, lengths, strict=True))
    complete_s = sum(s * (ASSUMED_SHARES[e.before] - ASSUMED_SHARES[e.after]) for e, s in pairs)
    return _loss(
        cameras=int(any(lengths)),
        deleted_s=sum(seconds for ages, seconds in pairs if not ages.after),
        thinned_s=sum(seconds for ages, seconds in pairs if ages.after),
        about_bytes=round(complete_s * bitrate_bps / 8),
        is_upper_bound=stored_s is None,
    )


def sum_losses(losses: Collection[FootageLossOut]) -> FootageLossOut:
    """The loss of several cameras together."""
    return _loss(
        cameras=sum(each.cameras for each in losses),
        deleted_s=sum(each.deleted_s for each in losses),
        thinned_s=sum(each.thinned_s for each in losses),
        about_bytes=sum(each.about_bytes for each in losses),
        is_upper_bound=any(each.is_upper_bound for each in losses),
    )


def _loss(
    *, cameras: int, deleted_s: float, thinned_s: float, about_bytes: int, is_upper_bound: bool
) -> FootageLossOut:
    bound = "up to " if is_upper_bound else ""
    effects = [
        f"{verb} {bound}{_length(seconds)} of footage{rest}"
        for verb, seconds, rest in (
            ("deletes", deleted_s, ""),
            ("thins", thinned_s, " to events or key frames"),
        )
        if seconds
    ]
    size = f", about {format_size(about_bytes)}" if about_bytes else ""
    scope = "1 camera" if cameras == 1 else f"{cameras} cameras"
    return FootageLossOut(
        cameras=cameras,
        deleted_s=round(deleted_s, 1),
        thinned_s=round(thinned_s, 1),
        about_bytes=about_bytes,
        is_upper_bound=is_upper_bound,
        text=f"This {' and '.join(effects)} ({scope}{size})." if effects else "",
    )


def _length(seconds: float) -> str:
    units = (("days", 86_400), ("hours", 3600), ("minutes", 60))
    unit, factor = next((each for each in units if seconds >= 2 * each[1]), ("seconds", 1))
    return f"{seconds / factor:,.1f}".removesuffix(".0") + f" {unit}"
