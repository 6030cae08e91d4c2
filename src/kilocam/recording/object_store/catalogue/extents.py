"""Keeps the first and last moment of each camera in a root exact when a page changes."""

from collections.abc import Mapping, Sequence

from kilocam.recording.object_store.catalogue.format import PageHead, PageRef
from kilocam.recording.object_store.catalogue.heads import PageHeads


def changed_extents(
    extents: Mapping[str, tuple[int, int]],
    pages: Sequence[PageRef],
    before: PageHead,
    after: PageHead,
    heads: PageHeads,
) -> dict[str, tuple[int, int]]:
    """The extents after a page changed. Other pages are read only where an end was removed."""
    extents, lost = dict(extents), set[str]()
    for camera in {*before.cameras, *after.cameras}:
        old, new, known = _extent(before, camera), _extent(after, camera), extents.get(camera)
        if new is not None:
            known = known or new
            extents[camera] = min(known[0], new[0]), max(known[1], new[1])
        if old is not None and known is not None:
            lost_first = old[0] <= known[0] and (new is None or new[0] > old[0])
            lost_last = old[1] >= known[1] and (new is None or new[1] < old[1])
            if lost_first or lost_last:
                lost.add(camera)
    if not lost:
        return extents
    forwards = sorted(pages, key=lambda ref: ref.first_us)
    backwards = sorted(pages, key=lambda ref: -ref.last_us)
    for camera in lost:
        known = extents.pop(camera)
        first = _outermost(heads, forwards, camera, known, 0)
        last = _outermost(heads, backwards, camera, known, 1)
        if first is not None and last is not None:
            extents[camera] = first, last
    return extents


def _outermost(
    heads: PageHeads, pages: Sequence[PageRef], camera: str, known: tuple[int, int], side: int
) -> int | None:
    """The first (`side` 0) or last moment of a camera; `pages` begin at that side."""
    sign, best = (-1 if side else 1), None
    for ref in pages:
        if best is not None and sign * (ref.first_us, ref.last_us)[side] >= best:
            break
        if ref.first_us <= known[1] and ref.last_us >= known[0]:
            extent = _extent(heads.get(ref), camera)
            if extent is not None and (best is None or sign * extent[side] < best):
                best = sign * extent[side]
    return None if best is None else sign * best


def _extent(head: PageHead, camera: str) -> tuple[int, int] | None:
    runs = head.outline(camera)
    return (runs[0][0], max(run[1] for run in runs)) if runs else None
