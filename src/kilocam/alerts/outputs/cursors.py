"""Stores the cursors, states and dead letters of outputs, as rows of the tenant."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from kilocam.alerts.outputs.errors import CursorConflict, OutputNotFound, OutputStatusUnavailable
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.alerts.outputs.stored_outputs import CURSOR_MARK, StoredOutput
from kilocam.core import now_us
from kilocam.core.database import Row, TenantDatabase, map_database_errors
from kilocam.core.database.named_queries import load_queries
from kilocam.core.settings import StreamSettings
from kilocam.fleet import DocumentStore

_FACE_FIELDS = ("face", "person_id", "name")
_SQL = load_queries("kilocam.alerts.outputs")
OutputState = Literal["ok", "idle", "failing", "stopped"]
REPORT_EVERY_S = 10.0
_STOPPED_AFTER_S = 4.5 * REPORT_EVERY_S


@dataclass(frozen=True, slots=True, kw_only=True)
class OutputCursor:
    """The position up to which an output has delivered."""

    at: str
    delivered: int
    letters: int
    """Number of dead letters since the output began."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OutputDeadLetter:
    """An event that the receiver refused permanently."""

    place: str
    event: str
    camera: str
    why: str
    body: dict[str, Any]
    """The refused message, as JSON."""
    at_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class OutputStatus:
    """The status of an output."""

    name: str
    delivered: int
    letters: int
    updated_us: int
    """When its cursor last moved, or when it began."""
    state: OutputState = "stopped"
    delivered_us: int | None = None
    last_error: str = ""
    failed_us: int | None = None
    stored_letters: int = 0


def cursor_name(stream: StreamSettings) -> str:
    """The name of an output's cursor, with `.alerts` if it sends saved-search matches.

    The two kinds of cursor cannot be exchanged. No output's own name has a dot.
    """
    return f"{stream.name}.alerts" if stream.alerts else stream.name


class OutputCursorStore:
    """The cursor of one output of a tenant. All methods may raise `DatabaseError`."""

    def __init__(self, database: TenantDatabase, tenant: str, stream: str) -> None:
        self._database = database
        self.tenant = tenant
        self._key = (tenant, stream)

    async def now(self) -> OutputCursor | None:
        """The current cursor; None if the output has not begun."""
        async with self._database.for_tenant(self.tenant) as transaction:
            row = await transaction.fetchrow(_SQL["place"], *self._key)
        if row is None:
            return None
        return OutputCursor(at=row["place"], delivered=row["delivered"], letters=row["letters"])

    async def begin(self, at: str) -> None:
        """Start the output at a position, if it has not begun."""
        async with self._database.for_tenant(self.tenant) as transaction:
            await transaction.execute(_SQL["begin"], *self._key, at)

    async def report(self, *, is_failing: bool, error: str, failed_us: int | None) -> bool:
        """Store the state, at least every `REPORT_EVERY_S`; false if the output has not begun."""
        async with self._database.for_tenant(self.tenant) as transaction:
            return bool(
                await transaction.fetchval(_SQL["report"], *self._key, is_failing, error, failed_us)
            )

    async def move(
        self,
        before: str,
        after: str,
        *,
        delivered: int = 0,
        refused: Sequence[OutputDeadLetter] = (),
    ) -> None:
        """Move the cursor and store dead letters, in one transaction.

        Raises:
            CursorConflict: the cursor is not at `before`.
        """
        async with self._database.for_tenant(self.tenant) as transaction:
            moved = await transaction.fetchval(
                _SQL["move"], *self._key, before, after, delivered, len(refused)
            )
            if not moved:
                raise CursorConflict(
                    f"stream {self._key[1]!r} is also delivered by another process: "
                    "configure it on one machine only"
                )
            for each in refused:
                await transaction.execute(
                    _SQL["put_letter"],
                    *self._key,
                    each.place,
                    each.event,
                    each.camera,
                    each.why,
                    each.body,
                )
            if refused:
                await transaction.execute(_SQL["forget_letters"], *self._key)


class OutputStatusReader:
    """Reads the status of outputs for the API; `configured` are those of the settings.

    All methods raise `OutputStatusUnavailable` if the database is unavailable.
    """

    def __init__(self, database: TenantDatabase, configured: Sequence[StreamSettings] = ()) -> None:
        self._database = database
        self.configured = configured
        self._known_since_us = now_us()

    async def statuses(self, tenant: str) -> tuple[OutputStatus, ...]:
        """The status of every stored output, and of those that are or were in a settings file.

        Raises:
            OutputNotFound: the tenant does not exist.
        """
        rows = await self._fetch("standings", tenant, _STOPPED_AFTER_S)
        found = {
            name: OutputStatus(name=name, delivered=0, letters=0, updated_us=self._known_since_us)
            for name in (cursor_name(each) for each in self.configured if each.tenant == tenant)
        } | {row["name"]: OutputStatus(**row) for row in rows}
        for name, output in (await self._stored(tenant)).items():
            is_starting = now_us() - output.changed_us < _STOPPED_AFTER_S * 1e6
            new = OutputStatus(name=name, delivered=0, letters=0, updated_us=output.changed_us)
            status = found.get(output.cursor_name, new)
            state = "idle" if is_starting and status.state == "stopped" else status.state
            found[name] = replace(status, name=name, state=state)
        return tuple(found[name] for name in sorted(found) if CURSOR_MARK not in name)

    async def _stored(self, tenant: str) -> dict[str, StoredOutput]:
        in_file = {each.name for each in self.configured if each.tenant == tenant}
        stored = await DocumentStore(self._database).list(tenant, StoredOutput)
        return {each.status_name: each for each in stored if each.id not in in_file}

    async def find_cursor(self, tenant: str, stream: str) -> str:
        """The name under which an output stores its cursor and its dead letters.

        Raises:
            OutputNotFound: the output has not begun.
        """
        stored = (await self._stored(tenant)).get(stream)
        cursor = stored.cursor_name if stored else stream
        if not await self._fetch("place", tenant, cursor):
            raise OutputNotFound(
                f"stream {stream!r} has not begun: GET /v1/streams shows its state"
            )
        return cursor

    async def dead_letters(
        self, tenant: str, stream: str, limit: int = 100
    ) -> tuple[OutputDeadLetter, ...]:
        """The newest dead letters of an output; raises like `find_cursor`."""
        cursor = await self.find_cursor(tenant, stream)
        rows = await self._fetch("letters", tenant, cursor, limit)
        return tuple(OutputDeadLetter(**row) for row in rows)

    async def drop_dead_letters(self, tenant: str, output: StoredOutput) -> None:
        """Delete the dead letters of a removed output."""
        count, ending = 1, CURSOR_MARK + output.serial
        with map_database_errors(OutputNotFound, OutputNotFound, OutputStatusUnavailable):
            while count:
                async with self._database.for_tenant(tenant) as transaction:
                    count = await transaction.execute(_SQL["drop_letters"], tenant, ending)

    async def _fetch(self, query: str, tenant: str, *values: object) -> list[Row]:
        with map_database_errors(OutputNotFound, OutputNotFound, OutputStatusUnavailable):
            async with self._database.for_tenant(tenant) as transaction:
                return await transaction.fetch(_SQL[query], tenant, *values)


def make_dead_letter(item: OutgoingEvent, why: str, at_us: int) -> OutputDeadLetter:
    """Create the dead letter of a refused event.

    The face is left out, because the person may be removed later.
    """
    body = {name: "" if name in _FACE_FIELDS else value for name, value in item.body.items()}
    return OutputDeadLetter(
        place=item.cursor, event=item.id, camera=item.camera, why=why, body=body, at_us=at_us
    )
