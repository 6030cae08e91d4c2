"""Compares the sounds, states, parcels, faces and names of a condition with what is set up."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from kilocam.alerts.abilities import CameraAbility
from kilocam.alerts.condition import PARCEL_STATES, Condition, is_same_name
from kilocam.core.languages import translatable, translate
from kilocam.core.types.object_classes import PACKAGE, SOUND
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events import stored_labels
from kilocam.events.kinds.event_attributes import STATE
from kilocam.fleet import InvalidField
from kilocam.fleet.names.known_names import KnownNames

_NOT_SET_UP = {
    SOUND: translatable(
        "The sound of this alert's cameras is not analysed. Check that they send any."
    ),
    STATE: translatable("The cameras of this alert no longer have its box or its state."),
    PACKAGE: translatable("The cameras of this alert have no parcel area. Draw one."),
    "person": translatable(
        "Faces are switched off at this alert's cameras, or its user may not see them."
    ),
}
_MAX_LISTED = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class RecognisedTargets:
    """Tells whether the sounds, states, parcels and faces of a user's condition are set up.

    Methods take the cameras that the condition watches.
    """

    abilities: Sequence[CameraAbility]
    unanswered_cameras: frozenset[str]
    """Cameras whose site has not reported their abilities, so any condition may match there."""
    names: KnownNames

    def able_cameras(self, given: Condition, cameras: Collection[str]) -> set[str]:
        """Those of `cameras` that are set up to recognise what a condition waits for."""
        if not given.implied_classes or names_plates(given, self.names):
            return set(cameras)
        if given.asks_who:
            return set(self.names.people.cameras.intersection(cameras))
        able = {each.camera for each in self._serving(given, cameras)}
        return able | self.unanswered_cameras.intersection(cameras)

    def check(self, given: Condition, before: Condition, cameras: Collection[str]) -> None:
        """Raise `InvalidField` for an unknown box, state or name, unless it was there `before`."""
        for name in given.names:
            if name not in before.names and not is_known_name(name, given, self.names):
                near = self.names.find(name)
                others = [e for e in (near.names if near else ()) if not is_same_name(e, name)]
                remedy = _choose(others, "enrol the person and switch faces on, or list the plate")
                raise InvalidField("names", f"the name {name!r} is not known: {remedy}")
        is_changed = (given.state_box, given.states) != (before.state_box, before.states)
        if is_changed and self.unanswered_cameras.isdisjoint(cameras):
            _check_box(given, [e for e in self.abilities if e.box and e.camera in cameras])

    def warning(self, given: Condition, cameras: Collection[str]) -> str:
        """Why a condition cannot match what it waits for, in the present language; else empty.

        The condition must have `implied_classes`.
        """
        if not self.able_cameras(given, cameras):
            return translate(_NOT_SET_UP[given.implied_classes[0]])
        for name in given.names:
            if not is_known_name(name, given, self.names):
                return translate('The name "{name}" is no longer known.', name=name)
        serving = self._serving(given, cameras)
        for model in filter(None, (each.missing_model for each in serving)):
            return translate(
                'This alert needs a model: run "kilocam models add {model}".', model=model
            )
        if serving and not any(each.is_taught for each in serving):
            return translate(
                'The box "{box}" is not taught yet. Sort some of its pictures.', box=serving[0].box
            )
        return ""

    def _serving(self, given: Condition, cameras: Collection[str]) -> list[CameraAbility]:
        return [each for each in self.abilities if each.camera in cameras and each.serves(given)]


def is_known_name(name: str, given: Condition, known: KnownNames) -> bool:
    """Whether a name is known for the condition's classes: a person's full name, or a plate's."""
    if (found := known.find(name)) is None:
        return False
    if found.person_ids and "person" in given.wanted_classes:
        return any(is_same_name(each, name) for each in found.names)
    return found.plates is not None and _wants_vehicles(given)


def names_plates(given: Condition, known: KnownNames) -> bool:
    """Whether one of a condition's names belongs to a listed plate, and vehicles can match."""
    return any(e and e.plates for e in map(known.find, given.names)) and _wants_vehicles(given)


def may_see_names(given: Condition, known: KnownNames) -> bool:
    """Whether a user may see a condition's names.

    Without the right to faces, only plates' names.
    """
    return bool(known.people.cameras) or all(map(known.find, given.names))


def _wants_vehicles(given: Condition) -> bool:
    return not PLATE_LABELS.isdisjoint(stored_labels(given.wanted_classes))


def _check_box(given: Condition, boxes: Sequence[CameraAbility]) -> None:
    named = [each for each in boxes if given.state_box.lower() in ("", each.box.lower())]
    if given.state_box and not named:
        remedy = _choose((each.box for each in boxes), "draw it first")
        raise InvalidField(
            "state_box", f"the cameras of this alert have no box {given.state_box!r}: {remedy}"
        )
    known = {state.lower() for each in named for state in each.states}
    known.update(() if given.state_box else PARCEL_STATES)
    for state in given.states:
        if state.lower() not in known:
            raise InvalidField("states", f"the state {state!r} is not known: {_choose(known)}")


def _choose(names: Iterable[str], otherwise: str = "") -> str:
    listed = ", ".join(sorted(set(names))[:_MAX_LISTED])
    return f"choose from {listed}" if listed else otherwise
