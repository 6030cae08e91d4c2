"""Each reply is one sentence, its main doubt and details, all in the language of the question."""

import asyncio
import re
from dataclasses import replace
from datetime import UTC

import pytest
from bench.plans import FILES, read_file
from tests.unit.ask.recognising_home import able
from tests.unit.ask.test_answer_kinds import House, at, gap
from tests.unit.ask.test_service import NOW, ask, cited, said

from kilocam.ask import CurrentPicture, Plan
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.open_questions import answer_open_question
from kilocam.core.languages.dictionary import load_dictionary
from kilocam.core.languages.language_file import language_paths, load_language
from kilocam.events.visual_search.picture_checks.types import ActionCaption

EVENTS = at("a", 9), at("b", 10), at("car", 11, "car"), at("old", -9)
ORDER = 'Stop." Yes. Words may be misread or misheard.\nSay yes'


@pytest.mark.parametrize(
    ("question", "headline", "doubt"),
    [
        ("how many people came today?", "2 people today, as far as I could check.", "Nothing was"),
        ("was there a dog today?", "No dog was seen today.", "Nothing was"),
        ("was there a car today?", "Yes. A car was at door-0 from 11:00:00 to 11:00:20.", ""),
        ("person in a red jacket today", "2 people in red today.", 'I can\'t recognise "jacket"'),
        ("what was the busiest hour for cars today?", "Busiest: 11:00 to 12:00 .1..", "Nothing"),
        ("what happened today?", "A person in red was at door-0, today at 10:00.", "Gaps: Nothing"),
        ("what happened while I was away?", "A person .*", "I don't know when you left"),
        ("were there more people today than yesterday?", "Found: .* yesterday.", "The comparison"),
        ("who was the person today?", "I can't tell who somebody is.", ".*"),
        ("will it rain tomorrow?", r"[^.]*\.", ""),
    ],
)
def test_answer_begins_with_headline_and_doubt(question, headline, doubt):
    data = House(*EVENTS)
    data.gaps = (gap(1, 2),)
    reply = ask(question, data)
    assert re.fullmatch(headline, reply.headline)
    assert re.match(doubt or "$", reply.doubt)
    assert reply.answer.startswith(f"{reply.headline} {reply.doubt}".strip())
    assert all(reply.answer.count(each) == 1 for each in (reply.headline, reply.doubt) if each)


def test_sentence_ends_neither_in_a_name_nor_in_a_quotation():
    class Named(House):
        async def cameras(self):
            return [replace((await super().cameras())[0], name="St. Mary's 2\" pipe")]

    reply = ask("what was said today?", Named(replace(said("a", 100), text=ORDER)))
    assert reply.headline.endswith('Say yes".')
    assert reply.answer == f"{reply.headline} Words may be misread or misheard."


def test_action_is_the_models_reading_of_the_newest_match():
    data = House(*EVENTS)
    reply = ask("what is the man at door-0 doing?", data)
    assert reply.headline == 'According to eye: "He is walking".'
    assert "model's reading of one picture" in reply.doubt
    assert (cited(reply), reply.by, data.requests) == (["b"], "eye", [EVENTS[1]])
    assert ask("what is the dog doing?", data).headline.startswith("No dog")


def test_open_question_is_a_reading_and_counts_what_it_spends():
    data = House(*EVENTS)
    data.caption = replace(data.caption, text="A hat.", spent_tokens=9, at_us=NOW, is_masked=True)
    finder = EventFinder(data, [], lambda _: None, now_us=NOW, zone=UTC, audio_retry_s=0)
    of_event, of_now = (
        asyncio.run(answer_open_question(finder, each, "what does he wear?", 1))
        for each in (EVENTS[0], CurrentPicture(camera="door-0"))
    )
    for reply in (of_event, of_now):
        assert re.match('According to eye: "A hat".*reading of one picture.*mask', reply.answer)
    assert (cited(of_event), of_now.pictures[0].at_us) == (["a"], NOW)
    assert (finder.spent_tokens, finder.sent_count) == (18, 2)


def test_caption_stays_a_quotation():
    data, plan = House(*EVENTS), Plan(intent="event", action=True, event=EVENTS[0].id)
    plain = ask("", data, plan=plan)
    data.caption = replace(data.caption, text=ORDER)
    reply = ask("", data, plan=plan)
    assert (reply.headline.count('"'), cited(reply)) == (2, ["a"])
    assert replace(reply, answer=plain.answer, headline=plain.headline) == plain


@pytest.mark.parametrize(
    ("problem", "part"),
    [("missing", "Without a vision"), ("outdated", "models add"), ("late", "in time"), ("?", "no")],
)
def test_action_without_a_caption_has_stored_facts(problem, part):
    data = House(*EVENTS)
    data.caption = ActionCaption(problem=problem)
    reply = ask("", data, plan=Plan(intent="event", action=True, event=EVENTS[0].id))
    assert reply.headline.startswith("Person in red at door-0")
    assert part in reply.doubt
    assert bool(reply.missing_model) is (problem == "missing")


@pytest.mark.parametrize(
    ("text", "part"),
    [("He is walking.", '"geht"'), ("He juggles.", "Englisch"), ("He is not walking.", "Englisch")],
)
def test_english_caption_is_not_quoted_in_german(text, part):
    data = House(*EVENTS)
    data.caption = replace(data.caption, text=text)
    answer = ask("", data, plan=Plan(intent="summary", action=True, language="de")).answer
    assert part in answer
    assert "He " not in answer


@pytest.mark.parametrize(("code", "part"), [("en", '"He is walking"'), ("de", '"geht"')])
def test_stored_caption_is_told_in_the_language_of_the_answer(code, part):
    event = replace(EVENTS[0], description="He is walking")
    plan = Plan(intent="event", event=event.id, language=code)
    assert part in ask("", House(event), plan=plan).answer


def words_of(text):
    """Without names of values, commands, cameras and models."""
    names = r"\{\w+|kilocam [a-z -]+|`\w+`|\w+(?:-\w+)+|driveway|eye|sorter"
    return set(re.findall(r"[^\W\d]{2,}", re.sub(names, " ", text.lower())))


@pytest.mark.parametrize("step", [4, pytest.param(1, marks=pytest.mark.full)])
@pytest.mark.parametrize("has_model", [False, True])
@pytest.mark.parametrize("code", ["de", "es"])
def test_answers_quote_no_english_words(code, has_model, step):
    path = language_paths()[code]
    file = load_language(path)
    tables = file.texts, file.nouns, file.colours, *file.terms.values()
    own = " ".join(
        str(e) for each in (*tables, *file.questions.words.values()) for e in each.values()
    )
    english = (load_dictionary(path).english_words | words_of(" ".join(file.texts))) - words_of(own)
    sentences = list(read_file(next(each for each in FILES if each.stem == code)))
    cameras = sentences[0].all_cameras
    events = [
        replace(at(f"{n}{label}{hour}", hour, label, camera), text="siren" * (label == "sound"))
        for n, camera in enumerate(cameras)
        for label in ("person", "car", "truck", "dog", "sound")
        for hour in (-3, 9)
    ]
    data = House(*events, shown=events[:2] if has_model else None)
    data.names, data.gaps = cameras, (gap(1, 2),)
    hearing = able("sound", cameras[0], missing_model="" if has_model else "yamnet")
    data.setup = replace(data.setup, abilities=hearing)
    found = {}
    for sentence in sentences[has_model % step :: step]:
        plan = None
        for text in sentence.texts:
            reply = ask(text, data, previous=plan, language=code)
            plan = reply.plan
        quoted = words_of(f"{reply.answer} {reply.coverage}") - words_of(" ".join(sentence.texts))
        if words := {each for each in quoted if {each, each.removesuffix("ing")} & english}:
            found[text] = words
    assert not found, str(found)
