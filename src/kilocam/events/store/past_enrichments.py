"""Reads and writes for the enrichment of stored footage. Each call can be repeated."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from typing import override
from uuid import UUID

from kilocam.core import DAY_US, MINUTE_US, SECOND_US, CameraKey, Span, Window
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.types.object_classes import SEEN_LABELS, SPEECH
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import StoredEvent
from kilocam.events.store.enrichment_progress import event_from_rows, window_from_row
from kilocam.events.store.enrichments import EnrichmentStore, text_from_row
from kilocam.events.transactions import locked_storage_transaction

_SQL = load_event_queries("kilocam.events.store", "past_enrichments.sql")
_PAGE = 100
MAX_PARTS = 300
"""Maximum number of an event's first contributions to load, about ten minutes. Those with its best
pictures are loaded too."""
_MAX_SENTENCE_PAUSE_US = SECOND_US
"""The longest pause between two transcripts that are joined into one sentence."""


class PastEnrichmentStore:
    """Loads stored events and texts to enrich past footage. Calls may raise `DatabaseError`."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def events(self, key: CameraKey, whole: Span, part: Span) -> AsyncIterator[StoredEvent]:
        """Yield the object events that first appear in `part` of the recording `whole`.

        Each comes with the window of its best picture.
        """
        is_first = part.start_us == whole.start_us
        after = part.start_us - DAY_US * is_first, str(UUID(int=0))
        wanted = part.end_us, part.start_us, _PAGE, [*SEEN_LABELS]
        within = whole.start_us - SECOND_US, whole.end_us, MAX_PARTS
        while page := await self._fetch("object_events", *key, *after, *wanted):
            for each in page:
                after = start_us, id_ = each["start_us"], each["id"]
                if rows := await self._fetch("event_parts", key.tenant, id_, start_us, *within):
                    window = window_from_row(key.tenant, rows[0], rows[0]["start_us"])
                    yield event_from_rows(window, rows)

    async def load_texts(
        self, key: CameraKey, from_us: int, to_us: int, limit: int
    ) -> list[Contribution]:
        """Load the OCR texts of imported footage as they were at `to_us`.

        Later ones are left out, so a repeated step does not find its own results. So are those
        before the last gap, so that separate films get separate events.
        """
        since_us = to_us
        for span in reversed(await ImportedRanges(self._database).spans(key, from_us, to_us)):
            if since_us - span.end_us <= MINUTE_US:
                since_us = span.start_us
        rows = await self._fetch("earlier_texts", *key, since_us, to_us, limit)
        return [text_from_row(each) for each in rows]

    async def note_sounds(self, key: CameraKey, from_us: int) -> None:
        """Note that a camera has sounds from this time on; its live range does not change."""
        await self._fetch("note_sounds", *key, from_us)

    async def _fetch(self, query: str, tenant: str, *values: object) -> list[Row]:
        async with self._database.for_tenant(tenant) as transaction:
            return await transaction.fetch(_SQL[query], tenant, *values)


class PastAudioStore(EnrichmentStore):
    """Stores speech and sounds of imported footage. It keeps no progress, and replaces nothing.

    A sound continues the event of an equal one that is at most `max_pause_us` away. A sentence
    that goes on in the footage of another import is joined with its other part.
    """

    def __init__(self, database: TenantDatabase, max_pause_us: int = 0) -> None:
        super().__init__(database)
        self._max_pause_us = max_pause_us

    @override
    async def save_transcript(
        self,
        key: CameraKey,
        start_us: int,
        from_us: int,
        until_us: int,
        contributions: Sequence[Contribution],
    ) -> bool:
        async with locked_storage_transaction(self._database, key) as transaction:
            for each in contributions:
                # A sound begins a second before it is found, but no event before its footage.
                boxes = [replace(box, at_us=max(box.at_us, start_us)) for box in each.boxes]
                await self._add(transaction, key, replace(each, boxes=boxes), start_us)
        return True

    async def _add(
        self, transaction: Transaction, key: CameraKey, new: Contribution, start_us: int
    ) -> None:
        pause_us = _MAX_SENTENCE_PAUSE_US if new.label == SPEECH else self._max_pause_us
        around = new.first_us - pause_us, new.last_us + pause_us
        rows = await transaction.fetch(_SQL["audio_beside"], *key, new.label, new.sound, *around)
        if any(_is_same(new, each) for each in rows):
            return
        if new.sound and (near := [each["id"] for each in rows if each["is_imported"]]):
            new = replace(new, event_id=near[0], opens=False)
        joined = []
        is_at_start, first_us = new.first_us - start_us <= _MAX_SENTENCE_PAUSE_US, new.first_us
        for each in rows:  # earlier speech of this recording has ended at a pause
            is_outside = each["first_us"] > first_us or (
                is_at_start and each["first_us"] < start_us
            )
            if new.label == SPEECH and is_outside and (whole := _join_speech(new, each)):
                new = whole
                joined.append(each["id"])
                await transaction.execute(_SQL["drop_speech"], *key, each["start_us"], each["id"])
        window = Window(
            tenant=key.tenant, camera=key.camera, start_us=new.first_us, end_us=new.last_us
        )
        await add_contributions(
            transaction, key.tenant, ContributionKind.AUDIO, [(window, new)], joined
        )


def _join_speech(new: Contribution, stored: Row) -> Contribution | None:
    """Join a new transcript with a stored one, under the stored id; None if they do not belong."""
    times_us = min(new.first_us, stored["first_us"]), max(new.last_us, stored["last_us"])
    is_short = times_us[1] - times_us[0] < MINUTE_US - 2 * _MAX_SENTENCE_PAUSE_US
    if not (stored["is_imported"] and is_short and bool(new.text) == bool(stored["text"])):
        return None
    texts = sorted([(new.first_us, new.text), (stored["first_us"], stored["text"])])
    score = (new.score + stored["score"]) / 2
    return replace(
        new,
        event_id=stored["id"],
        text=" ".join(text for _, text in texts).strip(),
        boxes=[replace(new.best, at_us=at_us, score=score) for at_us in times_us],
    )


def _is_same(new: Contribution, stored: Row) -> bool:
    """Whether a new sound or transcript repeats a stored one.

    It does if both begin together, or if the middle of the new one lies within the stored one.
    """
    middle_us = (new.first_us + new.last_us) // 2
    is_inside = stored["first_us"] < middle_us < stored["last_us"]
    return bool(is_inside or stored["start_us"] == new.first_us)
