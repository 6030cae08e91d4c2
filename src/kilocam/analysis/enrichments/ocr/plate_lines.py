"""Tells a plate from the other texts on a vehicle: makes, models, dealers, telephone numbers.

The rules hold for most countries, so none has a grammar of its own. A plate belongs to the event of
its vehicle, so it does not become an event of text too.
"""

import re
from collections.abc import Sequence

from kilocam.analysis.enrichments.ocr.types import TextLine
from kilocam.core.types.geometry import Box, expand_box, intersection
from kilocam.core.types.plates import (
    MIN_READ_LENGTH,
    PLATE_LABELS,
    looks_like_plate,
    normalise_plate,
)
from kilocam.events.kinds.analysis_results import Contribution

_SMALL_LETTER = re.compile("[abdefghmnqrt]")
"""Plates have capitals. OCR confuses the case of the other letters."""
_LETTERING = re.compile(
    r"www[.a-z]|[@/&%+!?]|\.(?:com|net|org)\b|(?<!\d)\d\.\d ?[a-z]+$|^24 ?(?:h|std)\D*$"
    r"|\b(?:tel|fax)[.:]|\bcall\b",
    re.IGNORECASE,
)
"""Each must be rare on plates: those of a Turkish province begin with 24 H."""
_WORD = re.compile(r"[A-Z]{6}|\b[A-Z]{5}\b|\b(?:TAXI|UNIT|CREW|TEAM|LINE)(?![A-Z])")
"""A German plate that is read without its gaps begins with five letters."""
_MODEL = re.compile(
    r"4 ?MATIC|(?:\b|(?<=\d{3}))4 ?(?:X4|WD)$|^4(?:X4|WD) [A-Z]"
    r"|^(?!\d{4}|[A-Z]{2}\d\d ).*(?:\b|\d)(?:TDI|TSI|TFSI|CDI|HDI|DCI|CRDI|TDCI)$"
)
_TELEPHONE = re.compile(
    r"\d{3,4} \d{4}|\d{3} \d{3} \d{3,4}|\d\d(?: \d\d){3}|0[\d ]{8,}|(?:\d ?){9,}"
)
_FLEET_NUMBER = re.compile(r"^[\d ]+$|[A-Z]{4}|^(?:BUS|CAB|CAR|VAN|LKW|DOT|TEL|N[OR])(?![A-Z])")
_PARKED_US, _MOVING_US = 90_000_000, 6_000_000
"""A vehicle is expected this long where it was last seen; a parked one is reported every 30 s."""


def plausible_plate(text: str) -> str:
    """The text as a plate; empty if it is something else."""
    plate = normalise_plate(text)
    is_lettering = len(_SMALL_LETTER.findall(text)) > 1 or _LETTERING.search(text)
    if is_lettering or _WORD.search(plate) or _MODEL.search(plate) or _TELEPHONE.fullmatch(plate):
        return ""
    return plate if looks_like_plate(plate) else ""


def could_be_fleet_number(plate: str) -> bool:
    """Whether a plausible plate is also usual as lettering: only digits, or a word and a number."""
    return bool(_FLEET_NUMBER.search(plate))


class VehiclePlaces:
    """Where the vehicles of one camera are."""

    def __init__(self) -> None:
        self._vehicles: dict[str, Contribution] = {}

    def update(self, objects: Sequence[Contribution], at_us: int) -> tuple[Box, ...]:
        """Add the objects of the window at a time; returns the boxes of all vehicles."""
        if not objects and not self._vehicles:
            return ()
        self._vehicles |= {each.event_id: each for each in objects if each.label in PLATE_LABELS}
        self._vehicles = {
            id_: each
            for id_, each in self._vehicles.items()
            if at_us - each.last_us < (_PARKED_US if each.still else _MOVING_US)
        }
        return tuple(each.box for vehicle in self._vehicles.values() for each in vehicle.boxes)


def remove_plates(lines: Sequence[TextLine], vehicles: Sequence[Box]) -> list[TextLine]:
    """The lines that are neither the plate of a vehicle nor a piece of one."""

    def is_plate(line: TextLine) -> bool:
        is_piece = len(line.text) < MIN_READ_LENGTH and any(map(str.isdigit, line.text))
        is_on_vehicle = any(intersection(expand_box(box), line.box) > 0 for box in vehicles)
        return is_on_vehicle and (is_piece or bool(plausible_plate(line.text)))

    return [line for line in lines if not is_plate(line)]
