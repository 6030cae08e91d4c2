"""Merges the pages of regions into one page, newest first. Does no I/O.

All regions sort alike, so one position serves all. A silent region keeps its earlier position in
the cursor: its items come late, on the first page for which it answers, but they come once.

A cursor has a position for each region: `HERE~north.THERE~south.THERE`. Without regions it is just
this server's position.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass

from kilocam.events.types import ResultPage
from kilocam.sites.calls.region_calls import CENTRAL

SortKey = tuple[float | str, ...]


def positions_pattern(position: str) -> str:
    """The regular expression of a cursor, from that of one position."""
    return rf"^(?:{position})(?:~[a-z0-9_-]{{1,63}}\.(?:{position}))*$"


def parse_positions(cursor: str) -> dict[str, str]:
    """The positions by region, always with `CENTRAL`; the caller checks them."""
    here, *others = cursor.split("~")
    parts = (each.partition(".") for each in others)
    return {region: position for region, _, position in parts} | {CENTRAL: here}


def format_positions(positions: Mapping[str, object]) -> str:
    """The cursor for some positions, among them that of `CENTRAL`."""
    others = (f"~{region}.{positions[region]}" for region in sorted(positions) if region != CENTRAL)
    return f"{positions[CENTRAL]}{''.join(others)}"


@dataclass(frozen=True, slots=True)
class PageOrder[Item]:
    """The order of a list. A position is a cursor of one server; the empty one is the start."""

    positions: Callable[[Item], Sequence[str]]
    """Those of an item's parts. It is sorted by the highest, and no page ends between them."""
    key: Callable[[str], SortKey]
    """Of a position; the highest comes first."""

    def first(self, item: Item) -> str:
        """The position by which an item is sorted."""
        return max(self.positions(item), key=self.key)


def page_start(cursor: str | None, region: str) -> str:
    """The position from which a region continues."""
    positions = parse_positions(cursor or "")
    return positions.get(region, positions[CENTRAL])


def merge_pages[Item](
    pages: Mapping[str, ResultPage[Item]],
    silent: Collection[str],
    order: PageOrder[Item],
    cursor: str | None,
    limit: int,
) -> ResultPage[Item]:
    """The first `limit` items of the pages that regions gave for a cursor.

    The list ends when the answering regions have no more: a client that follows cursors must not
    go round in circles while a region is away.
    """
    if len(pages) == 1 and not silent:
        return pages[CENTRAL]
    key = order.key
    found = [(order.first(e), region, e) for region, page in pages.items() for e in page.items]
    found.sort(key=lambda each: key(each[0]), reverse=True)
    ends = [page.next_cursor for page in pages.values() if page.next_cursor]
    ends += [found[limit - 1][0]] if len(found) > limit else []
    if not ends:
        return ResultPage(items=tuple(item for *_, item in found), next_cursor=None)
    end = max(ends, key=key)
    reached = {region: page_start(cursor, region) for region in silent}
    reached |= {region: min(page_start(cursor, region), end, key=key) for region in pages}
    items = []
    for position, region, item in found:
        if key(position) >= key(reached[region]):
            items.append(item)
            reached[region] = min(reached[region], *order.positions(item), key=key)
    apart = {r: at for r, at in reached.items() if r == CENTRAL or at != reached[CENTRAL]}
    return ResultPage(items=tuple(items), next_cursor=format_positions(apart))
