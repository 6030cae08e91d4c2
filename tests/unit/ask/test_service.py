"""Answers to whole questions, with fake data instead of a database and footage."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import Any
from uuid import UUID

import pytest
from testlib.clock import FakeClock

from kilocam.ask import (
    AnalysisCoverage,
    AskService,
    CameraRule,
    CameraState,
    Citation,
    Question,
    RecordedFootage,
    Reply,
    ReportStep,
    RewordingModel,
    Step,
)
from kilocam.ask.reads.types import RecognitionSetup
from kilocam.core import Gap, GapCause, Span
from kilocam.events import Event, EventFilter, HitCount, RuleHit, SearchMatch
from kilocam.events.types import CameraWindowCounts, ChangeCursor
from kilocam.events.visual_search.picture_checks.types import PictureModels
from kilocam.fleet.rules import CameraZone

NOW = 1_790_000_000_000_000


class FakeData:
    """Cameras that are fully recorded and analysed, and some events."""

    def __init__(self, cameras: int, events: Sequence[Event] = ()) -> None:
        self.names = [f"door-{n}" for n in range(cameras)]
        self.found = events
        self.found_all = True
        self.wanted: list[EventFilter] = []
        self.states: dict[str, str] = {}
        """States of cameras that do not record."""
        self.added_us = NOW - 10 * 86_400_000_000
        self.gaps: tuple[Gap, ...] = ()
        self.last_look_us = NOW
        self.stored_rules: list[CameraRule] = []
        self.unheard: list[Span | None] = []
        """Results of successive calls; later calls return nothing."""

    async def cameras(self) -> Sequence[CameraState]:
        return [
            CameraState(id=n, created_us=self.added_us, state=self.states.get(n, "recording"))
            for n in self.names
        ]

    async def events(
        self, wanted: EventFilter, *, newest_only: bool = False
    ) -> tuple[Sequence[Event], bool]:
        self.wanted.append(wanted)
        return () if wanted.text else tuple(self.found), self.found_all

    async def search(self, query: str, wanted: EventFilter, limit: int) -> Sequence[SearchMatch]:
        return ()

    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        return RecordedFootage(share=0.5 if self.gaps else 1.0, gaps=self.gaps)

    async def analysis(self, cameras: Sequence[str], from_us: int) -> Sequence[AnalysisCoverage]:
        span = self.unheard.pop(0) if self.unheard else None
        return [
            AnalysisCoverage(
                windows=CameraWindowCounts(camera=each, looked=9, last_look_us=self.last_look_us),
                unanalysed_audio=(span,) if span else (),
            )
            for each in self.names
        ]

    async def rules(self, camera: str) -> Sequence[CameraRule]:
        return self.stored_rules

    silent: Sequence[str] = ()

    def focus(self, cameras: Sequence[str]) -> None:
        pass

    def silent_regions(self) -> Sequence[str]:
        return self.silent

    async def picture_models(self) -> PictureModels:
        return PictureModels()

    async def with_statuses(self, cameras):
        return cameras

    setup = RecognitionSetup()

    async def recognition_setup(self) -> RecognitionSetup:
        return self.setup

    drawn: Sequence[CameraZone] = ()

    async def drawn_rules(self) -> Sequence[CameraZone]:
        return self.drawn

    async def preview(self, condition) -> None:
        """There is no matcher."""

    async def zone_names(self) -> Sequence[str]:
        return [each.name for each in self.stored_rules if each.kind == "zone"]

    async def paths(self, events):
        return {}

    async def digest(self, day, zone, cameras) -> None:
        """No day is stored."""

    async def alerts(self, wanted: EventFilter) -> tuple[()]:
        return ()

    def cite(self, events: Sequence[Event]) -> tuple[Citation, ...]:
        return tuple(
            Citation(camera=each.camera, start="", end="", event_id=each.id, clip_url="")
            for each in events
        )

    async def event(self, id_: str) -> Event:
        raise AssertionError(id_)

    async def known_plates(self) -> None:
        """Plates are switched off."""

    async def similar_events(self, id_: str, limit: int, wanted: EventFilter) -> None:
        raise AssertionError(id_)

    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[HitCount]:
        raise AssertionError(rule)

    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[RuleHit]:
        raise AssertionError(rule)


class TalkingModel:
    """A model that always gives the same answer."""

    def __init__(self, answer: str = "Yes.") -> None:
        self.answer = answer
        self.requests: list[str] = []
        self.model = RewordingModel(self, 30_000)

    def name(self) -> str:
        return "m"

    async def complete(self, prompt, text: str) -> str:
        self.requests.append(text)
        return self.answer


def cited(reply: Reply) -> list[str]:
    """The names that `person` has put into the ids."""
    return [UUID(each.event_id).bytes.decode().strip() for each in reply.citations]


def person(id_: str, start_s: int, end_s: int, colour: str = "red") -> Event:
    """Return an event; its start and end are seconds before now."""
    id_ = str(UUID(bytes=id_.ljust(16).encode()))
    start_us, end_us = (NOW - at * 1_000_000 for at in (start_s, end_s))
    return Event(
        id=id_,
        camera="door-0",
        label="person",
        colours=(colour,),
        start_us=start_us,
        end_us=end_us,
        text="",
        description="",
        described_by="",
        score=0.9,
        still=False,
        best_us=start_us,
        box=(0.4, 0.4, 0.2, 0.2),
        zones=(),
        changed=ChangeCursor(1, id_),
    )


def ask(
    question: str,
    tools: FakeData,
    model: RewordingModel | None = None,
    tell: ReportStep = lambda _: None,
    model_s: float = 40.0,
    **more: Any,
) -> Reply:
    asking = AskService(model, FakeClock(wall_us=NOW), model_s=model_s, hearing_s=0)
    return asyncio.run(asking.ask(Question(text=question, **more), lambda *_: tools, tell))


@pytest.mark.parametrize(("cameras", "proven"), [(20, True), (21, False)])
def test_model_answer_none_is_qualified_if_a_camera_was_not_checked(
    cameras: int, proven: bool
) -> None:
    chat = TalkingModel("was there a dog?")
    reply = ask("Y avait-il un chien?", FakeData(cameras), chat.model)
    assert reply.by == "m"
    assert ("not checked" not in reply.answer) is proven


def test_peak_counts_overlapping_events() -> None:
    tools = FakeData(1, [person("c", 20, 5), person("b", 40, 15), person("a", 60, 30)])
    reply = ask("how many people were there at the same time today?", tools)
    assert reply.answer.startswith("2 at once")
    assert set(cited(reply)) == {"a", "b"}


def test_question_about_one_person_is_refused_if_several_match() -> None:
    both = [person("b", 40, 15), person("a", 60, 30)]
    question = "how long did the woman in the red coat stay today?"
    assert ask(question, FakeData(1, both)).refused
    assert ask(question, FakeData(1, both[:1])).answer.startswith("25 s")


def test_parked_car_counts_as_present() -> None:
    """Objects that do not move are reported only every 30 s."""
    parked = replace(person("parked", 90_000, 40), label="car", still=True)
    gone = replace(person("gone", 80, 40), label="car")
    tools = FakeData(1, [gone, parked])
    reply = ask("is there a car right now?", tools)
    assert reply.answer.startswith("Yes. A car")
    assert cited(reply) == ["parked"]
    assert ask("how long has the car been there now?", tools).answer.startswith("24 h 59 min")


def test_present_tense_counts_events_that_go_on() -> None:
    tools = FakeData(1, [person("b", 40, 5), person("a", 3_600, 3_500)])
    assert ask("how many people are there?", tools).answer.startswith("1 there now.")
    assert "1 still there." in ask("is anybody there?", tools).answer
    tools.found = tools.found[1:]
    told = ask("is anybody there?", tools).answer
    assert told.startswith("None now. Earlier: A person")
    assert "half minute" in told
    assert "half minute" not in ask("was anybody there?", tools).answer


def test_long_stay_is_cut_only_at_a_time_in_the_question() -> None:
    tools = FakeData(1, [replace(person("parked", 3 * 86_400, 0), label="car")])
    assert ask("how long has the car been there?", tools).answer.startswith("72 h 0 min")
    assert ask("how long was the car there in the last hour?", tools).answer.startswith("1 h 0 min")


def test_colour_and_duration_of_the_last_person() -> None:
    tools = FakeData(1, [person("b", 40, 15, "blue"), person("a", 60, 30)])
    colour = ask("what colour was the last person?", tools)
    assert colour.answer.startswith("blue: person in blue at door-0")
    assert cited(colour) == ["b"]
    assert ask("how long was the last person there?", tools).answer.startswith(
        "25 s: person in blue"
    )


def test_right_now_counts_people_at_the_same_time() -> None:
    tools = FakeData(1, [person("c", 20, 5), person("b", 40, 15), person("a", 60, 30)])
    assert ask("how many people are there right now?", tools).answer.startswith("2 at once")


def test_clothes_give_perhaps_unless_their_colour_matches() -> None:
    tools = FakeData(1, [person("a", 60, 30)])
    assert ask("was there a man with a hat today?", tools).answer.startswith("Perhaps. A person")
    assert ask("was there a man in a red hat today?", tools).answer.startswith("Perhaps.")
    assert ask("was there a man in a red coat today?", tools).answer.startswith(
        "Yes. A person in red"
    )


@pytest.mark.parametrize(
    ("question", "begins"),
    [("was there a woman today?", "Perhaps. A person"), ("was there a man today?", "Yes. A person"),
     ("did anybody run today?", "Perhaps. A person"), ("did anybody walk by?", "Yes. A person"),
     ("how many women came today?", "Perhaps 1 person"),
     ("when did the kids leave?", "Perhaps the last person"),
     ("how many came today?", "1 event")],
)  # fmt: skip
def test_uncertain_matches_are_answered_with_perhaps(question: str, begins: str) -> None:
    assert ask(question, FakeData(1, [person("a", 60, 30)])).answer.startswith(begins)


def test_unknown_words_are_named_with_what_was_found_without_them() -> None:
    told = ask("did anybody climb the fence today?", FakeData(1, [person("a", 60, 30)]))
    assert told.refused
    assert told.answer.startswith('I can\'t recognise "climb" or "fence"')
    assert "Without it I found 1 person" in told.answer
    assert (cited(told), told.verdict) == (["a"], "cannot tell")


def test_unknown_words_do_not_matter_if_nobody_was_there() -> None:
    told = ask("did anybody climb the fence today?", FakeData(1))
    assert not told.refused
    assert told.answer.startswith("No person was seen")


def test_gap_before_a_camera_was_added_has_its_own_cause() -> None:
    day_us = 86_400_000_000
    tools = FakeData(1)
    tools.added_us = NOW - day_us // 2
    seen_us = tools.added_us + 60_000_000
    tools.gaps = (Gap(start_us=NOW - day_us, end_us=seen_us, cause=GapCause.UNKNOWN),)
    told = ask("was there a dog in the last 24 hours?", tools)
    assert "Recording at door-0 began" in told.answer
    assert [each.cause for each in told.cameras[0].gaps] == ["not added yet", "unknown"]


def test_footage_that_is_away_is_named_and_no_gap() -> None:
    class AwayData(FakeData):
        async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
            away = Gap(start_us=NOW - 600_000_000, end_us=NOW, cause=GapCause.AWAY)
            return RecordedFootage(share=1.0, gaps=(), away=(away,))

    told = ask("was there a dog in the last 24 hours?", AwayData(1))
    assert "is away" in told.answer
    assert not told.cameras[0].gaps


def test_masks_are_not_offered_as_rules() -> None:
    tools = FakeData(1, [person("a", 60, 30)])
    tools.stored_rules = [CameraRule(camera="door-0", name="left", kind="mask")]
    assert "crossed left" not in ask("did anybody go left today?", tools).answer


def test_several_zones_can_be_named() -> None:
    tools = FakeData(1, [person("a", 60, 30)])
    tools.stored_rules = [
        CameraRule(camera="door-0", name=name, kind="zone")
        for name in ("lawn", "front-lawn", "terrace")
    ]
    reply = ask("was anyone on the terrace or the front lawn today?", tools)
    assert reply.answer.startswith("Yes. A person in zone front-lawn or terrace")
    assert [each.zones for each in tools.wanted] == [("front-lawn", "terrace")]


def test_answer_says_if_only_the_newest_events_were_read() -> None:
    tools = FakeData(1, [person(f"{n}", 60, 30) for n in range(5000)])
    tools.found_all = False
    told = ask("which camera saw people today?", tools).answer
    assert told.startswith("door-0 (5000 sightings)")
    assert "only the newest" in told
    pink = ask("when was the last pink person seen?", tools).answer
    assert pink.startswith("No person in pink was seen")
    assert "newest events only" in pink


def test_no_last_event_is_not_proven_by_one_day() -> None:
    told = ask("when was the last dog here?", FakeData(1)).answer
    assert "not proven" in told
    assert "not proven" not in ask("was there a dog today?", FakeData(1)).answer


def test_camera_status_is_answered_in_sentences() -> None:
    tools = FakeData(3)
    none = ask("which cameras are offline?", tools).answer
    assert none == "No camera is offline: all are recording."
    assert ask("are all cameras recording?", tools).answer.startswith("3 cameras recording now: ")
    assert ask("is the door-1 camera offline?", tools).answer.startswith("1 camera: door-1 rec")
    tools.states = {"door-2": "offline"}
    told = ask("are all cameras recording?", tools).answer
    assert told.startswith("2 cameras recording now, 1 not: door-0 recording")


class LateAudio(FakeData):
    """Another sentence is analysed while a question waits."""

    async def analysis(self, cameras: Sequence[str], from_us: int) -> Sequence[AnalysisCoverage]:
        if not self.unheard:
            self.found = [said("b", 50)]
        return await super().analysis(cameras, from_us)


def said(id_: str, start_s: int) -> Event:
    return replace(person(id_, start_s, start_s - 2), label="speech", text=id_, colours=())


def unheard(from_s: int, to_s: int) -> Span:
    """Return a time span, in seconds before now."""
    return Span(start_us=NOW - from_s * 1_000_000, end_us=NOW - to_s * 1_000_000)


@pytest.mark.parametrize(
    ("question", "cites"),
    [
        ("what was the last thing said?", ["b"]),
        ("did anybody speak in the last minute?", ["b"]),
        ("did anybody speak in the last 5 minutes?", ["b"]),
        ("was anybody there today?", ["a"]),
    ],
)
def test_question_for_the_newest_sentence_waits_for_late_sound(
    question: str, cites: list[str]
) -> None:
    tools = LateAudio(1, [] if "speak" in question else [said("a", 300)])
    tools.unheard = [unheard(100, 0), unheard(60, 0)]
    assert cited(ask(question, tools)) == cites


@pytest.mark.parametrize("span", [(14, 0), (400, 310), (90_000, 0)])
def test_question_does_not_wait_for_recent_older_or_abandoned_sound(
    span: tuple[int, int],
) -> None:
    tools = FakeData(1, [said("a", 300)])
    tools.unheard = [unheard(*span) for _ in range(20)]
    steps: list[Step] = []
    reply = ask("what was the last thing said?", tools, tell=steps.append)
    assert cited(reply) == ["a"]
    assert "wait" not in {each.action for each in steps}


def test_model_is_not_asked_while_sound_is_late() -> None:
    tools = FakeData(1, [said("a", 300)])
    tools.unheard = [unheard(100, 0) for _ in range(20)]
    model = TalkingModel('{"intent": "summary"}').model
    reply = ask("what was the last thing said?", tools, model)
    assert (reply.refused, reply.by, reply.citations) == (True, "built-in", ())


@pytest.mark.parametrize(("ago_s", "is_late"), [(22, False), (28, True)])
def test_longest_interval_of_a_quiet_camera_is_no_delay(ago_s: int, *, is_late: bool) -> None:
    tools = FakeData(1)
    tools.last_look_us = NOW - ago_s * 1_000_000
    reply = ask("was there a person today?", tools)
    assert ("is not analysed yet" in reply.answer) == is_late
