"""Makes a description of what a small model has said about several pictures. Does no I/O.

None of its words are passed on. Each table has the things that may be said, with the words that
name them. A thing is kept only if several pictures show it. So no description has an age, a sex, an
origin or an intent.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from kilocam.core.languages import capitalise
from kilocam.core.types.object_classes import ANIMAL, kind_of_label

DOING = "What is the {thing} doing?"
OVERVIEW = "Describe the picture in one sentence."
WEARING = "What is the person wearing?"
BESIDE = "What is next to the person?"
SPECIES = "What animal is this?"
PLACE_QUESTIONS = "What kind of place is this?", "Where is the {thing}?"
"""No question names a thing: asked what somebody carries, the model nearly always finds a bag."""

_ACTIONS = {
    "rides a bicycle": r"riding (?:\w+ ){1,3}(?:bicycle|bike)",
    "rides a motorcycle": r"riding (?:\w+ ){1,3}(?:motorcycle|motorbike|moped)",
    "rides a scooter": r"riding (?:\w+ ){1,3}scooter",
    "drives": "driving",
    "runs": "running|jogging",
    "walks": "walking|crossing",
    "climbs": "climbing",
    "bends down": "bending|crouching|squatting|kneeling",
    "lies": "lying|laying",
    "sits": "sitting|seated",
    "eats": "eating|grazing",
    "stands": "standing",
}
_NEED_MOTION = ("rides", "drives", "runs", "walks")
_HOLDING = r"(?:carrying|holding|pushing|pulling|with) (?:\w+ ){1,3}"
_LOADS = {
    "a box": f"{_HOLDING}(?:box|package|parcel)",
    "an umbrella": f"{_HOLDING}umbrella",
    "a suitcase": f"{_HOLDING}(?:suitcase|luggage)",
    "a ladder": f"{_HOLDING}ladder",
    "a stroller": f"{_HOLDING}(?:stroller|pram)",
    "a cart": f"{_HOLDING}(?:cart|trolley|wheelbarrow)",
    "a dog": r"(?:walking|with) (?:\w+ ){1,2}dog",
    "a bag": f"{_HOLDING}(?:bag|backpack|handbag|purse)",
}
_CARRIED = ("with a box", "with a bag", "with a ladder")
_CLOTHES = {
    "helmet": "helmet|hard hat",
    "safety vest": "(?:safety|reflective|visibility) vest",
    "hoodie": "hoodie|hooded",
    "jacket": "jacket|coat",
}
_NEIGHBOURS = {
    "near a car": "car|truck|van|suv",
    "at a door": "door",
    "at a table": "table|desk|counter",
}
_PLACES = {
    "in a parking lot": "parking (?:lot|area|garage)",
    "on a driveway": "driveway",
    "on a porch": "porch",
    "on stairs": "stairs|staircase",
    "in a hallway": "hallway|corridor",
    "in a shop or mall": "store|shop|mall|supermarket",
    "in an office": "office",
    "in a warehouse": "warehouse",
    "on a highway": "highway|freeway|motorway",
    "on a walkway": "sidewalk|path|pathway|walkway|pavement",
    "on a road": "road|street",
}
_SPECIES = (
    "deer", "fox", "cat", "dog", "bear", "horse", "cow", "sheep", "rabbit", "raccoon", "squirrel",
    "bird", "boar",
)  # fmt: skip
_MIN_SPECIES = 3
"""Pictures, of which all must agree: at night, a deer is soon a dog."""
_ASIDE = re.compile(
    r"\b(?:possibly|perhaps|likely|might|may|or|not?|while|another|behind|suggest\w*)\b.*"
    r"|(?:,|\b(?:with|and)\b)(?:(?!,|\bwith\b).)*in the background.*"
)
"""From here on, an answer guesses, denies, or tells of something else."""
_OTHERS = re.compile(r"\b(?:while|another|men|women|people)\b|(?:man|person) in the background")
"""A load in such an overview may be that of somebody else."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Detected:
    """What the detector and the tracker know of the object."""

    label: str
    colours: Sequence[str] = ()
    has_moved: bool = False
    is_beside_vehicle: bool = False
    is_large: bool = True
    """Its pictures are large enough to show clothes and loads."""


Answers = Mapping[str, str]
"""What the model has said of one picture, by question."""


def list_questions(detected: Detected) -> tuple[str, ...]:
    """Those for each crop of an object."""
    if detected.label == "person":
        return (DOING, OVERVIEW, BESIDE, *[WEARING] * detected.is_large)
    return (DOING, SPECIES) if kind_of_label(detected.label) == ANIMAL else (OVERVIEW,)


def find_unconfirmed_load(detected: Detected, crops: Sequence[Answers]) -> int | None:
    """The only crop with a load, as when a parcel is soon put down. A neighbour may confirm it."""
    for name, pattern in _LOADS.items() if detected.is_large else ():
        showing = [at for at, each in enumerate(crops) if _names(pattern, each, DOING)]
        if len(showing) == 1 and name != "a bag" and _names(pattern, crops[showing[0]], OVERVIEW):
            return showing[0]
    return None


def compose_description(detected: Detected, crops: Sequence[Answers], scene: Sequence[str]) -> str:
    """A title and a sentence; empty if nothing agrees. `scene` answers `PLACE_QUESTIONS`."""
    thing, is_person = detected.label, detected.label == "person"
    action = _agreed(_ACTIONS, crops, DOING) or _agreed(_ACTIONS, crops, OVERVIEW)
    if action.startswith(_NEED_MOTION) and not detected.has_moved:
        action = ""
    species = (e for e in _SPECIES if _count(e, crops, SPECIES) >= max(_MIN_SPECIES, len(crops)))
    if kind_of_label(thing) == ANIMAL and (name := next(species, "")):
        if thing not in (ANIMAL, name):
            return ""
        thing = name
    clothes, load, beside = _describe_person(detected, crops) if is_person else ("", "", "")
    place = "" if load and beside else _find_place(crops, scene)
    if not (action or clothes or load or beside or place or thing != detected.label):
        return ""
    ride = action.replace("rides", "on") if action.startswith("rides") else ""
    detail = load or ride or beside or clothes or place or _ACTIONS.get(action, "").split("|")[0]
    who = f"{'An' if thing[0] in 'aeiou' else 'A'} {thing}"
    if load and not action:
        action, load = load.replace("with", "carries" if load in _CARRIED else "has"), ""
    parts = who, clothes, action or "is seen", load, beside, place
    return f"{f'{capitalise(thing)} {detail}'.rstrip()}: {' '.join(filter(None, parts))}."


def _describe_person(detected: Detected, crops: Sequence[Answers]) -> tuple[str, str, str]:
    """Clothes, load, and what is beside them. A colour is named only if the detector has it too."""
    needed = {name: len(crops) for name in _NEIGHBOURS}
    if detected.is_beside_vehicle:
        needed["near a car"] = 2
    beside = (name for name, e in _NEIGHBOURS.items() if _count(e, crops, BESIDE) >= needed[name])
    clothes = load = ""
    if detected.is_large:
        if garment := _agreed(_CLOTHES, crops, WEARING):
            coloured = {f"{e} {garment}": f"{e} (?:{_CLOTHES[garment]})" for e in detected.colours}
            garment = _agreed(coloured, crops, WEARING) or garment
            clothes = f"in {'an' if garment[0] in 'aeiou' else 'a'} {garment}"
        # Asked for an overview, the model adds a load far more readily than asked for the action.
        named = (e for e, pattern in _LOADS.items() if _count(pattern, crops, DOING) >= 2)
        alone = [{} if _OTHERS.search(each.get(OVERVIEW, "")) else each for each in crops]
        if load := next(named, "") or _agreed(_LOADS, alone, OVERVIEW):
            # Without colours, as in infra-red light, each shadow looks like a bag.
            load = f"with {load}" if detected.colours or load != "a bag" else ""
    return clothes, load, next(beside, "")


def _find_place(crops: Sequence[Answers], scene: Sequence[str]) -> str:
    """The whole picture must show it, for both questions or together with most crops."""
    for name, pattern in _PLACES.items():
        count = sum(_names(pattern, {"": each}, "") for each in scene)
        if count >= 2 or (count and _agreed({name: pattern}, crops, DOING, OVERVIEW)):
            return name
        if count and name == "in a parking lot":  # from close up, its lanes are a road
            break
    return ""


def _agreed(table: Mapping[str, str], crops: Sequence[Answers], *questions: str) -> str:
    """The first thing of a table that over half of the crops show, and at least two."""
    least = max(2, len(crops) // 2 + 1)
    return next((e for e in table if _count(table[e], crops, *questions) >= least), "")


def _count(pattern: str, crops: Sequence[Answers], *questions: str) -> int:
    return sum(any(_names(pattern, crop, each) for each in questions) for crop in crops)


def _names(pattern: str, answers: Answers, question: str) -> bool:
    stated = _ASIDE.sub("", answers.get(question, "").lower())
    return bool(re.search(rf"\b(?:{pattern})(?:e?s)?\b", stated))
