"""Parsing of questions into plans, and refusals with examples."""

from dataclasses import replace

import pytest

from kilocam.analysis.detection.colours import COLOURS as NAMED
from kilocam.ask.plan import ImpossibleQuestion, Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.question_parser import parse_question
from kilocam.core import parse_time
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.vocabulary import COLOURS, PERSON_WORDS

DAY = 86_400_000_000
NOW = 20_000 * DAY + 15 * 3_600_000_000
CAMERAS = ["gate", "front-door", "yard", "cam-12", "people", "how", "red", "night"]
EVENT = "0123abcd-0123-4567-89ab-0123456789ab"


def read(text: str) -> QuestionPlan:
    return parse_question(text, cameras=CAMERAS, now_us=NOW)


@pytest.mark.parametrize(
    ("text", "intent"),
    [
        ("How many people were at the gate today?", Intent.COUNT),
        ("count the cars", Intent.COUNT),
        ("number of buses yesterday", Intent.COUNT),
        ("how many people were at the gate at once?", Intent.PEAK),
        ("what was the largest number of cars at the same time", Intent.PEAK),
        ("how often did a dog pass the yard?", Intent.COUNT),
        ("find red cars at the gate", Intent.FIND),
        ("Show me the people of yesterday", Intent.FIND),
        ("red car at gate yesterday", Intent.FIND),
        ("someone said fire", Intent.FIND),
        ('"ABC 123"', Intent.FIND),
        ("when did the first person arrive?", Intent.FIRST),
        ("the earliest truck today", Intent.FIRST),
        ("when was the last bus?", Intent.LAST),
        ("last car at the gate", Intent.LAST),
        ("When was a dog last seen in the yard?", Intent.LAST),
        ("most recent person", Intent.LAST),
        ("when was a person at the gate?", Intent.WHEN),
        ("at what time did the bus come?", Intent.WHEN),
        ("how long was the car at the gate?", Intent.HOW_LONG),
        ("How long did the person stay?", Intent.HOW_LONG),
        ("which camera saw a dog?", Intent.WHICH_CAMERA),
        ("where was the bus?", Intent.WHICH_CAMERA),
        ("which camera saw a dog first today", Intent.FIRST),
        ("where was the dog last seen?", Intent.LAST),
        ("how many cameras saw a dog?", Intent.WHICH_CAMERA),
        ("what colour was the car?", Intent.COLOUR),
        ("what was the man at the gate wearing?", Intent.COLOUR),
        ("what was the man wearing red doing?", Intent.SUMMARY),
        ("was there a dog in the yard last night", Intent.ANY),
        ("how many people since monday", Intent.COUNT),
        ("did a car come between 2 and 4 am?", Intent.ANY),
        ("was anybody at the gate after 17:30", Intent.ANY),
        ("did anybody come today?", Intent.ANY),
        ("Were there any trucks yesterday?", Intent.ANY),
        ("is there a car at the gate", Intent.ANY),
        ("somebody at the gate?", Intent.ANY),
        ("did anyone say fire?", Intent.ANY),
        ("was there a fire?", Intent.ANY),
        ("what was said at the gate today?", Intent.QUOTE),
        ("what was the last thing said at the gate?", Intent.LAST),
        ("what does the sign say", Intent.QUOTE),
        ("what happened at the gate yesterday?", Intent.SUMMARY),
        ("what vehicles were seen?", Intent.SUMMARY),
        ("was there any activity at the gate", Intent.SUMMARY),
        ("was anything seen at the gate", Intent.SUMMARY),
        ("when did people stop coming to the gate", Intent.LAST),
        ("did we lose any footage today", Intent.COVERAGE),
        ("did the gate camera work the whole night", Intent.COVERAGE),
        ("is camera gate recording?", Intent.CAMERAS),
        ("which cameras are offline?", Intent.CAMERAS),
        ("which camera isn't working?", Intent.CAMERAS),
        ("how many cameras have I got", Intent.CAMERAS),
        ("are all cameras working?", Intent.CAMERAS),
        ("do all cameras work?", Intent.CAMERAS),
        ("is everything ok?", Intent.CAMERAS),
        ("is the gate working?", Intent.CAMERAS),
        ("was the gate working yesterday?", Intent.COVERAGE),
        ("how many cameras are there?", Intent.CAMERAS),
        ("list cameras", Intent.CAMERAS),
        ("when was the gate dark?", Intent.COVERAGE),
        ("Was the gate recording yesterday?", Intent.COVERAGE),
        ("which camera was dark yesterday?", Intent.COVERAGE),
        ("how long was the yard offline today?", Intent.COVERAGE),
        ("are there gaps in the footage today?", Intent.COVERAGE),
        (f"what is event {EVENT}", Intent.EVENT),
        (f"which events look like {EVENT}?", Intent.SIMILAR),
    ],
)  # fmt: skip
def test_intents(text: str, intent: Intent) -> None:
    assert read(text).intent is intent


def test_classes_cameras_times_and_colours() -> None:
    plan = read("How many red or blue cars were at the front door yesterday?")
    assert plan == QuestionPlan(
        intent=Intent.COUNT,
        labels=("car",),
        cameras=("front-door",),
        from_us=19_999 * DAY,
        to_us=20_000 * DAY,
        colours=("red", "blue"),
        any_colour=True,
    )


def test_other_words_are_searched() -> None:
    plan = read('how many people with "XYZ 12" and an umbrella walked by?')
    assert (plan.words, plan.phrases, plan.motion) == (("umbrella",), ("xyz 12",), ())
    assert plan.text == 'umbrella "xyz 12"'


def test_clothes_are_ignored_except_their_colour() -> None:
    plan = read("did a woman wearing a red jacket come to the gate today")
    assert (plan.labels, plan.colours, plan.words) == (("person",), ("red",), ())
    assert plan.looks == ("jacket", "woman")
    assert read("what is written on the green sign").looks == ("green",)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("did the dog bark last night?", ("barking",)),
        ("did the smoke alarm go off yesterday", ("smoke alarm",)),
        ("did anybody ring the doorbell", ("doorbell",)),
        ("was breaking glass heard at the gate", ("breaking glass",)),
    ],
)
def test_sounds_are_a_field(text: str, words: tuple[str, ...]) -> None:
    plan = read(text)
    assert (plan.intent, plan.labels, plan.words) == (Intent.ANY, (), ())
    assert plan.further.sounds == words


def test_topic_of_speech_is_searched_as_words() -> None:
    plan = read("did anyone mention a red jacket or the kids?")
    assert (plan.labels, plan.words) == (("speech",), ("red", "jacket", "kids"))
    plan = read("did the man in the red jacket say anything about parking or a child?")
    assert (plan.words, plan.looks) == (("parking", "child"), ("jacket", "man", "red"))


@pytest.mark.parametrize(
    ("text", "plainly"),
    [
        ("show me everyone who came to the gate yesterday", "show me people at the gate yesterday"),
        ("show me the last 5 cars", "latest five cars"),
        ("show me the last three people at the gate", "newest 3 people at the gate"),
        ("was anybody at the gate just now?", "was anybody at the gate in the last 5 minutes?"),
        ("was there a car in front of the gate", "was there a car at the gate"),
        ("when did the car come back", "when did the car come"),
        ("how many different people were here earlier today", "how many people were here today"),
        ("how many customers came today", "how many people came today"),
        ("are all cameras ok?", "are all cameras recording?"),
        ("is the gate camera off", "is the gate camera offline"),
        ("which cameras are off?", "which cameras are offline?"),
        ('was a car with the number plate "ABC 123" here', 'was a plate "ABC 123" here'),
        ("Hi! Could you tell me how many people were at the gate?",
         "how many people were at the gate?"),
        ("can you check whether there was a dog in the yard",
         "was there a dog in the yard"),
        ("how many cars in the last ten minutes", "how many cars in the last 10 minutes"),
        ("did the man at the gate shout fire", "did anybody at the gate say fire"),
        ("was nobody at the gate?", "how many people were at the gate?"),
        ("is it true that no one came today", "how many people came today"),
        ("is the yard empty?", "how many people are in the yard now?"),
        ("was the front door deserted at 3 am", "how many people were at the front door at 3 am"),
        ("were there lots of cars yesterday", "how many cars were there yesterday"),
        ("how much people came", "how many people came"),
        ("how many minutes was the car there", "how long was the car there"),
        ("since when is the car in the yard", "how long is the car now in the yard"),
        ("how long since anyone was here", "when was anyone last here"),
        ("at least one car today?", "a car today?"),
        ("i need video of the red car", "show me the red car"),
        ("any movement in the yard?", "any people, vehicles or animals in the yard?"),
        ("when did the last person leave the yard", "when was the last person seen in the yard"),
        ("when was the wet floor sign taken away", "when was the wet floor sign last seen"),
        ("did you hear anything today", "did anybody say anything today"),
        ("on which day did a dog come", "when did a dog come"),
        ("wich camera saw ppl last nite", "which camera saw people last night"),
    ],
)  # fmt: skip
def test_detours_do_not_change_the_plan(text: str, plainly: str) -> None:
    assert replace(read(text), looks=()) == read(plainly)


def test_two_colours_of_one_person() -> None:
    assert read("a man in a red jacket and blue jeans").colours == ("red", "blue")
    assert read("a man in a red jacket and a blue hat").colours == ("red",)


def test_direction_of_a_line_crossing() -> None:
    assert read("how many people crossed from right to left").direction == "right_to_left"
    assert read("how many people went out of the gate").rules


def test_introduction_with_a_class_is_not_removed() -> None:
    assert read("I saw a dog at the gate, was it there yesterday?").labels == ("dog",)


def test_every_person_word_means_the_class_person() -> None:
    assert {read(f"how long was the {word} at the gate").labels for word in PERSON_WORDS} == {
        ("person",)
    }


def test_now_means_the_last_half_minute() -> None:
    plan = read("is anybody at the gate right now?")
    assert (plan.from_us, plan.to_us) == (NOW - 30_000_000, NOW)


def test_camera_named_like_a_common_word_is_recognised_after_at() -> None:
    assert read("how many cars were at people today?").cameras == ("people",)
    assert read("look at people in the yard").cameras == ("yard",)
    assert read("was anybody there at night?").cameras == ()


def test_speech_is_not_about_line_crossings() -> None:
    assert not read("did anyone say front left?").rules


def test_labels_are_shown_as_their_group() -> None:
    assert read("how many vehicles").class_names == ("vehicle",)
    assert read("was there a man with a dog").class_names == ("dog", "person")
    assert read("cyclists").class_names == ("cyclist",)


def test_camera_is_recognised_by_its_number() -> None:
    assert read("was camera 12 dark yesterday").cameras == ("cam-12",)
    assert read("people at cam 12").cameras == ("cam-12",)


@pytest.mark.parametrize(
    "text", ["how many people were seen", "red cars", "how long was the red car there"]
)
def test_common_word_does_not_mean_a_camera(text: str) -> None:
    assert read(text).cameras == ()
    assert read(text).labels


def test_common_word_next_to_camera_means_the_camera() -> None:
    assert read("how many cars did camera people see?").cameras == ("people",)
    assert read("cars at camera red").cameras == ("red",)


@pytest.mark.parametrize(
    "text",
    ["which camera caught a dog", "did the yard camera pick up a dog?", "did a camera film a dog"],
)
def test_verb_after_camera_is_not_its_name(text: str) -> None:
    plan = read(text)
    assert (plan.labels, plan.words) == (("dog",), ())


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("whose car is it", "who"),
        ("why did the dog bark?", "why"),
        ("delete all footage", "only answer"),
        ("please unlock the gate", "only answer"),
        ("will it rain people tomorrow", "will happen"),
        ("will a car come", "will happen"),
        ("what was the number plate of the van", "whose"),
        ("how fast was the car?", '"how fast"'),
        ("is my brother at the gate", "who"),
        ("was the man at the gate drunk?", "feels"),
        ("was the man allowed to park there", "allowed"),
        ("did it arrive?", "no earlier question"),
        ("how long did she stay at the gate", "no earlier question"),
        ("were there two red cars at the gate", "only count"),
        ("did 3 men come to the gate", "only count"),
        ("was there a group of people at the gate", "only count"),
        ("did the white van come again", '"again"'),
        ("how come nobody was at the gate?", '"nobody"'),
        ("is there any car but no people", '"but"'),
        ("did the man speak to the driver", '"speak to"'),
        ("was a child there by himself", '"himself"'),
        ("did anyone come to the gate twice", "only count"),
        ("was there just one car", "only count"),
        ("when did the second car come", "none in between"),
        ("did a car come every day this week", "always"),
        ("was everybody at the gate", "always"),
        ("was the car at the gate all night", "all the time"),
        ("did anyone go from the gate to the yard", "camera to another"),
        ("and at the gate?", "no earlier question"),
        ("how many of them were cars", "no earlier question"),
        ("was that a man or a woman", "no earlier question"),
        ("did she take the car", "no earlier question"),
        ("what did the driver say", "not who spoke"),
        ("was the fence wet", "how things were"),
        ("is everything all right in the yard", "how things are"),
        ("when was the first car and when the last one there", "question at a time"),
        ("how many people came and when did the bus leave", "question at a time"),
        ("was anybody at the gate tonight", "not come yet"),
        ("was the yard quiet", '"quiet"'),
        ("a man in red and a man in blue", "which colour"),
        ("a red car and a blue one", "which colour"),
        ("did a car come while the bus was there", '"while"'),
        ("what is the meaning of life?", "understand"),
        ("how does it work", "understand"),
        ("", "understand"),
        ("?!", "understand"),
        ("tell me a very long story of wonder and love and loss", "understand"),
        ("was camera 99 dark", "Which one"),
        (f"how many people {' '.join(f'w{n}' for n in range(20))}", "too much"),
        ("people at camera garage", "Which one"),
        ("a red car and a blue truck", "which colour"),
        ("how many people before monday", "read the time"),
        ("how many people at half past", "read the time"),
        ("did a person come after the storm yesterday", '"after"'),
    ],
)
def test_unsupported_questions_are_refused_with_a_reason(text: str, why: str) -> None:
    with pytest.raises(InvalidEventRequest, match=why):
        read(text)


def test_refusal_has_examples() -> None:
    with pytest.raises(UnsupportedQuestion, match="You can ask"):
        read("whose car was it?")


def test_colours_are_those_of_the_detector() -> None:
    assert frozenset(NAMED) == COLOURS


@pytest.mark.parametrize("word", ["кошки", "bäume"])
def test_words_of_other_languages_are_left_for_models(word: str) -> None:
    plan = read(f"how many {word} today")
    assert (plan.intent, plan.words) == (Intent.COUNT, (word,))
    assert word in plan.description


@pytest.mark.parametrize(
    "text", ["unlock the gate", "whose car is it", "will a car come", "and yesterday?"]
)
def test_no_model_may_try_actions_names_the_future_or_lone_fragments(text: str) -> None:
    with pytest.raises(ImpossibleQuestion):
        read(text)


def test_it_needs_a_citation() -> None:
    with pytest.raises(ImpossibleQuestion, match="no event"):
        parse_question("where did it go?", cameras=CAMERAS, now_us=NOW, previous=read("cars"))


@pytest.mark.parametrize(
    ("time", "start"),
    [("this evening", "25T17:00"), ("this morning", "25T06:00"), ("at 1 this morning", "26T00:45")],
)
def test_day_lasts_until_dawn(time: str, start: str) -> None:
    now_us = parse_time("2026-12-26T01:30:00Z")
    plan = parse_question(f"did anybody come {time}?", cameras=[], now_us=now_us)
    assert plan.from_us == parse_time(f"2026-12-{start}:00Z")
