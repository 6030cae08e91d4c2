"""Compares what objects look like, for the tracker and for rules."""

import math

STRIPS = 6
"""Number of horizontal strips of an object's box. Its appearance is the mean colour of each."""
SAME_APPEARANCE = 0.5
"""The `appearance_distance` up to which two boxes more likely show one object than two."""
_LEVELS = tuple(math.log(level + 40) for level in range(256))
"""The logarithm of each 8-bit colour value. The offset keeps noise in dark areas from counting as a
large ratio."""


def appearance_distance(one: bytes, other: bytes) -> float:
    """How much two appearances differ: about 0.35 for one person, and 0.75 for two.

    It compares ratios, so it means the same in the dark. A hue counts more than brightness, which
    shadows change.
    """
    total = 0.0
    for at in range(0, 3 * STRIPS, 3):
        red, green, blue = (_LEVELS[one[at + c]] - _LEVELS[other[at + c]] for c in range(3))
        total += abs(red + green + blue) / 3 + 1.5 * (abs(red - green) + abs(blue - green))
    return total / STRIPS
