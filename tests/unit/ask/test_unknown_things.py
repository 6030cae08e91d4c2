"""Questions for unknown things, and answers that name them before they deny something."""

from dataclasses import replace

import pytest
from tests.unit.ask.test_service import NOW, FakeData, ask, cited, person

from kilocam.ask import CameraRule
from kilocam.events.search.query_parser import parse_query, stored_labels

MOVED = "Something moved that I could not identify: "


def seen(id_, label, start_s, **more):
    return replace(person(id_, start_s, start_s - 5), label=label, colours=(), **more)


class Yard(FakeData):
    """Filters by class, camera and time."""

    def __init__(self, *events):
        super().__init__(2, events)

    async def events(self, wanted, *, newest_only=False):
        return [
            each
            for each in self.found
            if each.label in (stored_labels(wanted.labels) or [each.label])
            and each.camera in (wanted.cameras or self.names)
            and (wanted.from_us or 0) <= each.end_us
            and each.start_us < (wanted.to_us or NOW)
            and not wanted.text
        ], True

    async def hit_counts(self, *_):
        return ()

    hits = hit_counts


@pytest.mark.parametrize(
    "question",
    [
        "was anyone here today?", "how many people came today?", "was nobody here today?",
        "when was the last car here?", "show me dogs", "which was the busiest hour for people?",
        "was there a person with a hat?", "did a woman in red come?", "any movement today?",
        "summary of people today", "was there a cyclist?",
    ],
)  # fmt: skip
def test_answer_names_the_thing_before_it_says_no(question):
    reply = ask(question, Yard(seen("u", "unknown", 100)))
    assert reply.answer.startswith(f"{MOVED}unknown thing at door-0")
    assert "Apart from that: No " in reply.answer
    assert cited(reply) == ["u"]
    assert reply.unknown_things == (reply.citations[0].event_id,)


@pytest.mark.parametrize(
    ("question", "begins"),
    [("War heute jemand da?", "Etwas hat sich bewegt"), ("¿Vino alguien hoy?", "Se movió algo")],
)
def test_answer_names_it_in_the_language_of_the_question(question, begins):
    assert ask(question, Yard(seen("u", "unknown", 100))).answer.startswith(begins)


@pytest.mark.parametrize(
    ("question", "expected"),
    [
        ("when was the last person here?", ["p", "late"]),
        ("when did the first person come today?", ["p", "early"]),
        ("is anybody here?", ["p", "late"]),
        ("how many people came today?", ["p"]),
        ("was anybody here today?", ["p"]),
        ("was there a dog or a person today?", ["p", "late", "early"]),
        ("was anybody at door-1 today?", []),
        ("was anybody here yesterday?", []),
        ("what was said today?", []),
    ],
)
def test_only_things_that_could_change_the_answer_are_named(question, expected):
    data = Yard(
        seen("late", "unknown", 100), seen("p", "person", 200), seen("early", "unknown", 300)
    )
    reply = ask(question, data)
    assert cited(reply) == expected
    assert (MOVED in reply.answer) is (len(expected) > 1)


def test_animal_without_a_class_may_be_the_dog():
    data = Yard(seen("a", "animal", 100), seen("v", "vehicle", 200))
    assert cited(ask("was there a dog today?", data)) == ["a"]
    assert ask("was there a dog today?", data).answer.startswith(MOVED)
    assert ask("was there an animal today?", data).answer.startswith("Yes.")


def test_line_without_crossings_names_things_of_its_camera():
    data = Yard(seen("u", "unknown", 100), seen("far", "unknown", 90, camera="door-1"))
    data.stored_rules = [CameraRule(camera="door-0", name="fence", kind="line")]
    assert cited(ask("how many people crossed the fence at door-0 today?", data)) == ["u"]


def test_thing_is_no_answer_while_a_region_is_silent():
    data = Yard(seen("u", "unknown", 100))
    data.silent = ["north"]
    reply = ask("was anyone here today?", data)
    assert reply.refused
    assert reply.answer.startswith("I can't tell.")


@pytest.mark.parametrize(
    "question",
    [
        "unknown things", "something moved", "how many unidentified objects were there today?",
        "was there anything unknown at door-0?", "show me unknown objects from today",
        "when was the last unknown thing seen?", "unknown", "Zeig mir unbekannte Objekte",
        "Etwas hat sich bewegt", "Wie viele unbekannte Objekte gab es heute?",
        "¿Cuántos objetos desconocidos hubo hoy?", "Algo se movió",
    ],
)  # fmt: skip
def test_question_can_ask_for_the_things_alone(question):
    reply = ask(question, Yard(seen("u", "unknown", 100), seen("p", "person", 200)))
    assert (cited(reply), reply.refused, reply.unknown_things) == (["u"], False, ())
    assert not reply.answer.startswith(("Perhaps", "Vielleicht", "Quizá"))
    assert cited(ask("", Yard(seen("u", "unknown", 100)), plan=reply.plan)) == ["u"]


@pytest.mark.parametrize(
    "question",
    [
        "did anything move today?", "has something moved today?", "was there anything at door-0?",
        "what happened today?", "Hat sich heute etwas bewegt?", "¿Se movió algo hoy?",
    ],
)  # fmt: skip
def test_anything_includes_the_things(question):
    reply = ask(question, Yard(seen("u", "unknown", 100), seen("p", "person", 200)))
    assert (set(cited(reply)), reply.unknown_things) == ({"u", "p"}, ())


@pytest.mark.parametrize(
    ("request_text", "is_included"),
    [
        ("tell me when something moves at door-0", True),
        ("tell me when an unknown thing is at door-0", True),
        ("Benachrichtige mich, wenn sich etwas bewegt", True),
        ("Avísame cuando algo se mueva", True),
        ("tell me when there is motion at door-0", False),
        ("tell me when an unknown person is at door-0", False),
    ],
)
def test_alert_includes_the_things_only_on_request(request_text, is_included):
    reply = ask(request_text, Yard())
    assert "until you confirm" in reply.answer or reply.language != "en"
    assert not reply.refused
    assert ("unknown" in reply.plan.classes) is is_included


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        ("something moved", ("unknown",)), ("Unknown things today", ("unknown",)),
        ("unknown person", ("person",)), ("unknown plates", ("text",)),
        ("somebody said something moved", ("speech",)),
    ],
)  # fmt: skip
def test_search_takes_unknown_as_a_class_only_without_another_noun(text, labels):
    assert parse_query(text, cameras=(), now_us=NOW).labels == labels
