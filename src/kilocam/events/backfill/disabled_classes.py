"""Records which classes were disabled, by camera and range of five minutes.

A backfill can analyse these ranges later (`requests.py`). Until then searches for such a class
report that it was not analysed.
"""

from collections.abc import Callable, Collection, Iterable

from kilocam.core import CameraKey, ConfigError, Window, group_values
from kilocam.core.database import RowRejected, TenantDatabase, TenantUnavailable, UnknownTenant
from kilocam.core.database.named_queries import load_queries
from kilocam.events.search.query_parser import (
    OBJECT_CLASSES,
    explain_unknown_class,
    labels_of_class,
)

_SQL = load_queries("kilocam.events.backfill")

SPAN_US = 300_000_000
OBJECT_LABELS = frozenset(label for name in OBJECT_CLASSES for label in labels_of_class(name))
"""All labels of objects."""
_KNOWN_MOST = 100_000


def enabled_labels(classes: Collection[str]) -> frozenset[str]:
    """The labels of enabled classes and groups; all labels if none are given.

    Raises:
        ConfigError: a class does not exist.
    """
    for each in classes:
        if why := explain_unknown_class(each):
            raise ConfigError(f"analysis.classes: {why}")
    return frozenset(label for each in classes for label in labels_of_class(each)) or OBJECT_LABELS


class DisabledClassLog:
    """Records disabled classes; analysts call it before they store the windows.

    If an analyst crashes in between, a range without windows is recorded, which does no harm.
    """

    def __init__(
        self, database: TenantDatabase, disabled_of: Callable[[CameraKey], Collection[str]]
    ) -> None:
        self._database = database
        self._disabled_of = disabled_of
        self._noted: set[tuple[CameraKey, int, frozenset[str]]] = set()

    async def save(self, windows: Iterable[Window]) -> None:
        """Record that the disabled classes were not analysed in these windows.

        Raises:
            DatabaseError: the database is unavailable, also for the windows.
        """
        starts = {(each.key, each.start_us // SPAN_US * SPAN_US) for each in windows}
        new = group_values(
            ((key.tenant, labels), (key, start_us))
            for key, start_us in starts
            if (labels := frozenset(self._disabled_of(key)))
            and (key, start_us, labels) not in self._noted
        )
        for (tenant, labels), ranges in new.items():
            await self._note(tenant, labels, ranges)

    async def _note(
        self, tenant: str, labels: frozenset[str], new: Collection[tuple[CameraKey, int]]
    ) -> None:
        try:
            async with self._database.for_tenant(tenant) as transaction:
                await transaction.execute(
                    _SQL["record_disabled_classes"],
                    tenant,
                    [key.camera for key, _ in new],
                    [start_us for _, start_us in new],
                    [key.partition for key, _ in new],
                    sorted(labels),
                )
        except UnknownTenant, TenantUnavailable, RowRejected:
            return  # The windows fail for the same reason, and may be passed in again.
        if len(self._noted) > _KNOWN_MOST:
            self._noted.clear()  # Recording a range twice does no harm.
        self._noted.update((*each, labels) for each in new)
