"""Pairs the rows and columns of a matrix at the least total cost: the Hungarian method.

SciPy has it too, but importing it costs each worker more than thousands of windows of tracking.
This is the form with shortest augmenting paths (Crouse 2016, "On implementing 2D rectangular
assignment algorithms").
"""

import math

import numpy as np
from numpy.typing import NDArray

_FREE = -1


def assign_pairs(costs: NDArray[np.float64]) -> list[tuple[int, int]]:
    """Pairs of row and column, ordered by row; as many as the shorter side has.

    Raises:
        ValueError: a cost is not finite.
    """
    if not np.isfinite(costs).all():
        raise ValueError("all costs of an assignment must be finite")
    row_count, column_count = costs.shape
    if row_count > column_count:
        return sorted((row, column) for column, row in assign_pairs(costs.T))
    matching = _Matching(costs.tolist(), column_count)
    for row in range(row_count):
        matching.add(row)
    return list(enumerate(matching.column_of))


class _Matching:
    """The cheapest pairs of the rows that were added so far.

    Each row and column has a potential (a dual variable). No cost is below the sum of the
    potentials of its row and column, and the cost of a chosen pair equals that sum.
    """

    def __init__(self, costs: list[list[float]], column_count: int) -> None:
        self.column_of = [_FREE] * len(costs)
        self._row_of = [_FREE] * column_count
        self._costs = costs
        self._row_potentials = [0.0] * len(costs)
        self._column_potentials = [0.0] * column_count

    def add(self, new_row: int) -> None:
        """Give a row a column; other rows move to other columns if that is cheaper."""
        reached, came_from = self._find_free_column(new_row)
        column, length = reached.pop()
        self._row_potentials[new_row] += length
        for passed, distance in reached:
            self._row_potentials[self._row_of[passed]] += length - distance
            self._column_potentials[passed] -= length - distance
        while column != _FREE:
            row = self._row_of[column] = came_from[column]
            self.column_of[row], column = column, self.column_of[row]

    def _find_free_column(self, row: int) -> tuple[list[tuple[int, float]], list[int]]:
        """Search from a row as Dijkstra does.

        Returns the columns reached with their distances, the free one last, and the row before
        each column.
        """
        distances = dict.fromkeys(range(len(self._row_of)), math.inf)
        came_from = [_FREE] * len(distances)
        reached: list[tuple[int, float]] = []
        length = 0.0
        while row != _FREE:
            costs, start = self._costs[row], length - self._row_potentials[row]
            for column, known in distances.items():
                distance = start + costs[column] - self._column_potentials[column]
                if distance < known:
                    distances[column], came_from[column] = distance, row
            length = min(distances.values())
            # A free column ends the search, so it goes first among equals.
            equals = (column for column, distance in distances.items() if distance == length)
            nearest = min(equals, key=self._row_of.__getitem__)
            reached.append((nearest, distances.pop(nearest)))
            row = self._row_of[nearest]
        return reached, came_from
