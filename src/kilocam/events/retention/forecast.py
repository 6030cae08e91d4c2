"""How many days of footage fit on some disks, under the retention rules of their cameras."""

from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import pairwise

from kilocam.core.types.retention_rule import FOR_EVER_US, FootageParts, RetentionRule
from kilocam.core.units import HOUR_US, SECOND_US

ASSUMED_SHARES = {
    FootageParts.ALL: 1.0,
    FootageParts.EVENTS: 0.1,
    FootageParts.KEY_FRAMES: 0.3,
    FootageParts.EVENTS | FootageParts.KEY_FRAMES: 0.37,
    FootageParts.NONE: 0.0,
}
"""The size of thinned footage beside complete footage, until thinning has measured it."""
_MIN_MEASURED_S = 600
_NEARLY_FULL = 0.8


@dataclass(frozen=True, slots=True, kw_only=True)
class RetentionForecast:
    """The state that the disks reach if the cameras go on as they do."""

    promised_us: int
    """The highest age that a rule promises."""
    fits_us: int
    """The age at which the oldest footage would go for space."""
    needed_bytes: int
    """For all promises."""


def forecast_retention(
    rates: Mapping[RetentionRule, float], capacity_bytes: int, shares: Mapping[int, float]
) -> RetentionForecast | None:
    """The forecast for the bytes a second under each rule; None if nothing is recorded.

    `shares` has the measured size of thinned footage, by the value of its `FootageParts`.
    """
    total = sum(rates.values())
    if total <= 0:
        return None

    def size_at(age_us: int) -> float:
        return sum(rate * _stored_s(rule, age_us, shares) for rule, rate in rates.items())

    longest_us = max(rule.longest_us for rule in rates)
    promised_us = max(rule.promised_us for rule in rates)
    spare = capacity_bytes - size_at(longest_us)
    if spare >= 0:
        fits_us = min(FOR_EVER_US, longest_us + round(spare / total * SECOND_US))
    else:  # the oldest footage goes first, whatever its rule
        ages = range(0, longest_us + SECOND_US, SECOND_US)
        fits_us = max(0, bisect_right(ages, float(capacity_bytes), key=size_at) - 1) * SECOND_US
    return RetentionForecast(
        promised_us=promised_us, fits_us=fits_us, needed_bytes=round(size_at(promised_us))
    )


def is_measured(used_bytes: int, capacity_bytes: int, bytes_per_s: float) -> bool:
    """A short recording says too little about the rate to wake anybody, unless space is ending."""
    return used_bytes >= min(
        _NEARLY_FULL * capacity_bytes, _MIN_MEASURED_S * bytes_per_s or capacity_bytes
    )


def describe_age(duration_us: float) -> str:
    """An age in minutes, hours or days, for a warning."""
    hours = duration_us / HOUR_US
    if hours < 2:
        return f"{hours * 60:.0f} minutes"
    return f"{hours:.0f} hours" if hours < 48 else f"{hours / 24:.1f}".removesuffix(".0") + " days"


def _stored_s(rule: RetentionRule, age_us: int, shares: Mapping[int, float]) -> float:
    """The size of all footage up to an age, in seconds of complete footage."""
    edges = sorted(
        min(age_us, each) for each in (0, rule.keep_us, rule.events_us, rule.key_frames_us)
    )
    stages = ((rule.parts_at(end), end - start) for start, end in pairwise(edges))
    return (
        sum(shares.get(parts, ASSUMED_SHARES[parts]) * length for parts, length in stages)
        / SECOND_US
    )
