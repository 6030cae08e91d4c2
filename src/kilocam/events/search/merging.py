"""Merges what several regions have found into what one database would find. Does no I/O."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, zip_longest

from kilocam.core import group_values
from kilocam.events.search.event_search import SearchStep
from kilocam.events.search.query_parser import asks_for_cyclists
from kilocam.events.search.ranking import ALL_CANDIDATES, CandidateLimits, CandidateStarts
from kilocam.events.types import EmbeddingProgress, PictureMatches, SearchMatch, SimilarEvent
from kilocam.fleet.names.zone_name import ZoneName


def merge_zone_names(*lists: Sequence[str]) -> list[str]:
    """Merge the zone names of several regions: each name and title once, with all its cameras."""
    merged: dict[tuple[str, str], ZoneName] = {}
    for each in (e if isinstance(e, ZoneName) else ZoneName(e) for e in chain(*lists)):
        known = merged.get(key := (each, each.shown.lower()), ZoneName(each, each.shown))
        merged[key] = ZoneName(each, min(known.shown, each.shown), known.cameras + each.cameras)
    return [*merged.values()]


def divide_candidates(starts: Mapping[str, CandidateStarts]) -> dict[str, CandidateLimits]:
    """Share a search's limit of ranked events among regions, by who has the newest events.

    Returns the reduced limits of those regions that have ranked more than their share.

    Without these limits, old events of a quiet region would displace the results of a busy one.
    """

    def count(of: Callable[[CandidateStarts], Sequence[int]], most: int) -> Counter[str]:
        newest = sorted((-at_us, name) for name, each in starts.items() for at_us in of(each))
        return Counter(name for _, name in newest[:most])

    with_words = count(lambda each: each.with_words, ALL_CANDIDATES.with_words)
    others = count(lambda each: each.others, ALL_CANDIDATES.others)
    return {
        name: CandidateLimits(with_words=with_words[name], others=others[name])
        for name, each in starts.items()
        if with_words[name] < len(each.with_words) or others[name] < len(each.others)
    }


def keep_best_matches(step: SearchStep, found: Iterable[SearchMatch]) -> list[SearchMatch]:
    """Of the matches from all regions, keep those that a single database would have returned."""

    def rank(match: SearchMatch) -> float:
        if step.kind != "best" or asks_for_cyclists(step.wanted.labels):
            return match.score
        # The database chooses without knowing which colour is the main one.
        return step.query.score(replace(match.event, colours=()), len(match.matched))

    unique = {each.event.id: each for each in found}.values()
    return sorted(unique, key=lambda e: (-rank(e), -e.event.start_us, e.event.id))[: step.most]


def merge_similar(lists: Iterable[tuple[str, Sequence[SimilarEvent]]]) -> tuple[SimilarEvent, ...]:
    """Merge lists of similar events, each given with the model that compared them.

    Lists of one model are merged by similarity. Different models take turns, as their scores cannot
    be compared.
    """
    ranked = (
        sorted(chain(*of_model), key=lambda e: (-e.likeness, e.event.id))
        for of_model in group_values(lists).values()
    )
    return tuple({e.event.id: e for e in chain(*zip_longest(*ranked)) if e}.values())


def merge_progress(parts: Sequence[EmbeddingProgress]) -> EmbeddingProgress:
    """Add up, over regions, the events that a search could not compare for lack of an embedding."""
    return EmbeddingProgress(
        unchecked=sum(each.unchecked for each in parts),
        is_whole=all(each.is_whole for each in parts),
        without_picture=sum(each.without_picture for each in parts),
    )


def merge_picture_matches(parts: Sequence[PictureMatches], problem: str) -> PictureMatches:
    """Merge what the models of one or more regions say about a description."""
    closest = merge_similar((each.model, each.closest) for each in parts)
    return PictureMatches(
        model=", ".join(dict.fromkeys(each.model for each in parts)),
        from_us=max(each.from_us for each in parts),
        judges=any(each.judges for each in parts),
        good=merge_similar((each.model, each.good) for each in parts),
        closest=closest[: max(len(each.closest) for each in parts)],
        progress=merge_progress([each.progress for each in parts]),
        problem=problem,
    )
