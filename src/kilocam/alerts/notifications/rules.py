"""Notification rules: which events, saved-search matches and faults a user is notified of."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field

from kilocam.alerts.checks import reveals_hidden_face
from kilocam.alerts.condition import CONDITION_VERSION, Condition, check_condition
from kilocam.alerts.match import Match
from kilocam.alerts.types import SavedSearchMatch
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
"""Health shows a failing receiver after this time, which is at the third attempt."""
FaultKind = Literal["offline", "disk", "no_analysis"]
_FIELDS_OF_ALL_TRIGGERS = ("cameras", "groups", "zones", "classes", "hours", "schedule", "timezone")
_VAGUE_LABELS = (UNKNOWN, TEXT, "motion", "line")
"""Labels that any object may cause. Such an event joins an open message about any object."""
_KINDS_JOINING_PERSON = (*KINDS, SPEECH)
"""Kinds of event that often accompany a visitor. They join an open message about a person."""
_DANGEROUS_ANIMALS = ("bear",)


@dataclass(frozen=True, slots=True, kw_only=True)
class Occurrence:
    """Something that a notification rule may notify of: an event, a search's match, or a fault."""

    kind: Literal["event", "search", "retention", "machine_away"] | FaultKind | FaultLabel
    camera: str
    at_us: int
    event: Event | None = None
    search: str = ""
    machine: str = ""
    not_checked: bool = False
    checked_box: Box | None = None
    """The area that a vision model has judged. Users who may not see it get no notification."""
    match_key: str = ""
    detail: Mapping[str, str] = field(default_factory=dict)
    """Facts for the message beside the event, such as the drawn rule that was hit."""

    @property
    def is_fault(self) -> bool:
        """Whether it is a fault, which only rules with the trigger `health` notify of."""
        return self.kind not in ("event", "search")

    @property
    def is_state(self) -> bool:
        """Whether it is the state of a state box, such as "gate open"."""
        return bool(self.event and self.event.state_box)

    @property
    def key(self) -> str:
        """Identifies the occurrence while it lasts, so that each rule counts it only once."""
        own = self.event.id if self.event else f"{self.kind}/{self.camera or self.machine}"
        is_unnamed = self.event and self.event.label == UNKNOWN  # it may turn out to be a person
        return self.match_key or (f"{own}/{UNKNOWN}" if is_unnamed else own)


def match_occurrence(match: Match) -> Occurrence:
    """The occurrence for an event that matches a notification rule's own condition."""
    return Occurrence(
        kind="event",
        camera=match.event.camera,
        event=match.event,
        at_us=match.at_us,
        match_key=match.key,
        detail=match.detail,
    )


def search_match_occurrence(alert: SavedSearchMatch) -> Occurrence:
    """The occurrence for a match of a saved search."""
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
    """The occurrences for the faults among these events, except `offline`: Health reports that."""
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

    def wants_search_match(self, occurrence: Occurrence) -> bool:
        """Whether this rule waits for a saved search's match, ignoring cameras and hours."""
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
    """The language of a rule's messages."""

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
    """A stored notification rule of the user `owner`; the web UI calls it an alert."""

    KIND = "notification rule"
    MAX_COUNT = 2000

    version: int = CONDITION_VERSION
    owner: str
    active_from_us: int = Field(default_factory=now_us)
    """The rule notifies from this time on: when it was saved, or the end of its pause."""
    services: tuple[str, ...] = Field(default=(), repr=False)
    """The Apprise URLs to which the rule sends, encrypted."""
    service_names: tuple[str, ...] = ()
    webhook: str = Field(default="", repr=False)
    """The URL of the rule's webhook, encrypted; empty without one."""
    webhook_host: str = ""
    turn: PresetTurn | None = None

    @property
    def user(self) -> str:
        """The id of its owner."""
        return self.owner.removeprefix("user/")

    @property
    def needs_picture_checks(self) -> bool:
        """Whether a hidden saved search must run picture checks for this rule's description.

        They stop during a pause, and begin again in its last minute.
        """
        is_checked = bool(self.description) and not self.absence  # its watcher asks the model
        return is_checked and self.active_from_us < now_us() + MINUTE_US

    def with_language(self, code: str) -> Self:
        """The rule with its messages in this language."""
        if code in ("en", "de"):
            return self.replace(language=code, other_language="")
        return self.replace(language="en", other_language=code)

    def for_search(self, search: Condition) -> Self:
        """The rule with its saved search's faces and names, for checking permissions."""
        who = {"faces": search.faces, "names": search.names}
        return self.model_copy(update=who) if search.asks_who else self

    def topics_of(self, occurrence: Occurrence) -> list[str]:
        """The topics of the message groups that an occurrence may join; its own topic is first.

        Occurrences with one topic are grouped into one message. So a person is not lost in a
        message about traffic, nor breaking glass in one about barking. Each change of a state has
        its own topic.
        """
        if (event := occurrence.event) is None or occurrence.is_fault:
            return [""]
        topic = event.id if event.state else event.sound
        if self.asks_who:
            topic = event.person_id or event.face or event.plate
        if topic:
            return [self.hash_topic(topic)]
        kind = event.label if event.label in _DANGEROUS_ANIMALS else kind_of_label(event.label)
        covering = KINDS if kind in _VAGUE_LABELS else ["person"] * (kind in _KINDS_JOINING_PERSON)
        return [self.hash_topic(each) for each in dict.fromkeys((kind, *covering))]

    def hash_topic(self, topic: str) -> str:
        """A topic as it is stored: a short hash, so that it reveals no name.

        The topic of people is stored as an empty text, like that of an absence.
        """
        return "" if topic == "person" else hash_secret(f"{self.id}/{topic}")[:8]

    def is_active(self, at_us: int, presence: Presence, *, is_state: bool = False) -> bool:
        """Whether the rule's pause and its home or away mode allow a notification at `at_us`."""
        # A hit or a change is found again while its event lasts. It must not count in a later mode.
        is_earlier = bool(self.rules or self.absence or is_state) and at_us < presence.since_us
        fits_mode = self.mode == "always" or (self.mode == presence.mode and not is_earlier)
        return fits_mode and at_us >= self.active_from_us


def may_notify(
    rule: Condition, event: Event, shown: Event | None, detail: Mapping[str, str] | None = None
) -> bool:
    """Whether a user may be notified of a match, given `shown`, the event as that user sees it.

    The notification must not reveal a plate, a face or words that are hidden from the user.
    """
    if shown is None or not rule.accepts_plate(shown) or not rule.accepts_name(shown):
        return False
    if detail and reveals_hidden_face(detail, shown):
        return False
    if all(set(each.split(" or ")) & set(shown.colours) for each in rule.words):
        return True
    searched = ("description", *(ATTRIBUTES.keys() - UNSEARCHED_ATTRIBUTES))
    return all(getattr(event, each) == getattr(shown, each) for each in searched)


def delivery_failure(tenant: str, rule: NotificationRule) -> LastingFailure:
    """The entry in Health which says that a notification rule's messages do not arrive."""
    subject = f"alert {rule.name}"
    return LastingFailure(TASK_FAILING, "outputs", subject, tenant=tenant, after_s=FAILING_AFTER_S)
