"""A retention rule: how long all footage of a camera stays, its events, and its key frames."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntFlag
from itertools import pairwise

DEFAULT_MARGIN_US = 10_000_000
MAX_MARGIN_US = 600_000_000
"""Limit for the time before and after events. Thinning asks for the events of that much more."""
FOR_EVER_US = 36_525 * 86_400_000_000
"""The longest retention. Users choose it to fill their disks, so it promises no age."""


def check_margin(margin_us: int) -> int:
    """Return a valid time before or after events; raises `ValueError`."""
    if margin_us > MAX_MARGIN_US:
        raise ValueError("it is over 10 minutes: write 10m at most")
    return margin_us


class FootageParts(IntFlag):
    """What is left of the footage of a camera. The values are stored in files."""

    NONE = 0
    EVENTS = 1
    KEY_FRAMES = 2
    ALL = 7


@dataclass(frozen=True, slots=True, kw_only=True)
class RetentionRule:
    """Each duration counts from the recording. One that is not above `keep_us` has no effect."""

    keep_us: int
    events_us: int = 0
    key_frames_us: int = 0
    before_us: int = DEFAULT_MARGIN_US
    """Footage before an event that stays with it."""
    after_us: int = DEFAULT_MARGIN_US

    @property
    def longest_us(self) -> int:
        """The age at which the last footage goes."""
        return max(self.keep_us, self.events_us, self.key_frames_us)

    @property
    def promised_us(self) -> int:
        """The age that some footage must reach, or else operators are warned."""
        ages = self.keep_us, self.events_us, self.key_frames_us
        return max((age for age in ages if age < FOR_EVER_US), default=0)

    @property
    def thins(self) -> bool:
        """Whether a part of the footage stays longer than the rest."""
        return self.longest_us > self.keep_us

    def parts_at(self, age_us: int) -> FootageParts:
        """The parts that are promised at an age."""
        if age_us <= self.keep_us:
            return FootageParts.ALL
        parts = FootageParts.EVENTS if age_us <= self.events_us else FootageParts.NONE
        return parts | FootageParts.KEY_FRAMES if age_us <= self.key_frames_us else parts

    def remaining(self, stored: FootageParts, age_us: int) -> FootageParts:
        """What stays of the `stored` parts at an age.

        After a change of the rule only other parts than the stored ones may be promised. Then the
        stored ones stay: events have key frames, and the key frames include those of events.
        """
        promised = self.parts_at(age_us)
        return (stored & promised or stored) if promised else FootageParts.NONE

    def next_change_us(self, stored: FootageParts) -> int:
        """The age after which less than `stored` stays."""
        ages = sorted((self.keep_us, self.events_us, self.key_frames_us))
        return next(age for age in ages if self.remaining(stored, age + 1) != stored)


@dataclass(frozen=True, slots=True, kw_only=True)
class LostAges:
    """Footage of these ages is `before` under one rule, and only `after` under another one."""

    from_us: int
    to_us: int
    before: FootageParts
    after: FootageParts


def lost_ages(old: RetentionRule, new: RetentionRule) -> list[LostAges]:
    """The ages at which a change of the rule takes stored footage away."""
    ages = {0, *(age for e in (old, new) for age in (e.keep_us, e.events_us, e.key_frames_us))}
    stages = ((start, end, old.parts_at(end)) for start, end in pairwise(sorted(ages)))
    return [
        LostAges(from_us=start, to_us=end, before=parts, after=new.remaining(parts, end))
        for start, end, parts in stages
        if new.remaining(parts, end) != parts
    ]


def longest_rule(rules: Iterable[RetentionRule]) -> RetentionRule:
    """The rule that keeps what any of one or more rules keeps."""
    rules = list(rules)
    with_events = [rule for rule in rules if rule.events_us] or rules
    return RetentionRule(
        keep_us=max(rule.keep_us for rule in rules),
        events_us=max(rule.events_us for rule in rules),
        key_frames_us=max(rule.key_frames_us for rule in rules),
        before_us=max(rule.before_us for rule in with_events),
        after_us=max(rule.after_us for rule in with_events),
    )
