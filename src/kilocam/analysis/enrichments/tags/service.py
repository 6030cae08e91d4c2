"""Gives the best picture of each event to a plug-in, and stores its tags."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, override

from kilocam.analysis.enrichments.best_pictures import BestPicture, BestPictureService
from kilocam.analysis.enrichments.tags.engine import TaggerOptions, TagTask
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import Redactions, touches_mask
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import Contribution


@dataclass(eq=False)
class TagService(BestPictureService):
    """Requests (`wished`) end as `replaced`, `crowded_out`, `masked`, `none`, `kept` or fail."""

    workers: TaskWorkers[TagTask | TaggerOptions, Any]
    """`Any`: each of the two tasks has its own outcome."""
    add_tags: Callable[[CameraKey, str, Sequence[str], Sequence[Box]], Awaitable[None]]
    masks_of: Callable[[CameraKey], Awaitable[Redactions]]
    is_installed: Callable[[str], bool]
    options: TaggerOptions = field(init=False, default_factory=TaggerOptions)

    @override
    async def prepare(self) -> None:
        self.options = await self.workers.do(TaggerOptions())
        self._queue.remove_where(lambda each: not self.wants(each.contribution), "none")

    @override
    def is_available(self) -> bool:
        return not self.options.model or self.is_installed(self.options.model.partition("@")[0])

    @override
    def wants(self, contribution: Contribution) -> bool:
        return contribution.label in self.options.classes

    @override
    async def enrich(self, request: BestPicture) -> None:
        key, found, best = request.key, request.contribution, request.contribution.best
        masks = await self.load("loading masks", self.masks_of(key))
        if touches_mask(best.box, masks):
            self.counts["masked"] += 1
            return
        footage = await self.read_picture(key, best.at_us)
        task = TagTask(key=key, at_us=best.at_us, box=best.box, label=found.label, footage=footage)
        if tags := (await self.compute(self.workers, task)).tags:
            self.check_not_erased(key, best.at_us)
            await self.store(
                "storing tags", lambda: self.add_tags(key, found.event_id, tags, [best.box])
            )
        self.counts["kept" if tags else "none"] += 1
