"""A copy in memory of a tenant's embeddings of one day and model. Does no I/O."""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import accumulate
from uuid import UUID

import numpy as np
from numpy.typing import NDArray

from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import EventFilter
from kilocam.events.visual_search.embeddings.coded_vectors import CodedVectors, Floats
from kilocam.events.visual_search.embeddings.stored_vectors import VectorPage

_KEY = np.dtype([("id", "V16"), ("start_us", np.int64)])
_EMPTY_BYTES = 1_000
_NAME_BYTES = 100


@dataclass(frozen=True, slots=True)
class _Block:
    vectors: CodedVectors
    keys: NDArray[np.void]
    """In order of time."""
    cameras: NDArray[np.uint32]
    labels: NDArray[np.uint32]


class DayCopy:
    """It is filled page by page, and then only read."""

    def __init__(self, whole_until_us: int) -> None:
        self.whole_until_us = whole_until_us
        """It has all that was stored before this time, by the database's clock."""
        self.size = _EMPTY_BYTES
        """In bytes."""
        self._blocks: list[_Block] = []
        self._numbers: dict[str, int] = {}
        """Of the names of cameras and labels."""

    def add(self, page: VectorPage) -> None:
        """Add embeddings."""
        known = len(self._numbers)
        keys = np.array(list(zip(page.ids, page.starts_us, strict=True)), _KEY)
        cameras, labels = self._number(page.cameras), self._number(page.labels)
        block = _Block(CodedVectors(page.vectors()), keys, cameras, labels)
        self._blocks.append(block)
        self.size += block.vectors.size + keys.nbytes + cameras.nbytes + labels.nbytes
        self.size += _NAME_BYTES * (len(self._numbers) - known)

    def estimate(
        self, vector: Floats, wanted: EventFilter
    ) -> Iterator[tuple[Floats, NDArray[np.void], NDArray[np.intp]]]:
        """For each block: the products with what passes a filter, all keys, and the rows."""
        cameras, labels = self._mask(wanted.cameras), self._mask(stored_labels(wanted.labels))
        for block in self._blocks:
            starts = block.keys["start_us"]
            passes = (starts >= wanted.from_us) & (starts < wanted.to_us)
            rows = np.flatnonzero(passes & cameras.take(block.cameras) & labels.take(block.labels))
            if len(rows):
                yield block.vectors.products(vector, rows), block.keys, rows

    def _number(self, names: Sequence[str]) -> NDArray[np.uint32]:
        for name in set(names).difference(self._numbers):
            self._numbers[sys.intern(name)] = len(self._numbers)
        return np.array([self._numbers[name] for name in names], np.uint32)

    def _mask(self, names: Sequence[str]) -> NDArray[np.bool_]:
        """Which numbers are wanted; all if there are no names."""
        mask = np.full(len(self._numbers), not names)
        mask[[self._numbers[name] for name in names if name in self._numbers]] = True
        return mask


def best_candidates(
    copies: Sequence[DayCopy], vector: Floats, wanted: EventFilter, count: int
) -> dict[str, int]:
    """The embeddings that are probably nearest to a vector: their starts, by the event's id."""
    blocks = [each for copy in copies for each in copy.estimate(vector, wanted)]
    if not blocks:
        return {}
    products = np.concatenate([each[0] for each in blocks])
    best = np.argpartition(products, max(len(products) - count, 0))[-count:]
    firsts = [0, *accumulate(len(each[0]) for each in blocks)]
    found = {}
    for place, number in zip(best, np.searchsorted(firsts, best, "right") - 1, strict=True):
        _, keys, rows = blocks[number]
        id_, start_us = keys[rows[place - firsts[number]]].item()
        found[str(UUID(bytes=id_))] = start_us
    return found
