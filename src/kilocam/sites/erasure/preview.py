"""What this Kilocam has of a time, and which copies of it are out of its reach."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.alerts.outputs import OutputStatusReader
from kilocam.core import SECOND_US, CameraKey, format_time
from kilocam.core.types.api_model import ApiModel
from kilocam.events.retention.erased_rows.tables import RowEraser
from kilocam.events.retention.erasure_orders import HoldingCase, list_cases
from kilocam.recording.playback import Playback
from kilocam.recording.types.erasures import Erasure
from kilocam.sites.erasure_deliveries import RemainingCopy

ALWAYS_UNREACHABLE = {
    "backups": "Earlier backups still have it: delete them. A restore on a new machine undoes it.",
    "downloads": "Clips, pictures and exports that somebody has downloaded stay where they are.",
    "notifications": "Notifications and e-mails that were sent stay with their receivers.",
}
EventCounts = Annotated[
    Mapping[str, int], Field(description="The events that lie wholly or partly in it, by class.")
]
UnreachableCopies = Annotated[
    Sequence[RemainingCopy], Field(description="What Kilocam cannot erase.")
]


class ErasurePreview(ApiModel):
    """What an erasure would delete."""

    camera: str
    start: str
    end: str
    footage_seconds: float
    events: EventCounts
    cases: Annotated[Sequence[HoldingCase], Field(description="Delete these cases first.")]
    unreachable: UnreachableCopies


@dataclass(frozen=True, slots=True)
class LocalPreview:
    """Reads only; it asks no site."""

    rows: RowEraser
    playback: Playback
    outputs: OutputStatusReader

    async def describe(self, erasure: Erasure) -> ErasurePreview:
        """The whole preview."""
        return ErasurePreview(
            camera=erasure.camera,
            start=format_time(erasure.start_us),
            end=format_time(erasure.end_us),
            footage_seconds=await self._measure_s(erasure),
            events=await self.rows.count_events(erasure),
            cases=await self.cases(erasure),
            unreachable=await self.unreachable(erasure.tenant),
        )

    async def cases(self, erasure: Erasure) -> list[HoldingCase]:
        """The cases that block it."""
        return list_cases(await self.rows.holding_cases(erasure))

    async def unreachable(self, tenant: str) -> list[RemainingCopy]:
        """Copies outside Kilocam. The link to a central server is no output."""
        cursors = {each.name for each in await self.outputs.statuses(tenant)}
        names = {e.removesuffix(".alerts") for e in cursors - {"centre.events", "centre.footage"}}
        text = "The receiver of the output {} keeps what it got: delete the withdrawn events there."
        return [RemainingCopy(kind=kind, text=why) for kind, why in ALWAYS_UNREACHABLE.items()] + [
            RemainingCopy(kind="output", name=each, text=text.format(each))
            for each in sorted(names)
        ]

    async def _measure_s(self, erasure: Erasure) -> float:
        key = CameraKey(erasure.tenant, erasure.camera)
        found = await self.playback.footage(key, erasure.start_us, erasure.end_us)
        length_us = sum(each.end_us - each.start_us for each in found.ranges)
        length_us += sum(each.end_us - each.start_us for each in found.away)
        return round(length_us / SECOND_US, 1)
