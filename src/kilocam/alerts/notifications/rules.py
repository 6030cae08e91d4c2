"""Notification rules: which occurrences a user wants to know of, and when."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field

from kilocam.alerts.checks import tells_hidden_face
from kilocam.alerts.condition import CONDITION_VERSION, Condition, check_condition
from kilocam.alerts.match import Match
from kilocam.alerts.types import Alert
from kilocam.core import MINUTE_US, now_us
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.problem_kinds import PROBLEM_KINDS
from kilocam.core.types.api_model import ApiModel, Ids
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import KINDS, SPEECH, TEXT, UNKNOWN, kind_of_label
from kilocam.events import Event
from kilocam.events.kinds.event_attributes import ATTRIBUTES, UNSEARCHED_ATTRIBUTES
from kilocam.events.kinds.reported_events import FAULT_LABELS, FaultLabel
from kilocam.fleet import (
    DisplayName,
    Document,
    DocumentStore,
    InvalidField,
    OptionalName,
    hash_secret,
)

FAILING_AFTER_S = 15.0
"""Health shows a receiver that still fails after this time: at the third attempt."""
FaultKind = Literal["offline", "disk", "no_analysis"]
_FIELDS_OF_ALL_TRIGGERS = ("cameras", "groups", "zones", "classes", "hours", "schedule", "timezone")
_VAGUE_LABELS = (UNKNOWN, TEXT, "motion", "line")
"""Any object may have caused them, so its message covers them."""
_WITH_A_PERSON = (*KINDS, SPEECH)
"""They come with a visitor, whose message covers them."""
_DANGEROUS_ANIMALS = ("bear",)


@dataclass(frozen=True, slots=True, kw_only=True)
class Occurrence:
    """An event, a match of a saved search, or a fault of a camera."""

    kind: Literal["event", "search", "retention", "machine_away"] | FaultKind | FaultLabel
    camera: str
    at_us: int
    event: Event | None = None
    search: str = ""
    machine: str = ""
    not_checked: bool = False
    checked_box: Box | None = None
    """As in `Alert`."""
    match_key: str = ""
    detail: Mapping[str, str] = field(default_factory=dict)
    """As in `Match`."""

    @property
    def is_fault(self) -> bool:
        """Rules for `health` apply to it."""
        return self.kind not in ("event", "search")

    @property
    def is_state(self) -> bool:
        """It is about a taught box."""
        return bool(self.event and self.event.state_box)

    @property
    def key(self) -> str:
        """Stays the same while the event or the fault lasts."""
        own = self.event.id if self.event else f"{self.kind}/{self.camera or self.machine}"
        is_unnamed = self.event and self.event.label == UNKNOWN  # it may turn out to be a person
        return self.match_key or (f"{own}/{UNKNOWN}" if is_unnamed else own)


def match_occurrence(match: Match) -> Occurrence:
    """An event that fits the condition of a rule."""
    return Occurrence(
        kind="event",
        camera=match.event.camera,
        event=match.event,
        at_us=match.at_us,
        match_key=match.key,
        detail=match.detail,
    )


def alert_occurrence(alert: Alert) -> Occurrence:
    """The match of a saved search."""
    event = alert.event
    return Occurrence(
        kind="search",
        camera=event.camera,
        event=event,
        search=alert.search,
        at_us=event.start_us if event.is_fault else event.end_us,
        detail=alert.detail,
        not_checked=alert.not_checked,
        checked_box=alert.checked_box,
    )


def fault_occurrences(events: Sequence[Event]) -> list[Occurrence]:
    """Faults for `health` rules. These know of offline cameras from Health."""
    return [
        Occurrence(kind=kind, camera=event.camera, at_us=event.start_us, event=event)
        for event in events
        if event.is_fault
        for kind in FAULT_LABELS
        if kind == event.label != "offline"
    ]


class RuleConditions(Condition):
    """The part of a rule that users write. Empty fields do not restrict."""

    model_config = ConfigDict(extra="ignore")

    name: DisplayName
    trigger: Literal["event", "search", "health"] = "event"
    search: Annotated[OptionalName, Field(description="For `search`: a saved search.")] = ""
    faults: Annotated[tuple[FaultKind, ...], Field(max_length=3, description="For `health`.")] = ()
    mode: Literal["always", "home", "away"] = "always"
    quiet_s: Annotated[
        int, Field(ge=0, le=900, description="Occurrences with shorter pauses are one message.")
    ] = 120
    per_camera: Annotated[bool, Field(description="Never combine different cameras.")] = False

    def wants_alert(self, occurrence: Occurrence) -> bool:
        """Whether it waits for this match of a search; cameras and hours are not compared."""
        if (self.trigger, occurrence.kind, self.search) != ("search", "search", occurrence.search):
            return False
        zones = occurrence.event.zones if occurrence.event else ()
        return not self.zones or any(each in self.zones for each in zones)

    def check(self) -> None:
        """Raise `InvalidField` if a new rule contradicts itself."""
        if self.trigger == "event":
            check_condition(self)
            return
        allowed = {*_FIELDS_OF_ALL_TRIGGERS, *(["problems"] if self.trigger == "health" else [])}
        for name in self.filled_fields():
            if name not in allowed:
                raise InvalidField(name, "only rules with the trigger `event` can have it")
        for kind in self.problems:
            if kind not in PROBLEM_KINDS:
                raise InvalidField(
                    "problems", f"{kind!r} is no kind of problem: see GET /v1/problem-kinds"
                )
        check_condition(Condition(hours=self.hours, schedule=self.schedule, timezone=self.timezone))


class RuleLanguage(BaseModel):
    """The language of a rule's messages. Released clients know only two values of `language`."""

    language: Literal["en", "de"] = "en"
    other_language: Annotated[
        str, Field(description="The language if it is neither of these two, such as `es`.")
    ] = ""


class PresetTurn(ApiModel):
    """A camera, and the stored position to which a rule turns it."""

    camera: Ids
    preset: Annotated[str, Field(max_length=200, description="Id or name, from `list_presets`.")]
    name: Annotated[str, Field(description="Of the preset; the server fills it in.")] = ""


class Presence(Document):
    """Whether the people of a tenant are at home."""

    KIND = "presence"

    id: str = "presence"
    mode: Literal["home", "away"] = "home"
    since_us: int = 0

    @classmethod
    async def switch(
        cls, documents: DocumentStore, tenant: str, mode: Literal["home", "away"]
    ) -> None:
        """Change the mode. The present mode keeps its start."""
        if (await documents.get_or(tenant, cls())).mode != mode:
            await documents.put(tenant, cls(mode=mode, since_us=now_us()))


class NotificationRule(Document, RuleConditions, RuleLanguage):
    """A stored rule of the user `owner`."""

    KIND = "notification rule"
    MAX_COUNT = 2000

    version: int = CONDITION_VERSION
    owner: str
    active_from_us: int = Field(default_factory=now_us)
    """When it was saved, or the end of its pause."""
    services: tuple[str, ...] = Field(default=(), repr=False)
    """Encrypted Apprise URLs."""
    service_names: tuple[str, ...] = ()
    webhook: str = Field(default="", repr=False)
    """An encrypted URL."""
    webhook_host: str = ""
    turn: PresetTurn | None = None

    @property
    def user(self) -> str:
        """The id of its owner."""
        return self.owner.removeprefix("user/")

    @property
    def needs_picture_checks(self) -> bool:
        """A pause ends them until its last minute, so that they run again when it is over."""
        is_checked = bool(self.description) and not self.absence  # its watcher asks the model
        return is_checked and self.active_from_us < now_us() + MINUTE_US

    def with_language(self, code: str) -> Self:
        """The rule with its messages in this language."""
        if code in ("en", "de"):
            return self.replace(language=code, other_language="")
        return self.replace(language="en", other_language=code)

    def for_search(self, search: Condition) -> Self:
        """The rule with the faces and names of its search, which its user may not get to see."""
        who = {"faces": search.faces, "names": search.names}
        return self.model_copy(update=who) if search.asks_who else self

    def topics_of(self, occurrence: Occurrence) -> list[str]:
        """The topic of its own group, and then those of the groups that cover it, too.

        A person is no more traffic, glass is no more barking, and each change is news.
        """
        if (event := occurrence.event) is None or occurrence.is_fault:
            return [""]
        topic = event.id if event.state else event.sound
        if self.asks_who:
            topic = event.person_id or event.face or event.plate
        if topic:
            return [self.hash_topic(topic)]
        kind = event.label if event.label in _DANGEROUS_ANIMALS else kind_of_label(event.label)
        covering = KINDS if kind in _VAGUE_LABELS else ["person"] * (kind in _WITH_A_PERSON)
        return [self.hash_topic(each) for each in dict.fromkeys((kind, *covering))]

    def hash_topic(self, topic: str) -> str:
        """A topic as it is stored. That of people is empty, like that of an absence."""
        return "" if topic == "person" else hash_secret(f"{self.id}/{topic}")[:8]

    def is_active(self, at_us: int, presence: Presence, *, is_state: bool = False) -> bool:
        """Whether pause and mode allow a notification."""
        # A hit or a change is found again while its event lasts. It must not count in a later mode.
        is_earlier = bool(self.rules or self.absence or is_state) and at_us < presence.since_us
        fits_mode = self.mode == "always" or (self.mode == presence.mode and not is_earlier)
        return fits_mode and at_us >= self.active_from_us


def may_know(
    rule: Condition, event: Event, shown: Event | None, detail: Mapping[str, str] | None = None
) -> bool:
    """A match must not tell a plate, a face or a description that is hidden in a user's view."""
    if shown is None or not rule.accepts_plate(shown) or not rule.accepts_name(shown):
        return False
    if detail and tells_hidden_face(detail, shown):
        return False
    if all(set(each.split(" or ")) & set(shown.colours) for each in rule.words):
        return True
    searched = ("description", *(ATTRIBUTES.keys() - UNSEARCHED_ATTRIBUTES))
    return all(getattr(event, each) == getattr(shown, each) for each in searched)


def delivery_failure(tenant: str, rule: NotificationRule) -> LastingFailure:
    """Shows in Health that the messages of a rule do not arrive."""
    subject = f"alert {rule.name}"
    return LastingFailure(TASK_FAILING, "outputs", subject, tenant=tenant, after_s=FAILING_AFTER_S)
