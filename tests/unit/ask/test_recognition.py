"""Questions and alerts about sounds, states, parcels and faces."""

from dataclasses import replace

import pytest
from tests.unit.ask.recognising_home import DAYS, DOOR, THIEF, Home, able, box, gate, parcel, sound
from tests.unit.ask.test_answer_kinds import at, gap
from tests.unit.ask.test_service import NOW, ask

from kilocam.ask import Plan
from kilocam.events.kinds.state_boxes import COVERED, PresentState
from kilocam.fleet.names.known_names import KnownNames

OPEN = {"state_box": "Gate", "states": ["open"]}
LATE = {"hours": {"start": "22:00", "end": "06:00"}}
STRANGERS = {"classes": ["person"], "faces": ["stranger"]}
NO_EMMA = {"names": ["Emma"], "absence": {"by": "16:00"}}
ANSWERS = {
    "was that glass?": ("yes", "14:12:00"),
    "was that a smoke alarm?": ("no", "since 14:08"),
    "did the smoke alarm go off?": ("yes", "03:00:00"),
    "any sirens today": ("no", "microphone"),
    "did the big dog bark yesterday": ("cannot tell", 'left out "big"'),
    "any barking today >> and yesterday?": ("yes", "22:00:00"),
    "any barking yesterday >> and cars?": ("no", "No car"),
    "is the gate open": ("yes", "since 13:00:00"),
    "did I close the gate": ("no", '"open"'),
    "is the garage open?": ("no", '"Garagentor" is "zu"'),
    "is the pool cover rolled up": ("yes", "rolled up"),
    "is the gate locked": ("cannot tell", '"open" or "shut"'),
    "how long was the gate open yesterday?": ("", "1 h 30 min"),
    "how long was the gate closed yesterday?": ("", "For 2 h of that time its state is unknown"),
    "how often was the gate opened today": ("", "2 times: 08:00 to 08:15"),
    "how often was the gate closed yesterday": ("", "2 times"),
    "what time was the gate opened today": ("", "first time: 08:00"),
    "was the gate open in the last hour": ("yes", "14:13"),
    "was the gate opened in the last hour": ("no", "not seen"),
    "was the gate open for more than 2 hours yesterday": ("no", "not seen"),
    "was the gate open on saturday": ("cannot tell", "unknown"),
    "was the gate opened more often today than yesterday": ("", "Yesterday: For 2 h"),
    "has the parcel come?": ("yes", "09:00:36"),
    "has the parcel come? >> is it still there?": ("no", "taken (11:00:00"),
    "has the parcel come? >> is it raining?": ("cannot tell", "See for yourself"),
    "is the parcel wet?": ("cannot tell", "See for yourself"),
    "is there a parcel on the porch?": ("no", "taken"),
    "did a parcel come yesterday": ("no", "parcel area"),
    "was the parcel still there at 10am": ("yes", "09:00:36"),
    "was there a parcel at the front door at 1pm": ("no", "taken (11:00:00"),
    "was there a parcel today": ("yes", "09:00:36"),
    "is the gate open >> since when?": ("", "since 13:00:00"),
    "did someone open the door": ("cannot tell", "at front-door"),
    "tell me if it is open for 10 minutes after 10 pm": ("", "Which one: Garagentor, Gate"),
    "person knocking at the door": ("", "microphone"),
    "crying child": ("", "microphone"),
    "who took the parcel?": ("", "1 stranger"),
    "did anna take the parcel": ("", "1 stranger"),
    "when did anna come?": ("", "last time: 12:00:00"),
    "did will come yesterday": ("no", "Will was not recognised"),
    "did emma come today": ("cannot tell", "face was not seen"),
    "is anna home": ("cannot tell", "Last recognised"),
    "did Hanna come today": ("cannot tell", 'Nobody is enrolled as "Hanna"'),
    "anyone except anna today": ("", "can't connect"),
    "who was at the door today?": ("", "Anna Berg, 1 stranger and 1 person whom I can't name"),
    "any strangers today >> was that anna?": ("", "1 stranger"),
    "any strangers today?": ("yes", "11:00:00"),
    "any strangers yesterday?": ("no", "No stranger"),
    "any strangers between 8 and 10 am?": ("cannot tell", "face was not seen"),
    "how many events today": ("", "8 events"),
    "War das Glas?": ("yes", "Glasbruch"),
    "ist die hühnerklappe zu": ("no", "offen"),
    "Wie lange war das Tor gestern auf?": ("", "unbekannt"),
    "Waren heute Fremde da?": ("yes", "fremde Person"),
    "¿Ha llegado el paquete? >> ¿Sigue ahí?": ("no", "11:00:00"),
    "¿vino lucia ayer?": ("no", "Lucía"),
}
ALERTS = {
    "tell me if you hear glass or screaming": {"sounds": ["screaming", "breaking glass"]},
    "tell me when the doorbell rings": {"words": ["doorbell"]},
    "tell me when the gate opens": OPEN,
    "is the gate open >> tell me if it is open for 10 minutes after 10 pm":
        {**OPEN, **LATE, "min_seconds": 600},
    "tell me if the gate isn't closed by 10pm": {**OPEN, **LATE, "min_seconds": 1},
    "alert me if the gate is left open": {**OPEN, "min_seconds": 300},
    "tell me when someone steals my package": {"states": ["taken"]},
    "tell me about strangers only": STRANGERS,
    "Melde nur Fremde": STRANGERS,
    "Avísame solo de desconocidos": STRANGERS,
    "tell me if emma isn't home by 4": NO_EMMA,
    "Sag mir Bescheid, wenn Emma bis 16 Uhr nicht zu Hause ist": NO_EMMA,
    "Avísame si Emma no ha llegado a casa a las 4": NO_EMMA,
}  # fmt: skip


def talk(sentences, data):
    plan = None
    for each in sentences.split(" >> "):
        reply = ask(each, data, previous=plan)
        plan = reply.plan
    return reply


@pytest.mark.parametrize("sentences", ANSWERS)
def test_answer(sentences):
    verdict, words = ANSWERS[sentences]
    reply = talk(sentences, Home(*DAYS))
    assert words in reply.answer
    assert reply.verdict == verdict
    assert reply.citations or reply.pictures or verdict != "yes"
    if reply.plan:
        assert ask("", Home(*DAYS), plan=reply.plan).answer == reply.answer


@pytest.mark.parametrize("sentences", ALERTS)
def test_alert(sentences):
    condition = talk(sentences, Home()).condition
    fields = condition.model_dump(mode="json", exclude_defaults=True, exclude={"timezone"})
    assert fields == ALERTS[sentences]


@pytest.mark.parametrize(
    ("sentence", "missing", "advice"),
    [
        ("any sirens today?", {"abilities": able("sound", DOOR, missing_model="m")}, "add yamnet"),
        ("any sirens yesterday?", {"abilities": able("sound", DOOR, first_us=NOW)}, "only since"),
        ("was the gate open today?", {"boxes": ()}, "draw a box"),
        ("is the gate open?", {"boxes": [box("gate", "open", "shut", examples=0)]}, "draw a box"),
        ("has the parcel come?", {"abilities": ()}, "draw a parcel area"),
        ("any parcels yesterday?", {"abilities": able("package", DOOR, since_us=NOW)}, "since"),
        ("did Anna come?", {"names": KnownNames()}, "switched off"),
    ],
)  # fmt: skip
def test_what_is_not_set_up_is_not_denied(sentence, missing, advice):
    reply = ask(sentence, Home(**missing))
    assert reply.verdict == "cannot tell"
    assert advice in reply.answer


@pytest.mark.parametrize("what", ["the shed door opens", "Hanna comes", "the gate is locked"])
def test_alert_that_would_never_fire_is_refused(what):
    reply = ask(f"tell me when {what}", Home())
    assert reply.refused
    assert reply.condition is None


def test_camera_without_sound_denies_none():
    data = Home(abilities=able("sound", DOOR))
    assert ask("any sirens at the driveway today?", data).verdict == "cannot tell"
    reply = ask("any sirens today?", data)
    assert (reply.verdict, DOOR in reply.headline, "driveway" in reply.doubt) == ("no", True, True)


def test_doorbell_counts_once_by_its_button_or_its_sound():
    data = Home(sound("doorbell", 9), at("a", 9, "doorbell", DOOR), at("b", 10, "doorbell", DOOR))
    assert ask("how often did the doorbell ring today", data).answer.startswith("2 ")


def test_released_plan_with_words_finds_the_sound():
    plan = Plan(intent="any", words=("smoke", "alarm", "goes"))
    assert ask("", Home(*DAYS), plan=plan).verdict == "yes"


def test_untaught_box_gets_the_picture_check():
    data = Home(boxes=())
    data.shown = [THIEF]
    reply = ask("is the gate open at the driveway?", data)
    assert (reply.by, "draw a box" in reply.answer) == ("eye", True)


def test_covered_box_is_unknown():
    covered = replace(
        box("Gate", "open", "shut"), reported=PresentState(reason=COVERED, seen_us=NOW)
    )
    reply = ask("is the gate open?", Home(*DAYS, boxes=[covered]))
    assert (reply.verdict, "in front" in reply.answer) == ("cannot tell", True)


def test_state_counts_once_across_an_unknown_time():
    data = Home(gate("open", 1, 2), gate("open", 3, 4, is_change=False), gate("shut", 4, 14))
    assert "once" in ask("how often was the gate open today", data).headline
    assert "2 h" in ask("how long was the gate open today", data).headline


def test_two_boxes_with_the_word_are_asked_back():
    data = Home(boxes=[box("side gate", "open", "shut"), box("main gate", "shut", "open")])
    assert ask("is the gate open", data).answer.startswith("Which one")
    assert ask("is the main gate open", data).verdict == "no"
    assert ask("is the garden gate open", data).verdict == "cannot tell"


def test_parcel_is_still_there_only_without_a_gap():
    data = Home(parcel("delivered", 9))
    assert ask("is my parcel still there?", data).verdict == "yes"
    data.gaps = (gap(10, 11),)
    assert ask("is my parcel still there?", data).verdict == "cannot tell"


def test_person_who_took_the_parcel_is_cited_first():
    assert ask("who took the parcel?", Home(*DAYS)).citations[0].event_id == THIEF.id


def test_somebody_who_passed_no_camera_may_be_home():
    assert ask("is anna home", Home()).verdict == "cannot tell"


@pytest.mark.parametrize("text", ["man carrying a parcel", "car with an open door", "glass door"])
def test_mere_mention_stays_a_description(text):
    plan = ask(text, Home(*DAYS)).plan
    assert plan.words
    assert plan.further is None
