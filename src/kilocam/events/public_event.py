"""An event as the API, the outputs and the event stream show it, and as a site sends it."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Annotated, Any, Literal
from urllib.parse import quote
from uuid import UUID

from pydantic import Field

from kilocam.core import format_time
from kilocam.core.languages import add_colours, translate, translate_noun, translate_term
from kilocam.core.types.api_model import ApiModel, Ids, Micro
from kilocam.core.types.plates import PLATE_PATTERN, plate_key
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.kinds.event_attributes import (
    BOX_PATTERN,
    DELIVERED,
    MAX_EVENT_TAGS,
    TAKEN,
    attributes_of,
)
from kilocam.events.types import Event

CLIP_MARGIN_US = 2_000_000
"""A clip starts and ends with this margin around the event."""
MAX_CLIP_US = 60_000_000
"""Longest clip of an event. For a longer one, such as a parked car, the clip shows the time around
the best picture."""
_LAST_FOOTAGE_US = 15_000_000
Box = Annotated[
    list[float],
    Field(
        description="[x, y, width, height] as fractions of the picture. Speech has the whole "
        "picture."
    ),
]
Description = Annotated[
    str,
    Field(
        description="Title and description of its incident, by the model `described_by`. It can "
        "be wrong, or repeat text that somebody held into the picture. Only one event of "
        "an incident has it."
    ),
]
DescribedBy = Annotated[str, Field(description="Model that has looked for `description`.")]
Tags = Annotated[
    list[str], Field(description="Words that enrichment plug-ins have given the object.")
]
_Attribute = Annotated[str, Field(max_length=200)]
Share = Annotated[float, Field(ge=-1, le=2)]

SITE_SCORE_DIGITS = 3


class KnownPlateOut(ApiModel):
    """An entry of a list of plates."""

    plate: str
    name: str
    list_id: str
    list_name: str
    near: Annotated[bool, Field(description="The plate that was read differs in one character.")]


class PlateOut(ApiModel):
    """The plate of an event."""

    plate: Annotated[
        str,
        Field(
            description="Number plate of a vehicle. Empty: none was read, or you may not see it."
        ),
    ] = ""
    known_plates: Annotated[
        Sequence[KnownPlateOut], Field(description="The entries of your lists for this plate.")
    ] = ()
    plate_match: Annotated[
        Literal["", "exact", "near"],
        Field(
            description="If it was found by its plate. `near`: one character is wrong, missing or "
            "extra."
        ),
    ] = ""


class AttributesOut(PlateOut):
    """What models have recognised. A field is empty where it does not apply."""

    sound: Annotated[str, Field(description="For the class `sound`: its name.")] = ""
    state_box: Annotated[str, Field(description="For the class `state`: the box's name.")] = ""
    state: Annotated[
        str,
        Field(description="The box's state from start to end. For parcels `delivered` or `taken`."),
    ] = ""
    person_event: Annotated[
        str, Field(description="For a parcel: id of the event of the person who was there.")
    ] = ""
    face: Annotated[
        str,
        Field(
            description="`known`, `stranger` or `not_seen`. Empty: not checked, or you may not see "
            "names."
        ),
    ] = ""
    person_id: Annotated[str, Field(description="The known person with this face.")] = ""
    name: Annotated[str, Field(description="That person's name. It is no proof of identity.")] = ""
    found_by: Annotated[
        str, Field(description="The model that last found it. A detector is `name@version`.")
    ] = ""


class EventOut(AttributesOut):
    """One object while it could be followed, a text while it could be read, or something said.

    Their classes are `text` and `speech` then. Links need the caller's sign-in.
    """

    id: str
    camera: str
    label: Annotated[str, Field(alias="class")]
    colours: Annotated[
        list[str],
        Field(
            description="Colours, the largest area first. Those of a person are the colours of the "
            "clothes."
        ),
    ]
    tags: Tags = Field(default=[])
    title: str
    score: float
    start: str
    end: str
    box: Box
    zones: list[str]
    text: Annotated[
        list[str],
        Field(
            description="Text in the picture, or the transcript. Speech in another language than "
            "`site.language` has none."
        ),
    ]
    description: Description
    described_by: DescribedBy
    still: bool
    source: Annotated[
        str,
        Field(
            description="`analysis`: found by Kilocam. `camera`: the camera's own detection. "
            "`health`: a fault of the camera; `still` is true while it lasts. `external`: "
            "from another system."
        ),
    ] = "analysis"
    best: Annotated[str, Field(description="Time of the best picture. `box` belongs to it.")]
    snapshot_url: str
    clip_url: str


class SiteEventIn(ApiModel):
    """An event in its present version; without sights it is withdrawn."""

    id: UUID
    camera: Ids
    label: Annotated[str, Field(alias="class", max_length=80)]
    still: bool = False
    sights: Annotated[
        tuple[tuple[Micro, float, tuple[Share, Share, Share, Share]], ...],
        Field(max_length=100, description="Time, score, [x, y, width, height]."),
    ] = ()
    colours: Annotated[tuple[str, ...], Field(max_length=10)] = ()
    plate: Annotated[str, Field(pattern=PLATE_PATTERN)] = ""
    text: Annotated[str, Field(max_length=10_000)] = ""
    description: Annotated[str, Field(max_length=10_000)] = ""
    described_by: Annotated[str, Field(max_length=200)] = ""
    tags: Annotated[
        tuple[Annotated[str, Field(max_length=40)], ...], Field(max_length=MAX_EVENT_TAGS)
    ] = ()
    sound: _Attribute = ""
    state_box: _Attribute = ""
    state: _Attribute = ""
    person_event: _Attribute = ""
    face: _Attribute = ""
    person_id: _Attribute = ""
    read_boxes: Annotated[
        tuple[Annotated[str, Field(pattern=BOX_PATTERN)], ...],
        Field(max_length=200, description="Where plate, face and tags were read, for masks."),
    ] = ()
    found_by: _Attribute = ""


def site_event_body(shown: Mapping[str, Any], positions: Sequence[TimedBox]) -> dict[str, Any]:
    """The JSON of `SiteEventIn` from that of `EventOut`.

    Empty fields are left out: they cost bandwidth.
    """
    names = (field.alias or name for name, field in SiteEventIn.model_fields.items())
    return {
        **{name: shown[name] for name in names if shown.get(name)},
        "text": "".join(shown["text"]),
        "sights": [
            (p.at_us, round(p.score, SITE_SCORE_DIGITS), [round(v, 4) for v in p.box])
            for p in positions
        ],
    }


def event_out(event: Event) -> EventOut:
    """An event in the form of the API."""
    return EventOut(
        id=event.id,
        camera=event.camera,
        label=event.label,
        title=event_title(event),
        score=round(event.score, 4),
        start=format_time(event.start_us),
        end=format_time(event.end_us),
        box=box_out(event.box),
        zones=list(event.zones),
        text=[event.text] if event.text else [],
        description=event.description,
        described_by=event.described_by,
        still=event.still,
        source=event.source,
        best=format_time(event.best_us),
        snapshot_url=snapshot_url(event),
        clip_url=clip_url(event),
        known_plates=known_plates_out(event),
        plate_match=event.plate_match,
        name=event.name,
        **attributes_of(event),
    )


def known_plates_out(event: Event) -> list[KnownPlateOut]:
    """The entries for an event's plate in the form of the API."""
    return [
        KnownPlateOut(**asdict(each), near=each.key != plate_key(event.plate))
        for each in event.known_plates
    ]


def describe_plate(event: Event) -> str:
    """An event's plate with its names, such as `AB 123 (Anna)`; empty without a plate.

    Titles leave it out, because cases store and share them.
    """
    names = ", ".join(dict.fromkeys(each.name or each.list_name for each in event.known_plates))
    is_near = any(each.key != plate_key(event.plate) for each in event.known_plates)
    return f"{event.plate} ({names}{'?' if is_near else ''})" if names else event.plate


def event_title(event: Event, camera_name: str | None = None) -> str:
    """An event's title, such as `red car at gate` or `speech "stop" at gate`."""
    noun = translate_noun(event.label, event.label.replace("_", " "))
    if event.is_fault:
        what = f"{translate_term('fault', event.label)} ({event.text})"
    elif event.is_foreign_speech:
        what = translate("speech in another language")
    elif event.state_box:
        what = f"{event.state_box} {event.state}"
    elif event.state in (DELIVERED, TAKEN):
        what = translate("parcel delivered" if event.state == DELIVERED else "parcel taken")
    elif event.sound:
        what = f'{noun} "{translate_term("sound", event.sound, event.sound)}"'
    elif event.text:
        what = f'{noun} "{event.text}"'
    elif event.is_unknown_thing:
        what = translate("something moved")
    else:
        what = add_colours(noun, event.colours, worn=event.label == "person")
    return translate("{what} at {camera}", what=what, camera=camera_name or event.camera)


def snapshot_url(event: Event) -> str:
    """URL of the best picture."""
    return f"/v1/cameras/{quote(event.camera)}/snapshot.jpg?at={format_time(event.best_us)}"


def clip_url(event: Event) -> str:
    """URL of a clip of the event, with a margin."""
    from_us, to_us = event.start_us - CLIP_MARGIN_US, event.end_us + CLIP_MARGIN_US
    if event.is_fault and event.label == "offline":  # it begins with the last footage
        from_us, to_us = event.start_us - _LAST_FOOTAGE_US, event.start_us + CLIP_MARGIN_US
    if to_us - from_us > MAX_CLIP_US:
        best_us = min(event.best_us, event.end_us)  # that of a move can lie in the stay after it
        from_us = max(from_us, best_us - MAX_CLIP_US // 2)
        to_us = min(to_us, from_us + MAX_CLIP_US)
    span = f"from={format_time(from_us)}&to={format_time(to_us)}"
    return f"/v1/cameras/{quote(event.camera)}/clip.mp4?{span}"


def box_out(box: tuple[float, float, float, float]) -> list[float]:
    """A box in the form of the API."""
    return [round(part, 5) for part in box]
