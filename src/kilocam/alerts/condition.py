"""Conditions: what a notification rule or a saved search waits for, and their validation."""

from collections.abc import Collection, Iterator
from datetime import tzinfo
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, StringConstraints

from kilocam.core import ConfigError, find_timezone
from kilocam.core.schedules.weekly import ActiveTimes, WeeklySchedule
from kilocam.core.types.active_hours import ActiveHours, ClockTime
from kilocam.core.types.object_classes import PACKAGE, SEEN_LABELS, SOUND, TEXT, VEHICLE
from kilocam.core.types.plates import (
    MAX_KEY_LENGTH,
    MIN_KEY_LENGTH,
    PLATE_LABELS,
    KnownPlates,
    plate_key,
)
from kilocam.events import TEXT_AND_AUDIO_CLASSES, AttributeFilter, Event, stored_labels
from kilocam.events.kinds.event_attributes import (
    DELIVERED,
    FACE_KNOWN,
    FACE_NOT_SEEN,
    FACE_STRANGER,
    STATE,
    TAKEN,
)
from kilocam.events.kinds.sounds import SOUNDS, expand_sounds
from kilocam.events.search.vocabulary import COLOURS
from kilocam.events.visual_search.picture_checks.questions import MAX_DESCRIPTION_LENGTH
from kilocam.fleet import DisplayName, InvalidField, OptionalName, Tags
from kilocam.fleet.names.known_names import KnownNames, name_key

CONDITION_VERSION = 1
"""The format version of stored conditions. Raise it if a field changes its meaning, but not for a
new field."""
ANY_PLATE = "*"
ANY_NAME = "*"
"""Stands in `names` of a condition that is sent to a region, which knows no names. It matches each
enrolled person, and each plate that is read."""
MAX_NAMES = 50
PARCEL_STATES = (DELIVERED, TAKEN)
ALL_HOURS = ActiveHours()
_FACES = (FACE_KNOWN, FACE_STRANGER, FACE_NOT_SEEN)
_OBJECT_FIELDS = ("colours", "description", "plate", "plates", "faces", "names")
_IMPOSSIBLE_FIELDS = {
    SOUND: (*_OBJECT_FIELDS, "zones", "rules", "state_box", "states"),
    STATE: (*_OBJECT_FIELDS, "zones", "rules", "phrases"),
    PACKAGE: (*_OBJECT_FIELDS, "phrases", "min_seconds"),
    "person": ("plate", "plates", "phrases"),
    VEHICLE: ("phrases",),
}
"""For each class that a condition can imply, the fields that its events can never match."""
_NO_CONTROLS = r"^[^\x00-\x1f]*$"
_Text = Annotated[
    str,
    StringConstraints(strip_whitespace=True, min_length=1, max_length=500, pattern=_NO_CONTROLS),
]
_Names = Annotated[tuple[DisplayName, ...], Field(max_length=MAX_NAMES)]


class Absence(BaseModel):
    """A time in which no event fits. Give either `by` or `for_s`."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    by: Annotated[ClockTime | None, Field(description="A deadline on each day of `hours`.")] = None
    since: Annotated[ClockTime, Field(description="For `by`: earlier events do not count.")] = (
        "00:00"
    )
    for_s: Annotated[
        int | None, Field(ge=60, le=7 * 86_400, description="A pause within `hours`.")
    ] = None


class Condition(BaseModel):
    """What an alert waits for. An event must fit every field; empty fields do not restrict."""

    # The default of a new field must be empty: earlier releases refuse other unknown values.
    model_config = ConfigDict(frozen=True, extra="forbid")

    cameras: Annotated[tuple[DisplayName, ...], Field(max_length=1000)] = ()
    groups: Annotated[Tags, Field(description="Their cameras count beside `cameras`.")] = ()
    zones: Annotated[Tags, Field(description="The object was in one of them.")] = ()
    classes: Annotated[
        Tags,
        Field(
            description="One of them. Default: all objects but `unknown`. For `health`: faults "
            "that are events, such as `frozen`, in addition to `faults`."
        ),
    ] = ()
    any_event: Annotated[
        bool,
        Field(
            description="Without `classes`: also speech, signs, sounds, signals of cameras and "
            "events from outside. `words` and `phrases` always find these."
        ),
    ] = False
    excluded_classes: Annotated[Tags, Field(description="None of them.")] = ()
    with_classes: Annotated[
        Tags, Field(description="Each of them is in view of the camera at the same time.")
    ] = ()
    min_count: Annotated[
        int, Field(ge=0, le=100, description="So many of `classes` are in view at once.")
    ] = 0
    colours: Annotated[
        Tags, Field(description="One of them. For several at once, name them in `words`.")
    ] = ()
    words: Annotated[
        tuple[_Text, ...],
        Field(
            max_length=32,
            description="Each of them is in the event's text, caption or colours. The entry "
            "'help or fire' needs one of the two.",
        ),
    ] = ()
    phrases: Annotated[
        tuple[_Text, ...],
        Field(max_length=8, description="Each of them is written or said, word for word."),
    ] = ()
    plate: Annotated[
        OptionalName,
        Field(
            description="This number plate, or one that differs in one character; `*`: any that "
            "is read. With `words`, `phrases` or the class `text`, an event needs either the "
            "plate, or these and `classes`."
        ),
    ] = ""
    plates: Annotated[
        Literal["", "listed", "unlisted"],
        Field(
            description="Only vehicles whose number plate was read, and is on a list or not. A "
            "plate that differs in one character counts as listed."
        ),
    ] = ""
    plate_lists: Annotated[
        Tags, Field(description="For `plates`: ids of lists. Default: all.")
    ] = ()
    sounds: Annotated[
        Tags, Field(description="One of these sounds, as in `sound` of an event.")
    ] = ()
    state_box: Annotated[
        OptionalName, Field(description="The name of a box with states, such as `gate`.")
    ] = ""
    states: Annotated[
        _Names,
        Field(
            description="A box changes to one of them; with `min_seconds`, it has it so long. For "
            "parcels: `delivered`, `taken`."
        ),
    ] = ()
    faces: Annotated[
        Tags, Field(description="A person's face is one of them: `known`, `stranger`, `not_seen`.")
    ] = ()
    names: Annotated[
        _Names, Field(description="The face of a known person, or a listed plate, has one of them.")
    ] = ()
    hours: ActiveHours = ALL_HOURS
    schedule: Annotated[
        WeeklySchedule | None,
        Field(description="In place of `hours`: several ranges, or sunset and sunrise."),
    ] = None
    timezone: Annotated[
        OptionalName, Field(description="Of `hours`. Default: the present one of the tenant.")
    ] = ""
    min_seconds: Annotated[
        int, Field(ge=0, le=86_400, description="The object stays so long; with `zones`, in one.")
    ] = 0
    description: Annotated[
        str,
        StringConstraints(
            strip_whitespace=True, max_length=MAX_DESCRIPTION_LENGTH, pattern=_NO_CONTROLS
        ),
        Field(description="What a vision model must see in the picture, in English."),
    ] = ""
    rules: Annotated[
        Tags, Field(description="Names of drawn rules, such as a line: only their hits count.")
    ] = ()
    direction: Annotated[
        Literal["", "left_to_right", "right_to_left"], Field(description="For lines in `rules`.")
    ] = ""
    important: Annotated[
        bool,
        Field(description="Only what Review ranks as important. Without `classes`: also sounds."),
    ] = False
    absence: Annotated[
        Absence | None, Field(description="It fires when no event fits the other fields.")
    ] = None
    problems: Annotated[
        Tags, Field(description="For `health`: kinds of the findings of `GET /v1/health`.")
    ] = ()

    @property
    def is_plate_or_text(self) -> bool:
        """Whether the plate may be read on a vehicle, or else appear as text, such as on a sign."""
        return bool(self.plate and (self.words or self.phrases or TEXT in self.classes))

    @property
    def asks_who(self) -> bool:
        """Whether the condition names faces or people, so that a match reveals who was there."""
        return bool(self.faces or self.names)

    @property
    def implied_classes(self) -> tuple[str, ...]:
        """The classes that its sounds, states, faces or names imply; empty without these."""
        if self.sounds:
            return (SOUND,)
        if self.state_box or (self.states and self.classes == (STATE,)):
            return (STATE,)
        if self.states:
            return tuple(
                sorted({PACKAGE if e.lower() in PARCEL_STATES else STATE for e in self.states})
            )
        if self.faces:
            return ("person",)
        return ("person", VEHICLE) if self.names else ()

    @property
    def wanted_classes(self) -> tuple[str, ...]:
        """The classes that an event needs one of: `classes`, or else `implied_classes`."""
        return self.classes or self.implied_classes

    def attribute_filter(self) -> AttributeFilter:
        """The filter for the condition's sounds, states and faces."""
        return AttributeFilter(
            sounds=expand_sounds(each.lower() for each in self.sounds),
            states=self.states,
            state_boxes=(self.state_box,) if self.state_box else (),
            faces=self.faces,
        )

    @property
    def times(self) -> ActiveTimes:
        """When the condition is active: its `schedule`, or else its `hours`."""
        return self.schedule or self.hours

    def zone_or(self, tenant_zone: tzinfo) -> tzinfo:
        """The time zone of the condition's hours: its own, or else the tenant's."""
        return find_timezone(self.timezone) if self.timezone else tenant_zone

    def is_in_hours(self, at_us: int, tenant_zone: tzinfo) -> bool:
        """Whether the condition's hours or schedule include a moment."""
        return self.times.include(at_us, self.zone_or(tenant_zone))

    def covers(self, camera: str, groups: Collection[str]) -> bool:
        """Whether `cameras` and `groups` allow a camera that is in these groups."""
        is_named = camera in self.cameras or any(each in self.groups for each in groups)
        return is_named or not (self.cameras or self.groups)

    def accepts_plate(self, event: Event) -> bool:
        """Whether an event's plate is listed or not, as `plates` wants; needs `known_plates`."""
        if not self.plates:
            return True
        lists = {each.list_id for each in event.known_plates}
        is_listed = bool(lists.intersection(self.plate_lists or lists))
        return bool(event.plate) and is_listed == (self.plates == "listed")

    def accepts_name(self, event: Event) -> bool:
        """Whether a matched event, as a reader may see it, still has a face and one of `names`.

        The kind of face is not compared again: one that was not seen may be a stranger's by now.
        """
        if self.faces and not event.face:
            return False
        if ANY_NAME in self.names:
            return bool(event.person_id or event.plate)
        plates = KnownNames(plates=KnownPlates(event.known_plates))
        return not self.names or any(
            is_same_name(e, event.name) or plates.find(e) for e in self.names
        )

    def accepts_direction(self, kind: str, direction: str | None) -> bool:
        """Whether the hit of a drawn rule has the wanted `direction`; only lines have one."""
        return kind != "line" or self.direction in ("", direction)

    def plain_condition(self) -> Condition:
        """A copy with only the fields of `Condition`, without those of a notification rule."""
        return Condition.model_construct(**{e: getattr(self, e) for e in Condition.model_fields})

    def filled_fields(self) -> list[str]:
        """The names of the fields that differ from their defaults, and so restrict the events."""
        fields = Condition.model_fields.items()
        return [name for name, field in fields if getattr(self, name) != field.default]


def is_same_name(one: str, other: str) -> bool:
    """Whether two names are equal, ignoring case and accents."""
    return (name_key(one) or one) == (name_key(other) or other)


def check_condition(condition: Condition) -> None:
    """Refuse a new condition for events that contradicts itself; stored ones are not checked.

    Raises:
        InvalidField: with the field to change.
    """
    for find in (_attribute_mistakes, _object_mistakes, _plate_mistakes, _time_mistakes):
        for field, remedy in find(condition):
            raise InvalidField(field, remedy)


def _attribute_mistakes(given: Condition) -> Iterator[tuple[str, str]]:
    if not (implied := given.implied_classes):
        return
    for field, known in (("sounds", SOUNDS), ("faces", _FACES)):
        for value in sorted({each.lower() for each in getattr(given, field)} - {*known}):
            yield field, f"{value!r} is not known: choose from {', '.join(known)}"
    classes = " or ".join(implied)
    for field in given.filled_fields():
        if all(field in _IMPOSSIBLE_FIELDS[each] for each in implied):
            yield field, f"events of the class {classes} never have it: make it a second alert"
    for name in given.classes:
        if {*stored_labels([name])}.isdisjoint(stored_labels(implied)):
            yield "classes", f"this alert is for the class {classes}: leave {name!r} out"
    if ANY_NAME in given.names:
        yield "names", "for all known people, choose the face `known`"
    if given.names and any(each.lower() != FACE_KNOWN for each in given.faces):
        yield "faces", "only known people have names: make a second alert for the others"
    if given.names and given.min_count > 1:
        yield "min_count", "names are not counted: leave out either this or the names"


def _object_mistakes(given: Condition) -> Iterator[tuple[str, str]]:
    labels = {*stored_labels(given.wanted_classes)}
    if labels and labels <= {*stored_labels(given.excluded_classes)}:
        yield "excluded_classes", "it excludes all chosen classes: leave one out"
    if given.any_event and given.classes:
        yield "any_event", "it stands for all classes: leave out either this or the classes"
    for colour in sorted({*given.colours} - COLOURS):
        yield "colours", f"{colour!r} is not known: choose from {', '.join(sorted(COLOURS))}"
    for field in ("colours", "description"):
        if getattr(given, field) and labels and labels.isdisjoint(SEEN_LABELS):
            yield field, "it is only checked for people, vehicles, animals and bags: choose one"
    if not all(any(map(str.isalnum, each)) for each in given.phrases):
        yield "phrases", "a phrase needs a letter or a digit"
    is_object = labels and labels <= {*SEEN_LABELS}
    if given.phrases and not given.plate and (is_object or given.colours):
        texts = ", ".join(sorted(TEXT_AND_AUDIO_CLASSES))
        yield "phrases", f"objects have no text: leave them out, or choose one of {texts}"
    if given.direction and not given.rules:
        yield "direction", "only a line has a direction: name it in `rules`"
    if given.problems:
        yield "problems", "only a notification rule with the trigger `health` can name problems"


def _plate_mistakes(given: Condition) -> Iterator[tuple[str, str]]:
    if given.plate_lists and not given.plates:
        yield "plates", "say whether plates on these lists are wanted, or others"
    is_valid = MIN_KEY_LENGTH <= len(plate_key(given.plate)) <= MAX_KEY_LENGTH
    if given.plate not in ("", ANY_PLATE) and not is_valid:
        yield "plate", f"write {MIN_KEY_LENGTH} to {MAX_KEY_LENGTH} letters and digits, or *"
    needs_plate = given.plates or (given.plate and not given.is_plate_or_text)
    if needs_plate and given.classes and PLATE_LABELS.isdisjoint(stored_labels(given.classes)):
        yield "classes", "only vehicles have plates: choose them"


def _time_mistakes(given: Condition) -> Iterator[tuple[str, str]]:
    try:
        find_timezone(given.timezone)
    except ConfigError as error:
        yield "timezone", str(error)
    if given.schedule and given.hours != ALL_HOURS:
        yield "schedule", "it replaces `hours`: make these one of its ranges"
    if (absence := given.absence) is None:
        return
    if given.important:
        yield "important", "an absence has no importance: leave one of the two out"
    if (absence.by is None) == (absence.for_s is None):
        yield "absence", "give either a time of day in `by`, or a duration in `for_s`"
