"""The grammar answers the question that was asked, or gives its true reason."""

import asyncio
from dataclasses import replace
from datetime import UTC

import pytest
from tests.unit.ask.test_honest_answers import Street
from tests.unit.ask.test_service import NOW, ask, cited, person

from kilocam.ask import Question
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.question_reader import QuestionReader
from kilocam.events import SimilarEvent
from kilocam.events.visual_search.embeddings.same_object import SameObjects
from kilocam.events.visual_search.picture_checks.types import ActionCaption, PictureModels

DAY_S = 86_400


class Watched(Street):
    """With a vision model that repeats its question, and look-alikes."""

    async def picture_models(self):
        return PictureModels(vision="m")

    async def event(self, id_):
        return next(each for each in self.found if each.id == id_)

    async def caption_action(self, target, request):
        return ActionCaption(text=request.question, model="m", language="en", picture_count=1)

    async def similar_events(self, id_, limit, wanted):
        found = (e for e in self.found if e.label == "person" and e.start_us < wanted.to_us)
        return SameObjects(
            found=tuple(SimilarEvent(event=e, likeness=0.9) for e in found), likely=0.8
        )

    async def oldest_footage(self, added_us):
        return {"door-0": NOW - 60_000_000, "door-1": NOW - 3_600_000_000}


@pytest.mark.parametrize(
    ("text", "is_whole"),
    [
        ("how many cars at the till yesterday?", True),
        ("tell me when a dog is at the till", True),
        ("man with a hat", True),
        ("Wie viele Autos waren gestern da?", True),
        ("how many different people came today?", False),
        ("did anyone run today?", False),
        ("did anyone steal a bike?", False),
        ("my bike is gone! who was at the till?", False),
        ("which camera had the most people, and at what time?", False),
        ("show me the story", False),
    ],
)
def test_only_a_question_without_a_loss_is_whole(text, is_whole):
    cameras = asyncio.run(Street().cameras())
    finder = EventFinder(Street(), cameras, lambda _: None, now_us=NOW, zone=UTC, audio_retry_s=0)
    reader = QuestionReader(Question(text=text, language="en"), finder, (), None, 0)
    asyncio.run(reader.read())
    assert reader.is_whole is is_whole


@pytest.mark.parametrize(
    ("text", "reason", "advises_model"),
    [
        ("is traffic at the till going up or down?", '"up or down"', True),
        ("how long do people usually stay?", '"usually"', True),
        ("on the day the truck came, how many people were there?", "the day", True),
        ("how many cars came today and on which cameras?", "one question", True),
        ("Combien de camions hier ?", "this language", True),
        ("keep monday's footage, we need it for the insurance", "Save a clip", False),
        ("who will come tomorrow?", "will happen", False),
    ],
)
def test_refusal_gives_its_reason(text, reason, advises_model):
    reply = ask(text, Street())
    assert (reply.refused, reply.plan) == (True, None)
    assert reason in reply.answer
    assert ("connected language model" in reply.answer) is advises_model


@pytest.mark.parametrize(
    "text", ["What can I ask?", "Was kann ich fragen?", "¿Qué puedo preguntar?"]
)
def test_examples_work_on_the_cameras_of_the_caller(text):
    reply = ask(text, Street())
    plans = [
        ask(each.question, Street(), language=reply.language).plan for each in reply.suggestions
    ]
    assert not reply.refused
    assert [(each.intent, each.cameras, each.words) for each in plans] == [
        ("summary", (), ()),
        ("count", ("door-0",), ()),
        ("find", ("door-1",), ()),
        ("alert", ("door-0",), ()),
    ]


def test_last_few_are_the_newest():
    assert cited(ask("last 2 events today", Street(person("c", 20, 10)))) == ["c", "a"]


def test_habit_covers_all_days():
    data = Street(person("c", 2 * DAY_S + 60, 2 * DAY_S), person("d", DAY_S + 60, DAY_S))
    assert ":00 (3)." in ask("when do people usually come?", data).headline
    assert ask("do we get many people after 5?", data).plan.hours.start == "17:00"


def test_oldest_footage_names_its_camera():
    assert "Till" in ask("how far back does my footage go?", Watched()).headline


@pytest.mark.parametrize(
    ("before", "text", "event"),
    [
        ("when was the last person there?", "what were they wearing?", "a"),
        ("when was the last car there?", "what kind of car was it?", "b"),
        ("when was the last car there?", "was it loaded or empty?", "b"),
        ("when was the last car there?", "was it sunny?", "b"),
        ("when was the last car there?", "what was the man carrying today?", "a"),
    ],
)
def test_open_question_reaches_the_model_in_the_words_of_the_user(before, text, event):
    data = Watched(person("c", 900, 800))
    reply = ask(text, data, previous=ask(before, data).plan)
    assert (text in reply.headline, cited(reply)) == (True, [event])


def test_earlier_visit_may_be_days_ago():
    data = Watched(replace(person("c", 2 * DAY_S, 2 * DAY_S - 9), camera="door-1"))
    reply = ask("has he been here before?", data, previous=ask("the last person", data).plan)
    assert (reply.headline.startswith("Perhaps"), cited(reply)) == (True, ["c"])


def test_words_of_the_language_are_no_typos_of_another():
    assert ask("weekly report", Street()).language == "en"


def test_verb_of_a_follow_up_keeps_the_class():
    previous = ask("was anyone at the till today?", Street()).plan
    reply = ask("How long did they hang around?", Street(), previous=previous)
    assert (reply.plan.intent, reply.plan.classes) == ("how long", ("person",))
