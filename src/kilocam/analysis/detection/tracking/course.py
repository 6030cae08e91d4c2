"""The course of a vehicle in the picture.

At a steady speed, its step and its size grow by the same factor as it comes nearer. That factor is
1 / (1 - growth x time), where growth is the share by which its size rises in a second.
"""

import math
from typing import NamedTuple

from kilocam.analysis.detection.appearance import EDGE_MARGIN, touches_edge
from kilocam.core.types.geometry import Box

MAX_FACTOR = 3.0
SPEED_MEMORY_S = 0.15
"""Smoothing of the velocity: a step of this duration counts as much as all earlier ones
together."""
GROWTH_MEMORY_S = 0.5
"""Smoothing of the growth, as `SPEED_MEMORY_S`. It is longer, as sizes jitter more than
positions."""


class Step(NamedTuple):
    """How far the middle of a box goes, and the factor by which the box grows."""

    across: float
    down: float
    factor: float


class Course(NamedTuple):
    """An object's velocity in fractions of the picture, and its relative growth, per second."""

    across: float = 0.0
    down: float = 0.0
    growth: float = 0.0

    def step(self, seconds: float) -> Step:
        """Predict how a box moves and grows in the given time."""
        factor = 1 / max(1 - self.growth * seconds, 1 / MAX_FACTOR)
        return Step(self.across * seconds * factor, self.down * seconds * factor, factor)

    def after(self, one: Box, other: Box, seconds: float, *, is_first: bool) -> Course:
        """The updated course after the object has gone from box `one` to `other` in `seconds`."""
        expected = self.step(seconds)
        seen = step_between(one, other, expected.factor)
        speed_gain = 1.0 if is_first else seconds / (seconds + SPEED_MEMORY_S)
        growth_gain = seconds / (seconds + GROWTH_MEMORY_S / (1 + 2 * is_first))
        growth_gain *= not touches_edge(one)  # more of it comes into view
        gains = speed_gain, speed_gain, growth_gain
        across, down, factor = (
            a + g * (b - a) for a, b, g in zip(expected, seen, gains, strict=True)
        )
        return Course(across * factor / seconds, down * factor / seconds, (factor - 1) / seconds)


def step_between(one: Box, other: Box, usual_factor: float = 1.0) -> Step:
    """Measure the shift and growth between two boxes, by the sides that the edge does not cut.

    `usual_factor` is the growth to assume if both axes are cut.
    """
    cuts = [
        (
            min(one[axis], other[axis]) < EDGE_MARGIN,
            max(one[axis] + one[axis + 2], other[axis] + other[axis + 2]) > 1 - EDGE_MARGIN,
        )
        for axis in (0, 1)
    ]
    ratios = [other[axis + 2] / one[axis + 2] for axis in (0, 1) if not any(cuts[axis])]
    factor = math.prod(ratios) ** (1 / len(ratios)) if ratios else usual_factor
    shifts = []
    for axis, (is_first_cut, is_last_cut) in enumerate(cuts):
        length, other_length = one[axis + 2], other[axis + 2]
        hidden = other_length - length - (factor - 1) * max(length, other_length / factor)
        middles = other[axis] - one[axis] + (other_length - length) / 2
        shifts.append(middles + (is_first_cut - is_last_cut) * hidden / 2)
    return Step(shifts[0], shifts[1], factor)


def moved_box(box: Box, step: Step) -> Box:
    """Shift and scale a box by a step."""
    x, y, w, h = box
    wider, higher = w * step.factor, h * step.factor
    return x + step.across + (w - wider) / 2, y + step.down + (h - higher) / 2, wider, higher
