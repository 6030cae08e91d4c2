"""The history of a state box: its events as periods, with the unknown time between them."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from kilocam.core.ids import EventSource
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.kinds.state_boxes import UNKNOWN_STATE, StateBox
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.types import AttributeFilter, EventFilter

_PAGE, _MAX_PAGES = 500, 10


@dataclass(frozen=True, slots=True)
class BoxPeriod:
    """A time in which a box had one state."""

    state: str
    start_us: int
    end_us: int


async def load_history(
    events: EventQueries, tenant: str, box: StateBox, span_us: tuple[int, int], now_us: int
) -> list[BoxPeriod]:
    """Periods that fill a range up to now; raises `InvalidEventRequest` if there are too many."""
    from_us, to_us = span_us
    wanted = EventFilter(
        cameras=(box.camera,),
        labels=(STATE,),
        from_us=from_us,
        to_us=to_us,
        attributes=AttributeFilter(state_boxes=(box.name,)),
    )
    known, cursor = [], None
    if (present := box.present(now_us)).state:  # its event grows only now and then
        known.append(BoxPeriod(present.state, present.seen_us, now_us))
    for _ in range(_MAX_PAGES):
        page = await events.events(tenant, wanted, cursor=cursor, limit=_PAGE)
        known += [
            BoxPeriod(box.find_state(each.state) or each.state, each.start_us, each.end_us)
            for each in page.items
            if each.source is not EventSource.EXTERNAL
        ]
        if (cursor := page.next_cursor) is None:
            return fill_periods(known, from_us, min(to_us, now_us))
    raise InvalidEventRequest(
        f"the state changed over {_PAGE * _MAX_PAGES} times: ask for a shorter range"
    )


def fill_periods(known: Iterable[BoxPeriod], from_us: int, to_us: int) -> list[BoxPeriod]:
    """Each moment of a range once, in order. Where periods overlap, the earlier one counts."""
    filled: list[BoxPeriod] = []

    def extend(state: str, end_us: int) -> None:
        start_us, end_us = filled[-1].end_us if filled else from_us, min(end_us, to_us)
        if end_us <= start_us:
            return
        if filled and filled[-1].state == state:
            filled[-1] = replace(filled[-1], end_us=end_us)
        else:
            filled.append(BoxPeriod(state, start_us, end_us))

    for each in sorted(known, key=lambda each: each.start_us):
        extend(UNKNOWN_STATE, each.start_us)
        extend(each.state, each.end_us)
    extend(UNKNOWN_STATE, to_us)
    return filled
