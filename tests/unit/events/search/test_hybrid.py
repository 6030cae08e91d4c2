"""Merging the results of text search and similarity search."""

import pytest

from kilocam.events import ChangeCursor, Event, EventFilter, SearchMatch, SearchResult, SimilarEvent
from kilocam.events.search.hybrid import merge_by_rank

NOBODY = "00000000-0000-0000-0000-00000000000"


def made_event(number: int) -> Event:
    id_ = f"{NOBODY}{number}"
    return Event(
        id=id_,
        camera="gate",
        label="person",
        score=0.8,
        start_us=number,
        end_us=number + 1,
        best_us=number,
        box=(0.1, 0.1, 0.1, 0.1),
        colours=(),
        text="",
        description="",
        described_by="",
        still=False,
        zones=(),
        changed=ChangeCursor(1, id_),
    )


def _answer(*numbers: int, holds: tuple[str, ...] = ("red",)) -> SearchResult:
    found = tuple(
        SearchMatch(event=made_event(number), score=0.9, matched=frozenset(holds))
        for number in numbers
    )
    return SearchResult(found=found, words=("red", "hat"), wanted=EventFilter())


def _fused(answer: SearchResult, alike: list[int], limit: int = 10) -> list[tuple[int, float]]:
    looks = [SimilarEvent(event=made_event(number), likeness=0.3) for number in alike]
    return [(each.event.start_us, each.score) for each in merge_by_rank(answer, looks, limit).found]


def test_events_in_both_lists_come_first() -> None:
    halves = [0.5, 1 / 4, 1 / 6]
    assert _fused(_answer(1, 2, 3), [2, 4]) == [
        (2, pytest.approx(halves[1] + halves[0])),
        (1, halves[0]),
        (4, halves[1]),
        (3, pytest.approx(halves[2])),
    ]


def test_single_list_keeps_its_order() -> None:
    assert [number for number, _ in _fused(_answer(3, 1, 2), [])] == [3, 1, 2]
    assert [number for number, _ in _fused(_answer(), [3, 1, 2])] == [3, 1, 2]
    assert _fused(_answer(1), [1]) == [(1, 1.0)]


def test_events_without_a_word_come_last() -> None:
    assert _fused(_answer(1, 2, holds=()), [1, 3]) == [(1, 0.5), (3, 0.25), (2, 0.0)]


def test_merged_list_respects_the_limit() -> None:
    assert [number for number, _ in _fused(_answer(2, 1), [2, 3], 2)] == [2, 3]


def test_merged_results_keep_their_matched_words() -> None:
    both = merge_by_rank(
        _answer(1), [SimilarEvent(event=made_event(n), likeness=0.3) for n in (1, 2)], 10
    )
    assert [sorted(each.matched) for each in both.found] == [["red"], []]
    assert (both.unmatched_words, both.words) == (("hat",), ("red", "hat"))
