"""Stores OCR text, transcripts, plates, captions and tags.

OCR text of a window replaces its earlier text. Audio has no windows: a camera's sound is
transcribed in ranges. A transcript and the progress of its range are saved in one transaction, so
two analysts cannot save it twice. An event gets one caption. Captions are counted before the model
is called, so a tenant's daily budget holds even if a process crashes. An event gets one
plate, which never changes. Tags are only added.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import date

from kilocam.core import CameraKey, Window, group_values
from kilocam.core.database import DatabaseError, Row, TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import TEXT
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import (
    ContributionKind,
    publish_changes,
    replace_contributions,
)
from kilocam.events.kinds.analysis_results import (
    AudioProgress,
    CaptionReservation,
    Contribution,
    ResultRejected,
    TimedBox,
)
from kilocam.events.kinds.event_attributes import MAX_EVENT_TAGS, format_boxes
from kilocam.events.partitions import earliest_row_us
from kilocam.events.transactions import locked_storage_transaction, storage_transaction

_SQL = load_event_queries()
_OCR_SQL = load_event_queries("kilocam.events.store", "ocr_texts.sql")
_PLATE_SQL = load_event_queries("kilocam.events.store", "plates.sql")
_TAG_SQL = load_event_queries("kilocam.events.store", "tags.sql")


def _audio_queries(table: str, *, keeps_first: bool = False) -> Mapping[str, str]:
    fragments = {"progress": table, "keeps_first": str(keeps_first)}
    return load_queries("kilocam.events.store", "audio_progress.sql", lambda: fragments)


def text_from_row(row: Row) -> Contribution:
    """A stored text event, with a box at its start and at its end."""
    return Contribution(
        event_id=row["id"],
        opens=False,
        label=TEXT,
        still=False,
        text=row["text"],
        boxes=[
            TimedBox(at_us=row[name], box=tuple(row["box"]), score=row["score"])
            for name in ("start", "ends")
        ],
    )


class EnrichmentStore:
    """Stores OCR text, transcripts, plates, captions and tags.

    Every call may raise `DatabaseError` and can be repeated.
    """

    _audio_sql = _audio_queries("hearing")

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def save_ocr_text(self, window: Window, texts: Sequence[Contribution]) -> None:
        """Replace the OCR text of a window in one transaction.

        Raises:
            ResultRejected: the text can never be stored.
        """
        times_us = (window.start_us, *(each.first_us for each in texts))
        async with storage_transaction(self._database, window.tenant, times_us) as transaction:
            await replace_contributions(transaction, window, ContributionKind.OCR, texts)

    async def load_ocr_texts(self, key: CameraKey, since_us: int, limit: int) -> list[Contribution]:
        """A camera's text events that had not ended at a time: lasting ones first, then the newest.

        Each has a box at its start and at its end. A tenant that does not exist has none.
        """
        rows: Sequence[Row] = ()
        with suppress(ResultRejected):
            async with storage_transaction(self._database, key.tenant) as transaction:
                at = (key.tenant, key.camera, since_us, limit)
                rows = await transaction.fetch(_OCR_SQL["recent_texts"], *at)
        return [text_from_row(row) for row in rows]

    async def audio_progress(self, key: CameraKey) -> tuple[AudioProgress, ...]:
        """The audio ranges of a camera that are being transcribed, sorted by time.

        Raises:
            ResultRejected: the tenant does not exist.
        """
        async with storage_transaction(self._database, key.tenant) as transaction:
            rows = await transaction.fetch(
                self._audio_sql["audio_progress"], key.tenant, key.camera
            )
        return tuple(AudioProgress(**row) for row in rows)

    async def start_live_audio(
        self, key: CameraKey, at_us: int, instead_of: int | None = None
    ) -> None:
        """Start a live range at `at_us` and end the one that began at `instead_of`.

        Does nothing if another live range exists: another analyst has started it.

        Raises:
            ResultRejected: the tenant does not exist.
        """
        async with storage_transaction(self._database, key.tenant) as transaction:
            if instead_of is not None:
                await transaction.execute(
                    self._audio_sql["end_audio_range"], key.tenant, key.camera, at_us, instead_of
                )
            await transaction.execute(
                self._audio_sql["start_live_audio"], key.tenant, key.camera, at_us
            )

    async def save_transcript(
        self,
        key: CameraKey,
        start_us: int,
        from_us: int,
        until_us: int,
        contributions: Sequence[Contribution],
    ) -> bool:
        """Save the transcript of a range up to `until_us`.

        Returns False and saves nothing if the range was already transcribed beyond `from_us`. Read
        `audio_progress` again in that case.

        Raises:
            ResultRejected: the transcript can never be stored.
        """
        at = (key.tenant, key.camera, start_us, from_us, until_us)
        times_us = [each.first_us for each in contributions]
        async with storage_transaction(self._database, key.tenant, times_us) as transaction:
            ours = await transaction.fetchval(self._audio_sql["advance_audio_range"], *at)
            if ours:
                # Two may begin at the same time.
                at_once = group_values((each.first_us, each) for each in contributions)
                for first_us, group in at_once.items():
                    end_us = max(each.last_us for each in group)
                    window = Window(
                        tenant=key.tenant, camera=key.camera, start_us=first_us, end_us=end_us
                    )
                    await replace_contributions(transaction, window, ContributionKind.AUDIO, group)
        return bool(ours)

    async def save_silence(self, silences: Sequence[tuple[CameraKey, int, int]]) -> None:
        """Advance the progress of audio ranges (camera, start, end) in which nothing was heard.

        Uses one transaction per tenant.
        """
        await self._update_audio_progress("save_silence", silences)

    async def end_live_audio(self, since: Sequence[tuple[CameraKey, int]]) -> None:
        """End the live ranges of cameras that have no audio any more.

        Uses one transaction per tenant.
        """
        await self._update_audio_progress("end_live_audio", since)

    async def _update_audio_progress(
        self, query: str, rows: Sequence[tuple[CameraKey, *tuple[int, ...]]]
    ) -> None:
        by_tenant = group_values(
            (key.tenant, (key.camera, *moments)) for key, *moments in sorted(rows)
        )
        failure: DatabaseError | None = None
        for tenant, group in by_tenant.items():
            columns = map(list, zip(*group, strict=True))
            try:
                with suppress(ResultRejected):  # the tenant was deleted
                    async with storage_transaction(self._database, tenant) as transaction:
                        await transaction.execute(self._audio_sql[query], tenant, *columns)
            except DatabaseError as error:
                failure = error  # go on with the other tenants
        if failure is not None:
            raise failure

    async def delete_finished_audio(self, key: CameraKey) -> None:
        """Delete a camera's ranges that are completely transcribed."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            await transaction.execute(
                self._audio_sql["delete_finished_audio"], key.tenant, key.camera
            )

    async def needs_caption(self, key: CameraKey, event_id: str) -> bool:
        """Whether an event exists, has no caption, and shows no erased time."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["needs_caption"], key.tenant, event_id))

    async def reserve_caption(
        self, key: CameraKey, event_id: str, day: date, budget: int
    ) -> CaptionReservation:
        """Count one more caption for an event, if it has none and the budget allows it.

        Args:
            key: the camera of the event.
            event_id: the event.
            day: the UTC day whose budget is used.
            budget: captions that the tenant may have a day, at least one.

        Raises:
            ResultRejected: the tenant does not exist.
        """
        async with storage_transaction(self._database, key.tenant) as transaction:
            if not await transaction.fetchval(_SQL["needs_caption"], key.tenant, event_id):
                return CaptionReservation.NEEDLESS
            at = (key.tenant, day)
            count = await transaction.fetchval(_SQL["reserve_caption"], *at, budget)
            if count == 1:
                await transaction.execute(_SQL["delete_old_budgets"], *at)
        return CaptionReservation.GIVEN if count is not None else CaptionReservation.SPENT

    async def release_caption(self, tenant: str, day: date) -> None:
        """Give a reserved caption back to the day's budget, because it was not made."""
        async with storage_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["release_caption"], tenant, day)

    async def save_caption(self, key: CameraKey, event_id: str, caption: str, model: str) -> bool:
        """Save the caption of an event, and return whether it was saved.

        False: the event no longer exists, or it has a caption already. Of an empty caption only
        the model is saved, so that it is not asked again.

        Raises:
            ResultRejected: the caption can never be stored.
        """
        # Window writers would rebuild the event without the caption.
        async with locked_storage_transaction(self._database, key) as transaction:
            if not caption:
                await transaction.execute(_SQL["note_no_caption"], key.tenant, event_id, model)
                return False
            row = await transaction.fetchrow(
                _SQL["save_caption"], key.tenant, event_id, caption, model
            )
            if row is not None:
                await publish_changes(transaction, key.tenant, [{**row, "description": ""}], [row])
        return row is not None

    async def needs_plate(self, key: CameraKey, event_id: str) -> bool:
        """Whether an event exists and has no plate.

        Raises:
            ResultRejected: the tenant does not exist.
        """
        at = (key.tenant, event_id, earliest_row_us([event_id]))
        async with storage_transaction(self._database, key.tenant) as transaction:
            return bool(await transaction.fetchval(_PLATE_SQL["needs_plate"], *at))

    async def save_plate(
        self, key: CameraKey, event_id: str, plate: str, *, boxes: Sequence[Box] = ()
    ) -> bool:
        """Save the plate of an event and where it was read, and publish the change.

        Returns False if the event no longer exists, or has a plate already.

        Raises:
            ResultRejected: the plate can never be stored.
        """
        at = (key.tenant, event_id, earliest_row_us([event_id]))
        async with locked_storage_transaction(self._database, key) as transaction:
            row = await transaction.fetchrow(
                _PLATE_SQL["save_plate"], *at, plate, format_boxes(boxes)
            )
            if row is not None:
                await publish_changes(transaction, key.tenant, [{**row, "plate": ""}], [row])
        return row is not None

    async def add_tags(
        self, key: CameraKey, event_id: str, tags: Sequence[str], boxes: Sequence[Box] = ()
    ) -> None:
        """Add the tags that an event lacks, up to `MAX_EVENT_TAGS`, and publish the change.

        Raises:
            ResultRejected: the tags can never be stored.
        """
        at = (key.tenant, event_id, earliest_row_us([event_id]))
        async with locked_storage_transaction(self._database, key) as transaction:
            known = (await transaction.fetchval(_TAG_SQL["tags"], *at) or "").split()
            if new := [e for e in tags if e not in known][: MAX_EVENT_TAGS - len(known)]:
                rows = await transaction.fetch(
                    _TAG_SQL["add_tags"], *at, " ".join(new), format_boxes(boxes)
                )
                before = [{**each, "tags": ""} for each in rows]
                await publish_changes(transaction, key.tenant, before, rows)


class SoundStore(EnrichmentStore):
    """Stores recognised sounds.

    It keeps its own audio progress, so sounds do not wait for speech.
    """

    _audio_sql = _audio_queries("sound_progress", keeps_first=True)
