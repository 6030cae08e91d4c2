"""Deletes the enrichments of a camera when its retention ends before their day is dropped.

Partitions hold all cameras, so they stay as long as the longest retention. Transcripts, OCR text,
plates, faces, captions, tags, embeddings, picture checks and the pictures of windows repeat what
the footage showed, and must go with it.

If no camera keeps a whole day, events and windows are deleted in the same way.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from kilocam.core import DAY_US, HOUR_US, CameraKey
from kilocam.core.database import ControlDatabase, SchemaLocation, load_fenced_tenants
from kilocam.core.types.object_classes import SPEECH, TEXT
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events.columns import load_event_queries
from kilocam.events.partitions import day_of, day_start_us

_SQL = load_event_queries("kilocam.events.store", "expired_enrichments.sql")
_EVENT_SQL = load_event_queries()

_RECENT_US = HOUR_US
"""An ordinary pass reads only the rows that began within this time before the retention limit."""
_SWEEP_EVERY_US = 6 * HOUR_US
"""At this interval a pass reads all stored days, to find long-lasting texts and late footage."""
_CAMERAS_AT_ONCE = 20
"""Number of cameras per transaction, because a long transaction would delay live events."""
_PICTURE_DELETIONS = (
    "delete_captions",
    "delete_plates",
    "delete_faces",
    "delete_tags",
    "delete_dismissed",
    "delete_embeddings",
    "delete_picture_checks",
    "delete_window_pictures",
)
_ALL = ""
_QUERIES = {
    SPEECH: (),
    TEXT: _PICTURE_DELETIONS,
    _ALL: ("delete_repeats", "delete_rule_hits", "delete_windows", "delete_sums"),
}
"""For each class whose events expire, the further queries that delete what goes with them."""


class _Expiry(NamedTuple):
    """A class of events (empty for all), and the age at which they are deleted."""

    label: str
    age_us: int


class EnrichmentExpiry:
    """Deletes the enrichments whose camera's retention has ended. Call `run_once` every minute."""

    def __init__(self, control: ControlDatabase) -> None:
        self._control = control
        self._swept_us: dict[tuple[CameraKey, _Expiry], int] = {}

    async def run_once(
        self,
        rules: Mapping[CameraKey, RetentionRule],
        longest_us: int,
        now_us: int,
        all_before_us: int = 0,
    ) -> None:
        """Delete what has expired; partitions are dropped after `longest_us`.

        Events and windows are deleted only with `all_before_us`.

        Raises:
            DatabaseError: try again later.
        """
        swept_us: dict[tuple[CameraKey, _Expiry], int] = {}
        groups = defaultdict[tuple[_Expiry, bool], list[CameraKey]](list)
        for key, rule in rules.items():
            for expiry in (
                _Expiry(SPEECH, max(rule.keep_us, rule.events_us)),  # key frames have no sound
                _Expiry(TEXT, rule.longest_us),
                *([_Expiry(_ALL, longest_us)] if all_before_us else []),
            ):
                if expiry.age_us < min(max(longest_us, DAY_US), now_us):
                    last_us = self._swept_us.get((key, expiry), 0)
                    sweeps = abs(now_us - last_us) >= _SWEEP_EVERY_US
                    swept_us[key, expiry] = now_us if sweeps else last_us
                    groups[expiry, sweeps].append(key)
        for location in await self._control.schema_locations() if groups else ():
            for (expiry, sweeps), keys in groups.items():
                before_us = all_before_us if expiry.label == _ALL else now_us - expiry.age_us
                for span in await (self._days if sweeps else self._recent)(location, before_us):
                    await self._delete(location, keys, span, before_us, expiry.label)
        self._swept_us = swept_us

    async def _recent(self, location: SchemaLocation, before_us: int) -> list[tuple[int, int]]:
        """The ranges of an ordinary pass: the hour before `before_us`, and imports made then."""
        recent = before_us - _RECENT_US, before_us
        async with self._control.all_tenants(location) as transaction:
            rows = await transaction.fetch(_SQL["expired_imports"], *recent)
        return [recent, *((row["start_us"], min(row["end_us"], before_us)) for row in rows)]

    async def _days(self, location: SchemaLocation, before_us: int) -> list[tuple[int, int]]:
        """The ranges of a full pass: each stored day, as far as it lies before `before_us`."""
        after = day_of(before_us + DAY_US).date().isoformat()
        async with self._control.all_tenants(location) as transaction:
            rows = await transaction.fetch(_EVENT_SQL["old_days"], ["event"], after)
        starts = [day_start_us(date.fromisoformat(row["name"][-8:])) for row in rows]
        return [(start_us, min(start_us + DAY_US, before_us)) for start_us in starts]

    async def _delete(
        self,
        location: SchemaLocation,
        keys: Sequence[CameraKey],
        span: tuple[int, int],
        before_us: int,
        label: str,
    ) -> None:
        for first in range(0, len(keys), _CAMERAS_AT_ONCE):
            async with self._control.all_tenants(location) as transaction:
                fenced = await load_fenced_tenants(transaction)
                some = [k for k in keys[first : first + _CAMERAS_AT_ONCE] if k.tenant not in fenced]
                where = (
                    [key.tenant for key in some],
                    [key.camera for key in some],
                    *span,
                    before_us,
                )
                await transaction.execute(_SQL["delete_events"], *where, label)
                for query in _QUERIES[label]:
                    await transaction.execute(_SQL[query], *where)
