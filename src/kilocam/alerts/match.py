"""The data types of the matcher: conditions in use, matches, and checks."""

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import tzinfo
from functools import cached_property
from typing import Final

from kilocam.alerts.condition import Condition
from kilocam.core import Span, group_values
from kilocam.core.database import Transaction
from kilocam.events import AttributeFilter, Event, stored_labels
from kilocam.events.plates.disclosure import LoadPlates


@dataclass(frozen=True, eq=False, kw_only=True)
class Watch:
    """A condition in use, such as that of a notification rule or of a saved search."""

    name: str
    condition: Condition
    title: str = ""
    """The name under which Health reports its failures; empty if that is `name`."""
    since_us: int = 0
    """The condition applies from this time on: earlier movements and hits do not match."""
    since_change: int = 0
    """Events count only if they have changed in this transaction, or in a later one."""
    is_for_events: bool = True
    """False for a notification rule that the matcher skips: one for problems, for a saved search,
    or with a description."""

    @cached_property
    def labels(self) -> frozenset[str]:
        """The event labels that the condition's classes stand for; empty if it names none."""
        return frozenset(stored_labels(self.condition.wanted_classes))

    @cached_property
    def attributes(self) -> AttributeFilter | None:
        """The filter for the condition's sounds, states and faces; None if it names none."""
        return self.condition.attribute_filter() or None

    @cached_property
    def excluded_labels(self) -> frozenset[str]:
        """The labels of events in `excluded_classes`."""
        return frozenset(stored_labels(self.condition.excluded_classes))


class Watches[WatchT: Watch]:
    """Watches indexed by camera and group, so that an event is tested only by relevant ones."""

    def __init__(self, watches: Iterable[WatchT] = ()) -> None:
        self.all: Final[Sequence[WatchT]] = list(watches)
        self.by_name: Final[Mapping[str, WatchT]] = {each.name: each for each in self.all}
        self._everywhere: Final[Sequence[WatchT]] = [
            e for e in self.all if not (e.condition.cameras or e.condition.groups)
        ]
        self._by_camera: Final[Mapping[str, Sequence[WatchT]]] = group_values(
            (id_, e) for e in self.all for id_ in e.condition.cameras
        )
        self._by_group: Final[Mapping[str, Sequence[WatchT]]] = group_values(
            (name, e) for e in self.all for name in e.condition.groups
        )

    @property
    def has_groups(self) -> bool:
        """Whether `at` needs the groups of a camera."""
        return bool(self._by_group)

    def at(self, camera: str, groups: Collection[str]) -> Collection[WatchT]:
        """The watches that apply to a camera, which is in these groups."""
        by_group = (each for group in groups for each in self._by_group.get(group, ()))
        return dict.fromkeys([*self._everywhere, *self._by_camera.get(camera, ()), *by_group])


@dataclass(frozen=True, slots=True, kw_only=True)
class Match:
    """An event that has passed the checks of a watch so far."""

    watch: Watch
    event: Event
    at_us: int
    """The moment at which the event met the condition."""
    key: str = ""
    """Identifies the match if one event can match several times, such as at each line crossing. If
    it is empty, the event's id does."""
    detail: Mapping[str, str] = field(default_factory=dict)
    """Facts for the message beside the event, such as the drawn rule that was hit and the
    direction."""
    times: Sequence[Span] = ()
    """All times at which the event met the condition; empty if that is the whole event."""

    @property
    def condition(self) -> Condition:
        """The condition that the event matches."""
        return self.watch.condition


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchScope:
    """What the checks of one batch share: the transaction, the tenant, its time zone and plates."""

    transaction: Transaction
    tenant: str
    zone: tzinfo
    """The present time zone of the tenant."""
    plates: LoadPlates
    from_us: int
    """The caller drops matches before this time, so checks need not read further back."""
    is_past: bool = False
    """Whether past events are matched, as for a preview. States that were computed afterwards then
    count too."""


@dataclass(frozen=True, slots=True)
class Check:
    """A test of a condition that may need the database, and so runs on a whole batch of matches."""

    applies: Callable[[Condition], object]
    """Tells whether a condition uses this check."""
    run: Callable[[MatchScope, Sequence[Match]], Awaitable[Iterable[Match]]]
    """Returns the matches that pass. It may change a match, or split it into several."""
