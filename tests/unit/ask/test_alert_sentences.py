"""Sentences and their conditions. Each is read with and without "tell me when", and confirmed."""

import asyncio
from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from tests.unit.ask.test_service import NOW, FakeData, ask

from kilocam.alerts.condition import Condition
from kilocam.ask import AskService, CameraRule, Plan, Question, alert_conditions
from kilocam.core.types.plates import KnownPlate, KnownPlates
from kilocam.events.errors import InvalidEventRequest
from kilocam.fleet.rules import CameraZone

RULES = [
    CameraZone("shop", "shop-door", (), kind="line", title="Shop door"),
    CameraZone("gate", "line-1", (), kind="line", title="Schranke"),
    CameraZone("gate", "waiting", (), kind="loitering", zone="lawn"),
    CameraZone("shop", "queue", (), kind="crowd", zone="tills"),
    CameraZone("shop", "bags", (), kind="left_object", zone="tills"),
    CameraZone("street", "limit", ("vehicle",), kind="speed"),
]
IN, OUT, LINES = "direction=left_to_right", "direction=right_to_left", "rules=line-1,shop-door"
PERSON = "classes=person"


class Shop(FakeData):
    is_operator = True

    def __init__(self, rules=RULES):
        super().__init__(0)
        self.names = ["gate", "front-door", "shop", "loading-dock", "desk", "street"]
        self.stored_rules = [CameraRule(camera="gate", name="lawn", kind="zone")]
        self.drawn = rules

    async def cameras(self):
        return [
            replace(each, groups=("Outside",) * (each.id in ("gate", "street")))
            for each in await super().cameras()
        ]

    async def known_plates(self):
        return KnownPlates(
            [
                KnownPlate(plate=plate, name=name, list_id="l1", list_name="Staff")
                for plate, name in (("M AB 1230", "Anna Müller"), ("M XY 99", "Ben Müller"))
            ]
        )

    def sees_plate_lists(self):
        return self.is_operator


def read(text="", data=None, **more):
    service, question = AskService(None, FakeClock(wall_us=NOW)), Question(text=text, **more)
    return asyncio.run(service.read_alert(question, lambda *_: data or Shop()))


def spell(condition):
    """The filled fields, as the tables below write them."""
    fields = condition.model_dump(exclude_defaults=True, exclude={"timezone"})
    fields |= fields.pop("hours", {}) | fields.pop("absence", {})
    texts = {n: ",".join(map(str, v)) if isinstance(v, tuple) else v for n, v in fields.items()}
    return {f"{name}={text}".replace(" ", "_") for name, text in texts.items()}


CONDITIONS = {
    "a silver car is at gate": "cameras=gate classes=car colours=grey",
    "a person is on the porch": f"cameras=front-door {PERSON}",
    "a pickup is at gate": "cameras=gate classes=truck",
    "a red and white car comes": "classes=car words=red,white",
    "a red car or a blue one comes": "classes=car colours=red,blue",
    "a red or a blue car comes": "classes=car colours=red,blue",
    "a person is at gate for more than 2 minutes": f"cameras=gate {PERSON} min_seconds=120",
    "someone is at the Outside cameras or the desk": f"cameras=desk groups=Outside {PERSON}",
    # Drawn rules
    "someone crosses the shop door after 8 pm": f"{PERSON} rules=shop-door start=20:00 end=06:00",
    'Someone CROSES "Shop door"': f"{PERSON} rules=shop-door",
    "a car crosses the line at gate": "cameras=gate classes=car rules=line-1",
    "a car crosses line 1 from left to right": f"classes=car rules=line-1 {IN}",
    "someone goes in through the shop door": f"{PERSON} rules=shop-door {IN}",
    "someone crosses the shopdoor in": f"{PERSON} rules=shop-door {IN}",
    "someone walks through the shop door": f"{PERSON} rules=shop-door",
    "someone goes out": f"{PERSON} {LINES} {OUT}",
    "someone leaves the shop": f"cameras=shop {PERSON} rules=shop-door {OUT}",
    "someone goes in or out of the shop door": f"{PERSON} rules=shop-door",
    "anything crosses the tripwire at the shop": "cameras=shop rules=shop-door",
    "someone comes in at the desk": f"cameras=desk {PERSON}",
    "someone crosses the lawn": f"zones=lawn {PERSON}",
    "the queue rule fires": "rules=queue",
    "someone is loitering on the lawn": f"{PERSON} rules=waiting",
    "someone loiters at the desk": f"cameras=desk {PERSON} min_seconds=60",
    "someone loiters at the gate for 5 minutes": f"cameras=gate {PERSON} min_seconds=300",
    "a crowd forms": "rules=queue",
    "the shop gets crowded": "cameras=shop rules=queue",
    "a bag is left": "classes=bag rules=bags",
    "someone leaves a suitcase unattended": "classes=suitcase rules=bags",
    "someone is speeding": "rules=limit",
    "a truck drives too fast on the street": "cameras=street classes=truck rules=limit",
    # Several objects
    "anything but cats is at the gate": "cameras=gate excluded_classes=cat",
    "an animal comes, except birds and cats": "classes=animal excluded_classes=bird,cat",
    "a vehicle that is not a car comes": "classes=vehicle excluded_classes=car",
    "a person with a dog is at gate": f"cameras=gate {PERSON} with_classes=dog",
    "a person and a car are there at the same time": f"{PERSON} with_classes=car",
    "someone walks a dog": f"{PERSON} with_classes=dog",
    "people and cars come": "classes=car,person",
    "at least 3 people are at the gate": f"cameras=gate {PERSON} min_count=3",
    "there are more than two cars": "classes=car min_count=3",
    "4 or more people are there at once": f"{PERSON} min_count=4",
    "at least 3 people and a dog come": f"{PERSON} with_classes=dog min_count=3",
    "two red cars come": "classes=car colours=red min_count=2",
    # Plates
    "an unknown plate stays five minutes": "classes=vehicle plates=unlisted min_seconds=300",
    "a known car arrives": "classes=car plates=listed",
    "a car on the staff list arrives": "classes=car plates=listed plate_lists=l1",
    "Anna's car arrives": "classes=car plate=M_AB_1230",
    'the car "ABC 123" comes': "classes=car phrases=abc_123 plate=ABC_123",
    "there is a plate at gate": "cameras=gate classes=text plate=*",
    # Absences
    "nobody has come to the dock by 9": f"cameras=loading-dock {PERSON} by=09:00",
    "no one is at the desk for 20 minutes on weekdays":
        f"cameras=desk {PERSON} for_s=1200 days=0,1,2,3,4",
    "nobody has been there for half an hour between 9 am and 5 pm":
        f"{PERSON} for_s=1800 start=09:00 end=17:00",
    "no truck has arrived by 10:30 on mondays": "classes=truck by=10:30 days=0",
    "the truck hasn't come by 5": "classes=truck by=17:00",
    "nobody has come since 7 by 9": f"{PERSON} since=07:00 by=09:00",
    "there's been no car for an hour": "classes=car for_s=3600",
    "nothing moves for 2 days": "classes=animal,vehicle,person for_s=172800",
    "the desk is unattended for 10 minutes": f"cameras=desk {PERSON} for_s=600",
    "nobody crosses the shop door between 8 and 10 am":
        f"{PERSON} rules=shop-door since=08:00 by=10:00",
    # Problems
    "a camera goes offline": "problems=offline",
    "the gate camera is covered or moved": "cameras=gate problems=covered,moved",
    "the object store stops copying": "problems=not_copied",
    "the disk is full": "problems=not_stored,short_of_space",
    "someone says open the door": "classes=speech words=open,door",
    "someone says the camera is offline": "classes=speech words=offline",
}  # fmt: skip
TRANSLATED = {
    "Sag mir Bescheid, wenn jemand die Schranke überquert": f"{PERSON} rules=line-1",
    "Benachrichtige mich, wenn jemand rausgeht": f"{PERSON} {LINES} {OUT}",
    "Benachrichtige mich, wenn sich eine Menschenmenge bildet": "rules=queue",
    "Benachrichtige mich, wenn ein Auto zu schnell fährt": "classes=car rules=limit",
    "Benachrichtige mich bei allem außer Katzen": "excluded_classes=cat",
    "Melde dich, wenn mehr als zwei Autos am Tor stehen": "cameras=gate classes=car min_count=3",
    "Benachrichtige mich, wenn bis 10 Uhr kein Lkw kommt": "classes=truck by=10:00",
    "Benachrichtige mich, wenn eine Kamera ausfällt": "problems=offline",
    "Person mit Hund am Tor": f"cameras=gate {PERSON} with_classes=dog",
    "Avísame cuando alguien cruce la línea": f"{PERSON} {LINES}",
    "Avísame si hay una mochila abandonada": "classes=backpack rules=bags",
    "Avísame de cualquier cosa excepto gatos": "excluded_classes=cat",
    "Avísame si hay más de dos coches": "classes=car min_count=3",
    "Avísame si no ha venido nadie antes de las 9": f"{PERSON} by=09:00",
    "Avísame si no hay nadie en la tienda durante 20 minutos": f"cameras=shop {PERSON} for_s=1200",
    "Avísame si el disco está lleno": "problems=not_stored,short_of_space",
}
REFUSALS = {
    "someone crosses the line at the desk": "Add a rule",
    "someone loiters or crosses the shop door": "two alerts",
    "a person is at the gate and a car is in the street": "two alerts",
    'someone says "fire" or "help me"': "two alerts",
    "between 3 and 5 people come": "least number",
    "no delivery has come by noon": "vision model",
    "a dog is speeding": "Add a rule",
    "a car is faster than 50 km/h": "speeding",
    "a cat but not a cat comes": "excludes all",
    "anyone except the mailman comes": '"except"',
    "fewer than 3 people are at the desk": "least number",
    "there are 500 people": "least number",
    "a person with a dog or a cat comes": "vision model",
    "a person without a dog comes": "vision model",
    "a person with a ladder comes": "kilocam models add smolvlm-256m",
    "a car on the visitors list arrives": "list of plates",
    "the car of Müller arrives": "one plate",
    "nobody is at the desk": "by when",
    "nobody is at the desk for 10 seconds": "one minute",
    "nobody is in the kitchen for 1 hour": "Which one",
    "a bag with nobody near it stays 5 minutes": '"nobody"',
    "a camera is offline for 5 minutes": "only cameras",
    "a car comes on 24 december": "no date",
}


@pytest.mark.parametrize(("text", "fields"), CONDITIONS.items())
def test_every_way_gives_the_same_condition(text, fields):
    condition = read(text).condition
    assert spell(condition) == set(fields.split())
    reply = ask(f"Tell me when {text}", Shop())
    assert reply.condition == condition, reply.answer
    assert read(plan=Plan.model_validate_json(reply.plan.model_dump_json())).condition == condition


@pytest.mark.parametrize(("text", "fields"), TRANSLATED.items())
def test_other_languages(text, fields):
    assert spell(read(text).condition) == set(fields.split())


@pytest.mark.parametrize(("text", "why"), REFUSALS.items())
def test_every_way_gives_the_same_refusal(text, why):
    with pytest.raises(InvalidEventRequest, match=why) as raised:
        read(text)
    reply = ask(f"Tell me when {text}", Shop())
    assert (reply.refused, reply.answer, reply.condition) == (True, str(raised.value), None)


@pytest.mark.parametrize("text", ["someone goes out", "a crowd", "a bag is left", "speeding"])
def test_missing_rule_is_explained(text):
    with pytest.raises(InvalidEventRequest, match="Add a rule"):
        read(text, Shop([]))


def test_rule_of_another_kind_with_the_same_name_is_left_out():
    data = Shop([*RULES, CameraZone("desk", "queue", (), kind="line")])
    assert spell(read("a crowd", data).condition) == {"cameras=shop", "rules=queue"}


def test_name_of_a_rule_does_not_hide_a_camera():
    data = Shop([CameraZone("front-door", "door", (), kind="line")])
    assert spell(read("person at the front door", data).condition) == {"cameras=front-door", PERSON}
    assert read("person crosses the door", data).condition.rules == ("door",)


def test_viewer_does_not_learn_the_names_on_lists():
    data = Shop()
    data.is_operator = False
    assert not read("Anna's car arrives", data).condition.plate
    with pytest.raises(InvalidEventRequest, match="list of plates"):
        read("a car on the staff list arrives", data)


@pytest.mark.parametrize(
    ("text", "note"),
    [
        ("pickup at gate", "kilocam models add"), ("person with a backpack", "class alone"),
        ("the courier has not come by noon", "courier"), ("a car is parked at gate", "parked"),
        ("someone comes when I am away", "mode"), ("a dog comes while we're at home", "mode"),
        ("no delivery truck has arrived by noon", "class alone"),
        ("a woman says help", "woman"), ("smoke", "Only a sign"), ("package", "Only cameras"),
    ],
)  # fmt: skip
def test_part_that_is_not_checked_is_named(text, note):
    assert note in read(text).note


@pytest.mark.parametrize(
    ("text", "fields"),
    [
        ("at gate", "cameras=gate any_event=True"), ("work at gate", "cameras=gate words=work"),
        ("help or fire", "words=help_or_fire"), ("собака", "words=собака"),
        ("sign stop", "classes=text words=stop"),
        ("Feuer", "words=feuer"), ("AB1234", "words=ab1234 plate=AB1234"),
    ],
)  # fmt: skip
def test_words_without_an_object_are_searched_as_typed(text, fields):
    assert spell(read(text).condition) == set(fields.split())


def test_change_of_a_proposal_keeps_its_other_parts():
    plan = ask("tell me when no animal comes for 20 minutes", Shop()).plan
    for change in ("except cats", "for 30 minutes", "only on sundays"):
        reply = ask(change, Shop(), previous=plan)
        plan = reply.plan
    assert spell(reply.condition) == {
        "classes=animal",
        "excluded_classes=cat",
        "for_s=1800",
        "days=6",
    }
    assert ask("how many yesterday?", Shop(), previous=plan).refused


@pytest.mark.parametrize("language", ["en", "de", "es"])
def test_proposal_names_every_further_part(language):
    parts = [
        {"rules": ["door"]},
        {"direction": "left_to_right"},
        {"direction": "right_to_left"},
        {"min_count": 3},
        {"with_classes": ["dog"]},
        {"excluded_classes": ["bus"]},
        {"plate": "*"},
        {"absence": {"by": "09:00"}},
        {"absence": {"for_s": 600}},
        {"problems": ["offline"]},
    ]
    fields, answers = {}, set()
    for part in parts:
        fields |= part
        plan = Plan(
            intent="alert", classes=["vehicle"], further=Condition(**fields), language=language
        )
        answers.add(ask("", Shop(), plan=plan).answer)
    assert len(answers) == len(parts)


def test_number_of_the_companions_is_not_that_of_the_subject():
    reading = read("a person with two dogs")
    assert (spell(reading.condition), '"two"' in reading.note) == (
        {PERSON, "with_classes=dog"},
        True,
    )


@pytest.mark.parametrize(
    ("text", "fields"),
    [
        ("nobody has come to the dock by 9", f"{PERSON} zones=dock by=09:00"),
        ("someone hangs around the dock for over a minute", f"{PERSON} zones=dock min_seconds=60"),
        ("a bag is left behind", "classes=bag rules=bag"),
    ],
)
def test_name_of_a_zone_comes_before_other_words_for_a_camera(text, fields):
    data = Shop([CameraZone("gate", "bag", (), kind="left_object")])
    data.stored_rules.append(CameraRule(camera="gate", name="dock", kind="zone"))
    reading = read(text, data)
    assert (spell(reading.condition), reading.note) == (set(fields.split()), "")


def test_absence_keeps_its_description_with_a_vision_model(monkeypatch):
    def with_model(plan, timezone, **_):
        return alert_conditions.condition_of_plan(plan, timezone, has_vision_model=True)

    monkeypatch.setattr("kilocam.ask.answers.alert_proposals.condition_of_plan", with_model)
    condition = read("no person with a helmet has come by noon").condition
    assert (condition.absence.by, condition.description) == ("12:00", "a person with a helmet")
