"""No wording gets a confident answer to another question."""

from dataclasses import replace

import pytest
from tests.unit.ask.test_service import FakeData, TalkingModel, ask, cited, person

from kilocam.core import Gap, GapCause
from kilocam.events.search.query_parser import stored_labels


class Street(FakeData):
    """People and cars, filtered like a list of events."""

    def __init__(self, *more):
        super().__init__(2, [*more, person("a", 60, 30), replace(person("b", 90, 80), label="car")])

    async def cameras(self):
        first, second = await super().cameras()
        return [replace(first, name="Cash desk", groups=("Shop",)), replace(second, name="Till")]

    async def events(self, wanted, *, newest_only=False):
        labels = stored_labels(wanted.labels)
        return [
            each
            for each in self.found
            if (not labels or each.label in labels)
            and set(wanted.text.split()) <= set(each.text.split())
        ], True


@pytest.mark.parametrize(
    ("question", "begins"),
    [
        ("Did someone walk a dog today?", "No dog was seen"),
        ("Was there a person on a bike today?", "No cyclist was seen"),
        ("Did anyone pick up the bag?", "No bag was seen"),
        ("was there a woman with a dog or a cat?", "No cat or dog was seen"),
        ("were there cars and trucks today?", "No truck was seen"),
        ("did a dog walker come?", "No dog was seen"),
        ("is there a cat on the car?", "No cat was seen"),
        ("any people with luggage?", "No suitcase was seen"),
        ("was there a sign on the car?", "No sign was read"),
        ("Did anyone get into the car?", "Perhaps. There were 1 car and 1 person"),
        ("Did anyone look into the car today?", "Perhaps. There"),
        ("was a woman in or near the car?", "Perhaps. There"),
        ("was there a man with a dog or a car?", "Perhaps. There"),
        ("was there a dog or a person?", "Yes. There were no dogs and 1 person"),
        ("were there any dogs, cats or cars today?", "Yes."),
        ("was there a bus at the till or a car?", "Yes."),
        ("any movement?", "Yes."),
        ("did anyone see a person?", "Yes."),
    ],
)  # fmt: skip
def test_yes_needs_classes_that_are_joined_by_or(question, begins):
    reply = ask(question, Street())
    assert reply.answer.startswith(begins)
    assert bool(reply.citations) is not begins.startswith("No ")


@pytest.mark.parametrize(
    "question",
    [
        "find all forklifts", "package at the till", "amazon delivery driver at the till",
        "raccoon last night", "show me parcels", "wheelchair", "list every ladder",
        "search for smoke today", "FedEx car",
    ],
)  # fmt: skip
def test_thing_that_cannot_be_seen_is_refused(question):
    reply = ask(question, Street())
    assert reply.refused
    assert reply.answer.startswith("I can't recognise")


def test_answer_none_names_the_words_that_it_left_out():
    assert ask("was there a dog with a collar?", Street()).answer.endswith('I left out "collar".')


ALERTS = [
    "Tell me when a person is at the till", "Let me know when the dog is in the shop",
    "Notify me when a car pulls in", "Ping me if someone hangs around for more than 2 minutes",
    "Hi, could you please tell me if a car is parked at the till?", "text me whenever people come",
    "I want to know when someone walks by", "I'd like to be notified of cars", "watch for dogs",
    "keep an eye out for a red car", "If a person shows up, let me know", "warn me about people",
    "tell me as soon as anyone is detected", "give me an alert when there is a car tonight",
    "let me know next time the dog is there", "wake me up if somebody is at the till after 11 pm",
    "can I get a notification for people?", "tell me when someone has arrived",
]  # fmt: skip
FOLLOW_UPS = [
    "What about the till?", "how about yesterday?", "And yesterday?", "Only the white ones",
    "Tell me more about that one", "Where did he go next?", "same for the till", "at the till?",
    "the red ones", "show me more", "when was that?", "how many yesterday?", "how many were red?",
    "what colour?", "was it red?", "how long did that person stay?", "show me the clip",
    "ok, what about cars?", "just the cars", "now the till", "any others?", "where?",
]  # fmt: skip


@pytest.mark.parametrize("question", ALERTS)
def test_alert_is_only_proposed(question):
    reply = ask(question, Street())
    assert reply.plan.intent == "alert"
    assert "until you confirm" in reply.answer or reply.missing_model


@pytest.mark.parametrize("question", FOLLOW_UPS)
def test_follow_up_without_a_previous_plan_is_refused(question):
    chat = TalkingModel()
    reply = ask(question, Street(), chat.model)
    assert (reply.refused, reply.citations, reply.plan, chat.requests) == (True, (), None, [])
    assert "remember" in reply.answer


@pytest.mark.parametrize(
    ("question", "begins"),
    [
        ("Give me a recap of today", "A person"), ("quick rundown please", "A person"),
        ("Catch me up on everything since monday", "A person"), ("sum up today", "A person"),
        ("What did I miss today?", "A person"), ("a report for today", "A person"),
        ("tell me when the last car came", "The last car"),
        ("tell me if anyone has been here today", "Yes."),
        ("tell me when a car arrived today", "1 car today"),
        ("white car", "No white car"), ("white van today?", "No white car"),
        ("What is the current status of my cameras?", "2 cameras: Cash desk recording; Till rec"),
        ("how many people walked past the till in the last hour?", "1 person at Till"),
        ("was there a sign that said wet floor?", "No sign with"),
        ("camera status", "2 cameras"), ("how are my cameras doing?", "2 cameras"),
        ("status of the till", "1 camera: Till"), ("system health", "2 cameras"),
        ("was the cash desk offline today?", "From "),
        ("Were there more cars today than yesterday?", "Found: 1 car today"),
        ("cars on monday vs tuesday", "Found: "),
        ("Did the car get out of the shop?", "Perhaps."),
        ("how many people were at till today?", "1 person at Till today"),
        ("how many people were in the shop today?", "1 person at the Shop cameras today"),
        ("was a car next to the till?", "Yes. A car"),
        ("people at camera garage",
         'I cannot tell which camera shows "garage". Which one: Cash desk or Till?'),
    ],
)  # fmt: skip
def test_wording_is_understood(question, begins):
    assert ask(question, Street()).answer.startswith(begins)


@pytest.mark.parametrize(
    "question",
    ["was anybody there?", "find people", "when was the last car?", "which camera saw a car?",
     "what happened?", "when were cars there?", "how long was the car there?",
     "was the shop recording?", "was there a dog?"],
)  # fmt: skip
def test_answers_show_names_and_cite_ids(question):
    data = Street()
    data.gaps = (
        Gap(start_us=data.found[1].start_us, end_us=data.found[1].end_us, cause=GapCause.TIMED_OUT),
    )
    reply = ask(question, data)
    assert "door-" not in reply.answer + reply.coverage
    assert "Cash desk" in reply.coverage
    assert {each.camera for each in (*reply.citations, *reply.cameras)} <= {"door-0", "door-1"}


@pytest.mark.parametrize(
    "question", ["The recent events of the past hour", "show me the last 5 people today"]
)
def test_recent_events_are_the_newest(question):
    reply = ask(question, Street(*(person(f"n{n:02}", n + 1, n) for n in range(12))))
    assert cited(reply)[:2] == ["n00", "n01"]


@pytest.mark.parametrize(
    ("question", "requests"),
    [("How many people were at the till today?", 0), ("did anybody walk by?", 0),
     ("was there a dog?", 0), ("which cameras are offline?", 0), ("was a man near a car?", 0),
     ("how fast was the car?", 1)],
)  # fmt: skip
def test_model_is_asked_only_if_the_question_is_not_understood(question, requests):
    chat = TalkingModel()
    reply = ask(question, Street(), chat.model)
    assert (len(chat.requests), reply.by) == (requests, "built-in")


def test_class_word_does_not_hide_speech():
    text = "the blue suitcase is near the fountain"
    speech = replace(person("s", 9, 8), label="speech", text=text, colours=())
    for question in ("suitcase near the fountain", "was there a blue suitcase near the fountain?"):
        reply = ask(question, Street(speech))
        assert cited(reply) == ["s"]
        assert reply.answer.startswith("Perhaps")
