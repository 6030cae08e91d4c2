"""Summaries, comparisons, follow-ups, proposed alerts, and answers by pictures."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock
from zoneinfo import ZoneInfo

import pytest
from tests.unit.ask.test_service import NOW, FakeData, ask, cited, person, said

from kilocam.ask import CameraRule, Plan, RecordedFootage
from kilocam.core import Gap, GapCause
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events import HitCount, matches_filter
from kilocam.events.reports.digest.anomalies import (
    Anomaly,
    AnomalyKind,
    EventCountSeries,
    PartOfDay,
)
from kilocam.events.reports.digest.daily_digest import DigestAnomaly
from kilocam.events.types import SimilarEvent
from kilocam.events.visual_search.embeddings.same_object import SameObjects
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    PictureModels,
    PictureResult,
)

MIDNIGHT = NOW // DAY_US * DAY_US
"""It is 14:13."""


def at(name, hour, label="person", camera="door-0", seconds=20, colour="red"):
    """An event at an hour of today; negative hours are yesterday's."""
    ago_s = (NOW - MIDNIGHT) // 10**6 - int(hour * 3600)
    return replace(person(name, ago_s, ago_s - seconds, colour), label=label, camera=camera)


def gap(from_hour, to_hour):
    start_us, end_us = (MIDNIGHT + hour * HOUR_US for hour in (from_hour, to_hour))
    return Gap(start_us=start_us, end_us=end_us, cause=GapCause.TIMED_OUT)


class House(FakeData):
    """Filters like the database. A model says yes to `shown`, and has no time for `unchecked`."""

    def __init__(self, *events, shown=None, unchecked=0):
        super().__init__(2, sorted(events, key=lambda each: -each.start_us))
        self.shown, self.unchecked, self.requests = shown, unchecked, []

    async def events(self, wanted, *, newest_only=False):
        return [
            each
            for each in self.found
            if matches_filter(wanted, each)
            and (wanted.from_us or 0) <= each.end_us
            and each.start_us < wanted.to_us
            and set(wanted.text.split()) <= set(each.text.split())
        ], True

    async def event(self, id_):
        return next(each for each in self.found if each.id == id_)

    async def similar_events(self, id_, limit, wanted):
        found = [SimilarEvent(event=e, likeness=0.8) for e in self.found if e.id != id_]
        return SameObjects(found=tuple(found[:limit]), likely=0.7)

    async def route(self, id_):
        return [each for each in self.found[::-1] if each.label == "person"], 0

    async def footage(self, camera, from_us, to_us):
        gaps = tuple(each for each in self.gaps if each.start_us < to_us and each.end_us > from_us)
        return RecordedFootage(share=0.5 if gaps else 1.0, gaps=gaps)

    async def analysis(self, cameras, from_us):
        looked = 1 + (NOW - from_us) // 10**6
        found = await super().analysis(cameras, from_us)
        return [replace(each, windows=replace(each.windows, looked=looked)) for each in found]

    async def picture_models(self):
        return (
            PictureModels()
            if self.shown is None
            else PictureModels(text_image="sorter", vision="eye")
        )

    async def check_pictures(self, request, report):
        self.requests.append(request)
        good = tuple(each for each in request.events if each in self.shown)
        rest = {"rejected_count": len(request.events) - len(good) - self.unchecked}
        if not request.is_english:
            return PictureResult(likely=good, models=("sorter",), **rest)
        return PictureResult(
            confirmed=good,
            unchecked_count=self.unchecked,
            models=("eye",),
            sent_count=len(request.events),
            **rest,
        )

    caption = ActionCaption(text="He is walking.", language="en", model="eye", picture_count=1)

    async def caption_action(self, event, request):
        self.requests.append(event)
        return self.caption

    async def look_now(self, camera, question, limit_s):
        return bool(self.shown), NOW


# -- summaries -------------------------------------------------------------------------------------

BEAR = at("bear", 3, "bear")


class Eventful(House):
    async def digest(self, day, zone, cameras):
        series = EventCountSeries(
            camera="door-0",
            label="bear",
            part=PartOfDay.NIGHT,
            count=1,
            whole=True,
            earlier=(0,) * 7,
            watched=(True,) * 7,
        )
        unusual = Anomaly(series=series, kind=AnomalyKind.NEW, ordinary=0.1)
        return SimpleNamespace(
            top=(),
            day=day,
            compared=7,
            from_us=MIDNIGHT,
            to_us=MIDNIGHT + DAY_US,
            unusual=[DigestAnomaly(unusual=unusual, event=BEAR)],
        )

    async def alerts(self, wanted):
        return [SimpleNamespace(search="Visitors", event=self.found[1], not_checked=False)]


def test_summary_has_the_important_first_and_folds_routine():
    crowd = [at(f"p{hour}", hour) for hour in range(6, 14)]
    rare = [BEAR, at("dog", 9.5, "dog"), at("back", 10, camera="door-1")]
    data = Eventful(*crowd, *rare, at("night", 3), at("late", 4), said("hello", 100))
    data.gaps = (gap(1, 2),)
    reply = ask("what happened today?", data)
    sections = {each.kind: each for each in reply.sections}
    assert list(sections) == [
        "important",
        "incidents",
        "routine",
        "unusual",
        "alerts",
        "speech",
        "totals",
        "gaps",
    ]
    assert reply.answer.count("01:00 to 02:00") == 1
    assert "bear" in sections["unusual"].text
    assert '"hello"' in sections["speech"].text
    assert reply.headline.count("(in the small hours;") == 2
    assert sections["important"].events == [at("late", 4), at("night", 3)]
    assert sections["incidents"].events == rare[1:]
    assert "Also seen: an animal" in sections["important"].text
    assert sections["routine"].text == "Routine: door-0 (9)."
    assert {"bear", "dog", "back", "hello"} <= set(cited(reply))


def test_unusual_needs_earlier_days_and_lies_in_the_period():
    assert "I need 3 days before" in ask("anything unusual today?", House(BEAR)).answer
    reply = ask("anything unusual in the last hour?", Eventful(BEAR, at("a", 14), at("b", 13.5)))
    assert "bear" not in reply.answer


def test_camera_that_never_answered_has_not_begun_to_record():
    class Dark(House):
        async def footage(self, camera, from_us, to_us):
            so_far = Gap(start_us=from_us, end_us=to_us - 3_000_000, cause=GapCause.UNKNOWN)
            return RecordedFootage(share=0.0, gaps=(so_far,))

    assert "Nothing was recorded" in ask("what happened today?", Dark()).answer


def test_away_begins_at_the_last_visit():
    data, question = House(at("old", 9), at("new", 13)), "what happened while I was away?"
    assert cited(ask(question, data, last_visit_us=NOW - 2 * HOUR_US)) == ["new"]
    foreign = "War ein Mann mit Dudelsack da, während ich weg war?"
    plan = ask(foreign, data, last_visit_us=NOW - HOUR_US).plan
    assert ("is_foreign" in plan.options, plan.start.timestamp() * 1e6) == (True, NOW - HOUR_US)
    assert "don't know when you left" in ask(question, data).answer


# -- comparisons -----------------------------------------------------------------------------------

MORE = "were there more people today than yesterday?"


def test_comparison_also_counts_yesterday_up_to_the_same_time():
    data = House(at("a", 9), at("b", 10), at("c", -14), at("d", -4), at("e", -3))
    answer = ask(MORE, data).answer
    assert answer.startswith("Fewer: 2 people today, against 3 people yesterday.")
    assert "same length: 1 person" in answer


def test_comparison_with_a_gap_is_not_proven():
    data = House(at("a", 9))
    data.gaps = (gap(-20, -2),)
    answer = ask(MORE, data).answer
    assert "not proven" in answer
    assert not answer.startswith("More")


def test_both_sides_of_a_comparison_share_the_limit_of_pictures():
    data = House(at("a", 9), at("b", 10), at("c", -9), shown=[])
    ask("were there more people with hats today than yesterday?", data)
    assert [each.sent_count for each in data.requests] == [0, 2]


def test_description_is_not_compared_without_a_model():
    assert ask("were there more people with hats today than yesterday?", House(at("a", 9))).refused


@pytest.mark.parametrize(
    ("question", "zone", "begins", "cites"),
    [
        ("what was the busiest hour today?", "UTC", "Busiest: 09:00 to 10:00 (3)", "cba"),
        ("what was the busiest hour today?", "Asia/Kolkata", "Busiest: 15:00 to 16:00 (3)", "dcb"),
        ("which camera was the busiest today?", "UTC", "Busiest: door-0 (3)", "cba"),
        ("which day was the busiest?", "UTC", "Busiest: today (4)", "dcba"),
    ],
)
def test_busiest(question, zone, begins, cites):
    data = House(at("a", 9.1), at("b", 9.6), at("c", 9.7), at("d", 10.2, camera="door-1"))
    reply = ask(question, data, zone=ZoneInfo(zone))
    assert reply.answer.startswith(begins)
    assert cited(reply) == list(cites)


def test_all_cameras_that_tie_are_the_busiest():
    data = House(at("a", 9.1), at("b", 10.2, camera="door-1"))
    reply = ask("which camera was the busiest today?", data)
    assert reply.headline == "Busiest: door-0 (1) and door-1 (1)."
    assert "Next" not in reply.answer


@pytest.mark.parametrize("question", ["what happened today?", "anything unusual today?"])
@pytest.mark.parametrize(
    ("looked", "skipped"),
    [(0, {}), (0, {"failed": 900}), (9, {"overload": 900}), (900, {"away": 90})],
)
def test_summary_denies_nothing_of_footage_that_is_not_analysed(question, looked, skipped):
    class Behind(House):
        async def digest(self, day, zone, cameras):
            return None

        async def alerts(self, wanted):
            return []

        async def analysis(self, cameras, from_us):
            found = await super().analysis(cameras, from_us)
            counts = {"looked": looked, "skipped": skipped} if from_us < NOW else {"looked": 0}
            return [replace(each, windows=replace(each.windows, **counts)) for each in found]

    reply = ask(question, Behind())
    assert "not analysed" in reply.headline
    assert "was seen" not in reply.answer


def test_hour_without_footage_is_not_the_quietest():
    data = House(at("a", 5))
    data.gaps = (gap(0, 5),)
    assert ask("what was the quietest hour today?", data).answer.startswith("Quietest: 06:00 to")


# -- follow-ups ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("question", "part", "cites"),
    [
        ("and door-1?", "The last person at door-1", ["later"]),
        ("what about cars?", "The last car at door-0", ["car"]),
        ("what colour was it?", "in green", ["last"]),
        ("how long did he stay?", "45 s", ["last"]),
        ("where did he go next?", "Probably", ["later"]),
        ("tell me more about that one", "10:00:45", ["last"]),
        ("was he wearing a hat?", "Probably yes", ["last"]),
        ("how many cars were there today?", "1 car today", ["car"]),
    ],
)
def test_follow_up(question, part, cites):
    last = at("last", 10, seconds=45, colour="green")
    others = at("first", 9), at("later", 11, camera="door-1"), at("car", 12, "car")
    data = House(last, *others, shown=[last])
    reply = ask(question, data, previous=ask("when was the last person at door-0?", data).plan)
    assert part in reply.answer
    assert cited(reply) == cites


@pytest.mark.parametrize(
    ("start", "step", "lead", "order"),
    [
        ("when was the last car?", "and before that?", "Before that: ", "cba"),
        ("when was the first car today?", "the next one", "After that: ", "bcd"),
        ("Wann kam das letzte Auto?", "Und davor?", "Davor: ", "cba"),
    ],
)
def test_follow_ups_step_through_events_by_arrival(start, step, lead, order):
    long_stay = at("a", 8, "car", seconds=3 * 3600)
    data = House(long_stay, at("b", 9, "car"), at("c", 10, "car"), at("d", 12, "car"), at("e", 11))
    reply = ask(start, data)
    for name in order:
        reply = ask(step, data, previous=reply.plan)
        assert cited(reply) == [name]
        assert reply.answer.startswith(lead)
    assert cited(ask(step, data, previous=reply.plan)) == []


def test_events_with_the_same_start_are_neighbours():
    data = House(at("a", 9), at("b", 9))
    first = ask("when was the first person today?", data)
    second = ask("and then?", data, previous=first.plan)
    assert sorted(cited(first) + cited(second)) == ["a", "b"]
    assert "No further person" in ask("and then?", data, previous=second.plan).answer


def test_event_before_names_the_gap_in_between():
    data = House(at("a", 8, seconds=4 * 3600), at("b", 12))
    last = ask("when was the last person at door-0?", data)
    data.gaps = (gap(9, 10),)
    assert "09:00" in ask("and before that?", data, previous=last.plan).answer


@pytest.mark.parametrize("label", ["car", "truck"])
def test_van_is_chosen_by_its_picture(label):
    van = at("van", 9, label)
    reply = ask("when was the last van?", House(van, at("car", 10, "car"), shown=[van]))
    assert cited(reply) == ["van"]
    assert "can't recognise" not in reply.answer


@pytest.mark.parametrize(("left_s_ago", "is_there"), [(5, True), (300, False)])
def test_picture_answer_says_yes_only_to_what_is_still_there(left_s_ago, is_there):
    van = replace(person("van", 600, left_s_ago, "white"), label="car")
    reply = ask("is there a van?", House(van, shown=[van]))
    assert cited(reply) == ["van"]
    assert reply.answer.startswith("Yes.") == ("1 still there" in reply.answer) == is_there


@pytest.mark.parametrize("kind", ["van", "taxi"])
def test_car_is_not_called_a_van_without_a_model(kind):
    data = House(at("car", 10, "car"))
    reply = ask(f"was there a {kind} today?", data)
    assert reply.answer.startswith("Perhaps.")
    assert f'"{kind}"' in reply.answer
    assert reply.missing_model
    assert ask(f"was it a {kind}?", data, previous=ask("the last car", data).plan).refused


@pytest.mark.parametrize(
    ("more", "part"),
    [
        ({"options": ["newest"]}, "so far"),
        ({"min_seconds": 60}, "at least 1 min"),
        ({"hours": {"start": "22:00"}}, "from 22:00"),
    ],
)
def test_line_ignores_no_condition(more, part):
    data = House()
    data.stored_rules = [CameraRule(camera="door-0", name="entry", kind="line")]
    unfiltered = HitCount(rule="entry", kind="line", direction=None, label="person", hits=777)
    data.hit_counts = AsyncMock(return_value=[unfiltered])
    plan = Plan(intent="count", cameras=["door-0"], words=["entry"], **more)
    answer = ask("", data, plan=plan).answer
    assert (part in answer, "777" in answer) == (True, False)


def test_plan_gives_the_same_answer_and_can_be_changed():
    data = House(at("a", 9), at("b", 10, colour="blue"))
    reply = ask("how many people in red were there today?", data)
    assert ask("", data, plan=reply.plan).answer == reply.answer
    assert cited(ask("", data, plan=reply.plan.model_copy(update={"words": ("blue",)}))) == ["b"]


# -- pictures --------------------------------------------------------------------------------------

HAT, PLAIN = at("hat", 9), at("plain", 10)


@pytest.mark.parametrize(
    ("question", "begins"),
    [
        ("was there a man with a hat today?", "Yes. At least 1 event"),
        ("was there a man in a yellow coat today?", "Yes. At least 1 event"),
        ("how many people with a hat were there today?", "At least 1 event"),
        ("when was the last man with a hat?", "The last person"),
        ("did someone steal a package today?", "Perhaps."),
    ],
)
def test_model_chooses_the_events_and_is_named(question, begins):
    reply = ask(question, House(HAT, PLAIN, shown=[HAT]))
    assert reply.answer.startswith(begins)
    assert "eye" in reply.answer
    assert (cited(reply), reply.by, reply.refused) == (["hat"], "eye", False)


def test_no_match_is_said_of_the_checked_pictures_only():
    reply = ask("was there a man with a hat today?", House(HAT, PLAIN, shown=[], unchecked=1))
    assert reply.answer.startswith("I can't tell: I found 2 people")
    assert "The one picture that was checked" in reply.answer
    assert "may show it too" in reply.answer
    assert (reply.unchecked, cited(reply)) == (1, ["plain", "hat"])


def test_thing_without_a_class_may_be_missed():
    assert "I only check pictures of" in ask("find packages", House(PLAIN, shown=[])).answer
    assert ask("find packages", House(shown=[])).refused


def test_one_person_is_the_last_that_fits():
    data = House(HAT, PLAIN, shown=[HAT, PLAIN])
    reply = ask("how long did the man in the red jacket stay?", data)
    assert "the last of 2" in reply.answer
    assert cited(reply) == ["plain"]


def test_one_person_is_the_clearest_match():
    class Sure(House):
        async def check_pictures(self, request, report):
            return replace(await super().check_pictures(request, report), clearest=HAT)

    reply = ask(
        "how long did the man in the red jacket stay?", Sure(HAT, PLAIN, shown=[HAT, PLAIN])
    )
    assert "the clearest of 2" in reply.answer
    assert cited(reply) == ["hat"]


def test_missing_model_is_named():
    assert ask("man with a ladder", House(PLAIN)).missing_model == "smolvlm-256m"
    assert not ask("people in red", House(PLAIN)).missing_model


def test_class_is_not_called_unknown():
    assert 'recognise "a person with a dog"' in ask("person walking a dog", House(PLAIN)).answer


def test_other_language_is_searched_by_description():
    data = House(HAT, PLAIN, shown=[HAT])
    reply = ask("戴帽子的人", data)
    assert "did not understand its times" in reply.answer
    assert (cited(reply), reply.refused) == (["hat"], False)
    assert [each.description for each in data.requests] == ["戴帽子的人"]
    assert ask("昨天来了几个人\uff1f", data).refused


def test_foreign_speech_may_contain_the_word():
    data = House(replace(said("a", 100), text=""))
    assert "another language" in ask("did anyone say help today?", data).answer


def test_look_now_needs_a_model_and_one_camera():
    question = "is the gate open at door-1?"
    reply = ask(question, House(shown=[HAT]))
    assert reply.answer.startswith("Probably yes")
    assert [(each.camera, each.at_us) for each in reply.pictures] == [("door-1", NOW)]
    assert ask(question, House()).missing_model
    unplaced = ask("is the gate open?", House(shown=[HAT]))
    assert (unplaced.refused, len(unplaced.pictures)) == (True, 2)


# -- proposed alerts -------------------------------------------------------------------------------

HELMET = "Tell me when a worker has no helmet at door-0 after 10 pm"


def test_proposal_shows_what_it_would_have_found_yesterday():
    bare = [at("late", -1), at("noon", -12), at("today", 1), at("other", -1, camera="door-1")]
    reply = ask(HELMET, House(*bare, at("helmet", -1.5), shown=bare))
    assert "would have found 1 event" in reply.answer
    assert (cited(reply), reply.plan.hours.start, reply.plan.start) == (["late"], "22:00", None)


def test_proposal_counts_only_long_stays():
    data = House(at("short", -5), at("long", -6, seconds=200))
    assert cited(ask("tell me when someone stays for more than 2 minutes", data)) == ["long"]


def test_proposal_measures_the_stay_in_the_zone():
    passing, waiting = (replace(at(n, -5, seconds=200), zones=("lawn",)) for n in "pw")

    class Garden(House):
        async def zone_visits(self, events):
            return {
                (each.id, "lawn"): [(each.start_us, each.start_us + seconds * 10**6)]
                for each, seconds in ((passing, 5), (waiting, 150))
            }

    data = Garden(passing, waiting)
    data.stored_rules = [CameraRule(camera="door-0", name="lawn", kind="zone")]
    assert cited(ask("tell me when someone is on the lawn for over 2 minutes", data)) == ["w"]


def test_proposal_leaves_out_a_car_that_was_parked_before_its_hours():
    cars = (
        replace(at(n, h, "car", seconds=-h * 3600), still=True) for n, h in (("a", -9), ("b", -1))
    )
    assert cited(ask("tell me when a car is there after 10 pm", House(*cars))) == ["b"]


def test_absence_is_proposed_with_its_deadline():
    assert "no people. It fires at 09:00" in ask("notify me if nobody comes by 9", House()).answer


def test_remainder_without_a_model_is_refused():
    reply = ask(HELMET, House())
    assert (reply.refused, reply.missing_model, reply.plan.intent) == (
        True,
        "smolvlm-256m",
        "alert",
    )
