"""What the matcher and its checks work with."""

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
    """Its name in Health, if that is another one."""
    since_us: int = 0
    """Earlier movements and hours do not count."""
    since_change: int = 0
    """Events count only if they have changed in this transaction, or in a later one."""
    is_for_events: bool = True
    """False for a rule that gets its occurrences from elsewhere."""

    @cached_property
    def labels(self) -> frozenset[str]:
        """The labels of events in `classes`, or in the implied ones."""
        return frozenset(stored_labels(self.condition.wanted_classes))

    @cached_property
    def attributes(self) -> AttributeFilter | None:
        """Its sounds, states and faces, if it has any."""
        return self.condition.attribute_filter() or None

    @cached_property
    def excluded_labels(self) -> frozenset[str]:
        """The labels of events in `excluded_classes`."""
        return frozenset(stored_labels(self.condition.excluded_classes))


class Watches[WatchT: Watch]:
    """Watches with an index by camera and by group, so that an event meets only its own."""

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
        """Those that watch a camera."""
        by_group = (each for group in groups for each in self._by_group.get(group, ()))
        return dict.fromkeys([*self._everywhere, *self._by_camera.get(camera, ()), *by_group])


@dataclass(frozen=True, slots=True, kw_only=True)
class Match:
    """An event that has passed the checks of a watch so far."""

    watch: Watch
    event: Event
    at_us: int
    """When the event fitted."""
    key: str = ""
    """Tells it apart if an event can match several times. Empty: the id of the event does."""
    detail: Mapping[str, str] = field(default_factory=dict)
    """What a message needs beside the event."""
    times: Sequence[Span] = ()
    """All times at which it fitted, if a check knows that these are not the whole event."""

    @property
    def condition(self) -> Condition:
        """That of its watch."""
        return self.watch.condition


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchScope:
    """Where checks find their facts."""

    transaction: Transaction
    tenant: str
    zone: tzinfo
    """The present time zone of the tenant."""
    plates: LoadPlates
    from_us: int
    """The caller drops earlier matches, so checks need not read further back."""
    is_past: bool = False
    """The events are no news, so states that were worked out later count too."""


@dataclass(frozen=True, slots=True)
class Check:
    """A test that may need the database, and so gets a whole batch."""

    applies: Callable[[Condition], object]
    """Whether a condition asks for it."""
    run: Callable[[MatchScope, Sequence[Match]], Awaitable[Iterable[Match]]]
    """Returns the matches that pass. It may change one, or make several of it."""
