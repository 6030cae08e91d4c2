"""Paging over regions, of which any may be silent for any page."""

import math
from itertools import chain, repeat

from hypothesis import given
from hypothesis import strategies as st

from kilocam.events.types import ResultPage
from kilocam.sites.calls.region_calls import CENTRAL
from kilocam.sites.regions.pages import PageOrder, merge_pages, page_start

REGIONS = [CENTRAL, "north", "south"]
ORDER = PageOrder(lambda item: [str(part) for part in item], lambda at: (float(at or math.inf),))


def read_page(parts, start, limit, size):
    rest = [each for each in parts if (each,) < ORDER.key(start)]
    items = [tuple(rest[at : at + size]) for at in range(0, len(rest), size)]
    more = str(items[limit - 1][-1]) if len(items) > limit else None
    return ResultPage(items=tuple(items[:limit]), next_cursor=more)


@given(
    owners=st.lists(st.sampled_from(REGIONS), min_size=5, max_size=30),
    silences=st.lists(st.sets(st.sampled_from(REGIONS[1:])), max_size=5),
    limit=st.integers(1, 4),
    parts_of_item=st.integers(1, 3),
)
def test_each_item_comes_once_unless_the_last_page_names_its_region(
    owners, silences, limit, parts_of_item
):
    every = list(reversed(range(len(owners))))
    stored = {region: [n for n in every if owners[n] == region] for region in REGIONS}
    cursor, listed = None, []
    for silent in chain(silences, repeat(set(), len(owners))):
        pages = {
            region: read_page(stored[region], page_start(cursor, region), limit, parts_of_item)
            for region in REGIONS
            if region not in silent
        }
        page = merge_pages(pages, silent, ORDER, cursor, limit)
        listed += chain(*page.items)
        if not (cursor := page.next_cursor):
            break
    assert cursor is None
    assert len(listed) == len(set(listed))
    assert {owners[n] for n in every if n not in listed} <= silent
    if parts_of_item == 1 and not any(silences):
        assert listed == every
