"""Stores the objects that live analysis has found."""

from collections.abc import Callable, Sequence
from typing import override

from kilocam.analysis import PIPELINE_VERSION
from kilocam.core import CameraKey, Window
from kilocam.core.database import TenantDatabase
from kilocam.events import DisabledClassLog, WindowWriter
from kilocam.events.backfill.skipped_windows import read_objects
from kilocam.events.kinds.analysis_results import Contribution, UnwrittenResults, WindowResult
from kilocam.fleet.rules import find_cameras_with_rules, load_camera_rules


class LiveResultStorage(WindowWriter):
    """Stores the results of live analysis, and notes which classes were disabled for them."""

    def __init__(self, database: TenantDatabase, disabled_classes: DisabledClassLog) -> None:
        super().__init__(
            database,
            PIPELINE_VERSION,
            rules_of=load_camera_rules,
            with_rules=find_cameras_with_rules,
        )
        self._disabled_classes = disabled_classes
        self.on_saved: Callable[[Window, Sequence[Contribution]], None] = lambda *_: None
        """Gets the objects of each window that `write_all` has written."""

    @override
    async def write_all(self, results: Sequence[WindowResult]) -> None:
        """Record disabled classes, then write; earlier results are replaced."""
        await self._disabled_classes.save([each.window for each in results])
        await super().write_all(results)
        for each in results:
            self.on_saved(each.window, each.objects)

    @override
    async def write_many(self, results: Sequence[WindowResult]) -> UnwrittenResults:
        """Record disabled classes, then write many windows."""
        await self._disabled_classes.save([each.window for each in results])
        return await super().write_many(results)

    @override
    async def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Store the objects that the second detector found, and pass them to `on_saved`."""
        await super().add_objects(window, objects)
        self.on_saved(window, objects)

    async def load_objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        """The stored detections of the windows in a range."""
        return await read_objects(self._database, key, from_us, to_us)
