"""A home whose cameras hear, and know a gate, parcels and the family."""

from dataclasses import replace

from tests.unit.ask.test_answer_kinds import House, at
from tests.unit.ask.test_service import NOW

from kilocam.alerts.abilities import CameraAbility
from kilocam.ask.countable_events import countable_events
from kilocam.ask.reads.types import RecognitionSetup
from kilocam.events.kinds.state_boxes import BoxState, PresentState, StateBox
from kilocam.fleet.names.known_names import KnownNames, KnownPeople

DOOR, DRIVE = "front-door", "driveway"
FAMILY = {"a": "Anna Berg", "e": "Emma", "m": "Mum", "w": "Will", "j": "Jürgen", "l": "Lucía"}


def box(name, *states, camera=DRIVE, examples=5):
    """It is in its first state now."""
    return StateBox(
        id=name,
        camera=camera,
        name=name,
        box=(0, 0, 1, 1),
        states=tuple(BoxState(name=each) for each in states),
        example_counts=(examples,) * len(states),
        reported=PresentState(state=states[0], seen_us=NOW),
    )


def able(label, *cameras, **fields):
    return [CameraAbility(camera=each, label=label, **fields) for each in cameras]


def gate(state, first, last, *, is_change=True):
    event = at(f"{state}{first}", first, "state", DRIVE, int((last - first) * 3600))
    return replace(
        event,
        id=event.id[:-1] + str(int(is_change)),
        state_box="Gate",
        state=state,
        colours=(),
        end_us=min(event.end_us, NOW - 20 * 10**6),
        still=True,
    )


def sound(name, hour):
    return replace(at(name, hour, "sound", DOOR, 2), sound=name, text=name, colours=())


def parcel(state, hour, by=None):
    event = at(f"{state}{hour}", hour, "package", DOOR, 2)
    return replace(event, state=state, person_event=by.id if by else "", colours=())


def visitor(who, hour):
    """`who` is a key of `FAMILY`, or else the face."""
    event = at(f"{who}{hour}", hour, camera=DOOR)
    if who in FAMILY:
        return replace(event, face="known", person_id=who, name=FAMILY[who])
    return replace(event, face=who)


SETUP = RecognitionSetup(
    boxes=(
        box("Gate", "open", "shut"),
        box("Garagentor", "zu", "auf"),
        box("bay 2", "free", "occupied"),
        box("Hühnerklappe", "offen", "geschlossen"),
        box("pool cover", "rolled up", "on"),
        box("bins", "out", "in"),
        box("porch light", "on", "off", camera=DOOR),
    ),
    abilities=[*able("package", DOOR), *able("sound", DOOR, DRIVE)],
    names=KnownNames(KnownPeople(names=FAMILY, cameras=frozenset({DOOR}))),
)


class Home(House):
    def __init__(self, *events, **setup):
        super().__init__(*events)
        self.names, self.setup = [DOOR, DRIVE], replace(SETUP, **setup)

    async def events(self, wanted, *, newest_only=False):
        found, _ = await super().events(wanted)
        found = [e for e in found if wanted.attributes.accepts(e)]
        return countable_events(found, wanted.text, wanted.labels), True


THIEF = visitor("stranger", 11)
DAYS = (
    gate("shut", -24, -16, is_change=False), gate("open", -16, -15), gate("shut", -15, -6),
    gate("open", -4, -3.5), gate("shut", -3.5, 8), gate("open", 8, 8.25), gate("shut", 8.25, 13),
    gate("open", 13, 24), sound("breaking glass", 14.2), sound("fire alarm", 3),
    sound("barking", -2), sound("doorbell", 9), visitor("not_seen", 9), parcel("delivered", 9.01),
    THIEF, parcel("taken", 11, THIEF), visitor("a", 12), visitor("a", -5), visitor("e", -8),
)  # fmt: skip
"""Yesterday, and today until 14:13."""
