"""Masks hide texts whose boxes they overlap."""

import pytest

from kilocam.core.types.geometry import Point, overlaps

BOX = (0.4, 0.4, 0.2, 0.1)


@pytest.mark.parametrize(
    ("polygon", "hides"),
    [
        (((0.0, 0.0), (1.0, 0.0), (1.0, 1.0), (0.0, 1.0)), True),  # all around it
        (((0.45, 0.42), (0.5, 0.42), (0.5, 0.45)), True),  # a part of it
        (((0.5, 0.0), (0.52, 0.0), (0.52, 1.0), (0.5, 1.0)), True),  # across it, no corner within
        (((0.6, 0.0), (1.0, 0.0), (1.0, 1.0), (0.6, 1.0)), True),  # at its border
        (((0.61, 0.0), (1.0, 0.0), (1.0, 1.0), (0.61, 1.0)), False),
        (((0.0, 0.0), (1.0, 0.0), (1.0, 0.39), (0.0, 0.39)), False),
        (((0.0, 0.0), (0.39, 0.0), (0.0, 1.0)), False),
    ],
)
def test_mask_overlaps_box(polygon: tuple[Point, ...], hides: bool) -> None:
    assert overlaps(polygon, BOX) == hides
    assert overlaps(tuple(reversed(polygon)), BOX) == hides
