"""Source, cursor and receiver of an output in memory; any step can fail."""

from collections.abc import Callable, Sequence
from typing import Self

from kilocam.alerts.outputs import OutgoingBatch, OutgoingEvent, OutputDeadLetter, OutputUnavailable
from kilocam.alerts.outputs.cursors import OutputCursor
from kilocam.alerts.outputs.errors import CursorConflict, OutputRefused
from kilocam.alerts.outputs.interfaces import BEGINNING


def outgoing(number: int, camera: str = "gate") -> OutgoingEvent:
    return OutgoingEvent(
        tenant="default",
        id=f"event-{number}",
        camera=camera,
        label="person",
        start_us=number,
        end_us=number,
        best_us=number,
        changed=number,
        cursor=str(number),
        withdrawn=False,
        body={"id": f"event-{number}", "changed": number},
    )


class MemorySource:
    """Changes 1 to `many`; the cursor is the number of the last one read."""

    def __init__(self, many: int) -> None:
        self.items = [outgoing(n, f"cam{n % 3}") for n in range(1, many + 1)]

    async def now_at(self) -> str:
        return str(len(self.items))

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        at = int(after or 0)
        items = tuple(self.items[at : at + limit])
        cursor = items[-1].cursor if items else after
        return OutgoingBatch(items=items, after=cursor, more=len(items) == limit)


class MemoryCursors:
    """The cursor store; `before_move` and `after_move` may raise."""

    def __init__(self) -> None:
        self.cursor: OutputCursor | None = None
        self.letters: list[OutputDeadLetter] = []
        self.before_move: Callable[[], None] = lambda: None
        self.after_move: Callable[[], None] = lambda: None

    async def now(self) -> OutputCursor | None:
        return self.cursor

    async def begin(self, at: str) -> None:
        self.cursor = self.cursor or OutputCursor(at=at, delivered=0, letters=0)

    async def move(
        self,
        before: str,
        after: str,
        *,
        delivered: int = 0,
        refused: tuple[OutputDeadLetter, ...] = (),
    ) -> None:
        self.before_move()
        assert self.cursor is not None
        if self.cursor.at != before:
            raise CursorConflict("moved")
        self.letters += refused
        self.cursor = OutputCursor(
            at=after,
            delivered=self.cursor.delivered + delivered,
            letters=self.cursor.letters + len(refused),
        )
        self.after_move()

    @property
    def number(self) -> int:
        """The number of delivered or refused changes."""
        return int(self.cursor.at or 0) if self.cursor and self.cursor.at != BEGINNING else 0


class MemoryOutput:
    """Refuses the events in `poison`. Each call uses up one of `acts`, if there are any.

    An act gets a function that accepts the first messages, and their number.
    """

    poll_s = 1.0

    def __init__(self, max_batch: int = 8, poison: Sequence[int] = ()) -> None:
        self.max_batch = max_batch
        self.poison = {f"event-{n}" for n in poison}
        self.received: list[str] = []
        self.calls: list[tuple[str, ...]] = []
        self.acts: list[Callable[[Callable[[int], None], int], None]] = []

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        pass

    async def idle(self) -> None:
        pass

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        ids = [item.id for item in items]
        self.calls.append(tuple(ids))

        def accept(many: int) -> None:
            for id_ in ids[:many]:
                if id_ in self.poison:
                    raise OutputRefused("too long")
                self.received.append(id_)

        if self.acts:
            self.acts.pop(0)(accept, len(ids))
        else:
            accept(len(ids))


def away(wait_us: int = 0) -> Callable[[Callable[[int], None], int], None]:
    """An act that accepts nothing."""

    def act(accept: Callable[[int], None], many: int) -> None:
        raise OutputUnavailable("receiver is away", wait_us=wait_us)

    return act
