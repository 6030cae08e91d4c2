"""Decides what retention does with a sealed file, and when (P10, P11). It reads no file.

Footage follows the current rule of its camera, not the one from the day of recording. The age of
all footage in a file is that of its newest record or of its import, so footage never goes early.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Protocol

from kilocam.core import SECOND_US, CameraKey, Span
from kilocam.core.types.retention_rule import FootageParts, RetentionRule
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.gop_tracker import MAX_GOP_US
from kilocam.recording.types.sub_streams import camera_of, is_sub_stream

_FIRST_RETRY_US, _LONGEST_RETRY_US = 10 * SECOND_US, 3600 * SECOND_US

FileContents = Mapping[CameraKey, FootageParts]
"""The cameras of a file, and what is left of each."""


@dataclass(frozen=True)
class RetentionPolicy:
    """The current rule of each camera.

    Removed cameras have no entry. Their footage follows the retention in the name of its file.
    """

    cameras: Mapping[CameraKey, RetentionRule] = field(default_factory=dict)

    @cached_property
    def thins(self) -> bool:
        """Whether any rule keeps a part of the footage longer than the rest."""
        return any(rule.thins for rule in self.cameras.values())

    def rule_of(self, key: CameraKey, name: FileName) -> RetentionRule:
        """The rule for a camera's footage in a file."""
        rule, named = self.current_rule(key), RetentionRule(keep_us=name.keep_s * SECOND_US)
        if rule is None or (
            name.is_for_analysis and is_sub_stream(key) and named.keep_us < rule.keep_us
        ):
            return named
        return rule

    def current_rule(self, key: CameraKey) -> RetentionRule | None:
        """The rule of a camera or its recorded sub stream, of which no thinned footage stays."""
        if not is_sub_stream(key):
            return self.cameras.get(key)
        rule = self.cameras.get(camera_of(key))
        return rule and RetentionRule(keep_us=rule.keep_us)

    def earliest_due(self, name: FileName) -> int:
        """Until this time no footage in the file expires, whichever cameras it has."""
        return name.age_from_us + min((name.keep_s * SECOND_US, *self._bounds))

    def latest_due(self, name: FileName) -> int:
        """After this time all footage in the file has expired, so it need not be read."""
        return name.age_from_us + max((name.keep_s * SECOND_US, *self._bounds))

    def next_due(self, name: FileName, contents: FileContents) -> int:
        """Until this time nothing expires of `contents`."""
        ages = [self.rule_of(key, name).next_change_us(parts) for key, parts in contents.items()]
        return name.age_from_us + min(ages) if ages else self.latest_due(name)

    @cached_property
    def _bounds(self) -> tuple[int, ...]:
        """The shortest and longest retention; cached, as there may be 75,000 files."""
        rules = self.cameras.values()
        if not rules:
            return ()
        return min(rule.keep_us for rule in rules), max(rule.longest_us for rule in rules)


@dataclass(frozen=True, slots=True, kw_only=True)
class EventTimes:
    """What analysis has found in a time range of one camera."""

    events: Sequence[Span] = ()
    analysed: Sequence[Span] | None = None
    """Footage outside of these spans may hold events that nobody knows, and stays. None: all."""


class EventTimeSource(Protocol):
    """Knows the times of events."""

    def event_times(
        self, keys: Collection[CameraKey], from_us: int, to_us: int
    ) -> Mapping[CameraKey, EventTimes]:
        """The events that overlap a range; cameras whose events are not known yet are left out.

        It blocks, has a deadline, and does not raise if the database is away.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageChange:
    """What stays of one camera in a file."""

    parts: FootageParts
    rule: RetentionRule
    times: EventTimes | None = None
    """Only if the events are chosen now, from complete footage."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RewritePlan:
    """What is due for a file now."""

    changes: Mapping[CameraKey, FootageChange]
    """Empty if the file stays as it is."""
    contents: FileContents
    """What is left after the changes."""
    waiting: frozenset[CameraKey]
    """Cameras that are due, and stay because their events are not known."""
    due_us: int
    """When to plan again."""

    @property
    def deletes(self) -> bool:
        """Whether nothing of the file stays."""
        return bool(self.changes) and not self.contents


def plan_rewrite(
    name: FileName,
    contents: FileContents,
    policy: RetentionPolicy,
    now_us: int,
    events: EventTimeSource | None = None,
) -> RewritePlan:
    """Apply the rules to the contents of a file. `events` is asked once, and only if needed."""
    changes: dict[CameraKey, FootageChange] = {}
    needing: dict[CameraKey, FootageChange] = {}
    for key, stored in contents.items():
        rule = policy.rule_of(key, name)
        parts = rule.remaining(stored, now_us - name.age_from_us)
        if parts != stored:
            needs_events = stored == FootageParts.ALL and FootageParts.EVENTS in parts
            (needing if needs_events else changes)[key] = FootageChange(parts=parts, rule=rule)
    if needing and events is not None:
        from_us = name.first_us - max(each.rule.after_us for each in needing.values())
        to_us = name.last_us + max(each.rule.before_us for each in needing.values())
        # The last GOP of the file may reach up to an event in a later file.
        known = events.event_times(needing.keys(), from_us, to_us + MAX_GOP_US)
        for key in needing.keys() & known.keys():
            changes[key] = replace(needing.pop(key), times=known[key])
    after = {key: changes[key].parts if key in changes else contents[key] for key in contents}
    left = {key: parts for key, parts in after.items() if parts}
    due_us = policy.next_due(name, {key: left[key] for key in left.keys() - needing.keys()})
    if needing:
        due_us = min(due_us, retry_at(policy.next_due(name, left), now_us))
    return RewritePlan(changes=changes, contents=left, waiting=frozenset(needing), due_us=due_us)


def retry_at(due_us: int, now_us: int) -> int:
    """When to try again what was due at `due_us`: the longer it is overdue, the later."""
    return now_us + min(max((now_us - due_us) // 4, _FIRST_RETRY_US), _LONGEST_RETRY_US)
