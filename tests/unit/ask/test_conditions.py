"""Questions with the conditions of alerts, with sequences, and with a count for each unit."""

from collections import Counter
from dataclasses import replace

import pytest
from tests.unit.ask.test_answer_kinds import MIDNIGHT, House, at, gap
from tests.unit.ask.test_service import NOW, ask, cited

from kilocam.ask import PAGE_SIZE, Plan
from kilocam.ask.plan import Intent
from kilocam.core import format_time
from kilocam.core.units import HOUR_US
from kilocam.events import HitCount, RuleHit
from kilocam.events.reports.digest.daily_digest import EventCounts
from kilocam.events.visual_search.picture_checks.types import ActionCaption
from kilocam.fleet.rules import CameraZone

IN, OUT = "left_to_right", "right_to_left"
COMING_IN = {"rules": ["door"], "direction": IN}
PAUSE = {"absence": {"for_s": 1200}}
AFTER_CAR = {"order": "after", "classes": ["car"], "cameras": ["door-1"]}


def period(first, last):
    return {
        "from": format_time(MIDNIGHT + first * HOUR_US),
        "to": format_time(MIDNIGHT + last * HOUR_US),
    }


def run(data, intent, **fields):
    plan = {"intent": intent, "classes": ["person"], "cameras": ["door-0"], **period(8, 12)}
    return ask("", data, plan=Plan.model_validate(plan | fields))


class Shop(House):
    """Each camera has a line `door`. An event crosses it once a second, from its 5th second on."""

    drawn = tuple(
        CameraZone(camera=each, name="door", title="Shop door", kind="line", classes=())
        for each in ("door-0", "door-1")
    )

    def __init__(self, *crossings):
        super().__init__(*(event for event, *_ in crossings))
        self.crossings = crossings

    def _hits(self, rule, from_us, to_us):
        return [
            RuleHit(
                rule="door",
                kind="line",
                version=1,
                at_us=at_us,
                event=event.id,
                label=event.label,
                direction=way,
            )
            for event, *ways in self.crossings
            for second, way in enumerate(ways, 5)
            if event.camera == rule.camera
            and from_us <= (at_us := event.start_us + second * 10**6) < to_us
        ]

    async def caption_action(self, *_):
        return ActionCaption(problem="missing")

    async def hits(self, *wanted):
        return sorted(self._hits(*wanted), key=lambda each: -each.at_us)[:PAGE_SIZE]

    async def hit_counts(self, *wanted):
        counts = Counter((each.label, each.direction) for each in self._hits(*wanted))
        return [
            HitCount(rule="door", kind="line", label=label, direction=way, hits=count)
            for (label, way), count in counts.items()
        ]


def shop():
    return Shop(
        (at("twice", 9), IN, OUT, IN),
        (at("blue", 10, colour="blue"), IN),
        (at("out", 11), OUT),
        (at("dog", 10, "dog"), IN),
        (at("passer", 8),),
        (at("back", 9, camera="door-1"), IN),
    )


class Overfull(House):
    """It has more events than can be read."""

    async def events(self, wanted, *, newest_only=False):
        return (await super().events(wanted))[0], False

    async def counts(self, wanted, bounds):
        many = {"car": 6000, "truck": 900}
        return [EventCounts(camera="door-0", label=e, by_part={0: n}) for e, n in many.items()]


@pytest.mark.parametrize(("intent", "fields", "words"), [
    ("count", {}, '3 people came in through "Shop door" at door-0'),
    ("any", {}, "Yes. 3 people came in"),
    ("count", {"cameras": []}, "4 people came in"),
    ("count", {"words": ["blue"]}, "1 person in blue came in"),
    ("count", {"hours": {"start": "09:30", "end": "12:00"}}, "1 person (from 09:30"),
    ("count", {"further": {"rules": ["door"]}}, "3 in, 2 out"),
    ("count", {"further": COMING_IN | {"direction": OUT}}, "2 people went out"),
    ("count", {"further": COMING_IN | {"with_classes": ["dog"]}}, "1 person (with dog"),
    ("count", {"per": "hour"}, "08:00 to 09:00 (0), 09:00 to 10:00 (2), 10:00 to 11:00 (1)"),
    ("count", {"language": "de"}, "3 Personen kamen"),
    ("count", {"language": "es"}, "3 personas entraron"),
    ("count", {"classes": []}, "3 people and 1 dog came in"),
    ("first", {}, "09:00:05"),
    ("last", {}, "10:00:05"),
    ("busiest", {}, "Busiest: 09:00 to 10:00 (2)"),
    ("compare", {"versus": {"classes": ["person"], "cameras": ["door-1"]}}, "More: 3 people"),
])  # fmt: skip
def test_line_counts_crossings_in_one_direction(intent, fields, words):
    reply = run(shop(), intent, **{"further": COMING_IN} | fields)
    assert words in reply.answer
    assert "passer" not in cited(reply)


def test_hits_are_read_beyond_one_page():
    data = Shop(*((at(f"p{n}", 9), *[IN] * 100) for n in range(7)))
    assert run(data, "count", further=COMING_IN, words=["red"]).answer.startswith("700 people")


def test_too_many_hits_to_read_are_counted_by_the_database():
    data = Shop(*((at(f"p{n}", 9), *[IN] * 1000) for n in range(6)))
    assert "10:00 (6000)" in run(data, "count", further=COMING_IN, per="hour").answer
    assert run(data, "count", further=COMING_IN).answer.startswith("6000 people")
    assert run(data, "count", further=COMING_IN, words=["red"]).answer.startswith("At least")


@pytest.mark.parametrize("intent", sorted(set(Intent) - {Intent.ALERT}))
@pytest.mark.parametrize(("fields", "words"), [
    ({"further": {"excluded_classes": ["cat"]}, "classes": ["animal"]}, "not counting cats"),
    ({"further": {"with_classes": ["dog"]}}, "with dog"),
    ({"further": {"min_count": 2}}, "at least 2 at once"),
    ({"further": COMING_IN}, 'in through "Shop door"'),
    ({"related": AFTER_CAR}, "after a car"),
])  # fmt: skip
def test_each_intent_applies_and_names_a_condition_or_refuses(intent, fields, words):
    data = Shop(
        (at("a", 10), IN),
        (at("b", 10), IN),
        (at("dog", 10, "dog"),),
        (at("dog2", 10, "dog"),),
        (at("car", 9.9, "car", "door-1"),),
        (at("no-early", 8.5),),
        (at("no-late", 11), OUT),
        (at("no-cat", 11.5, "cat"),),
    )
    reply = run(data, intent, versus={"classes": ["person"], **period(1, 2)}, **fields)
    assert reply.refused is (intent in ("coverage", "cameras", "look now", "event", "similar"))
    assert reply.refused or words in reply.answer
    assert not [each for each in cited(reply) if each.startswith("no-")]


@pytest.mark.parametrize(("intent", "fields", "reason"), [
    ("count", {"further": {"rules": ["gone"]}}, "Shop door"),
    ("count", {"further": {"direction": IN}}, "drawn line"),
    ("count", {"further": {"excluded_classes": ["person"]}}, "leaves out"),
    ("colour", {"per": "day"}, "only count"),
    ("busiest", {"further": PAUSE}, "Of an absence"),
    ("any", {"further": {"absence": {}}}, "either"),
    ("any", {"further": {"absence": {"by": "18:00"}}}, "fits into"),
    ("any", {"further": PAUSE, "words": ["with", "helmet"]}, "description"),
    ("alert", {"related": AFTER_CAR}, "after another"),
])  # fmt: skip
def test_condition_that_cannot_apply_is_refused_with_its_reason(intent, fields, reason):
    reply = run(shop(), intent, **fields)
    assert reply.refused
    assert reason in reply.answer


def test_counts_of_the_database_drop_no_condition():
    data = Overfull(at("car", 9, "car"))
    trucks = {"excluded_classes": ["truck"]}
    assert "(6000)" in run(data, "busiest", classes=["vehicle"], further=trucks).answer
    assert run(data, "busiest", classes=["vehicle"], further={"min_count": 2}).refused
    assert run(data, "any", further=PAUSE).refused


def test_objects_are_together_only_at_one_camera_and_time():
    data = House(
        at("a", 9, seconds=3600),
        at("b", 9.25, seconds=60),
        at("c", 9.5, seconds=120),
        at("far", 9.25, camera="door-1"),
        at("dog", 10.5, "dog"),
        at("dog2", 9.1, "dog", "door-1"),
    )
    two = {"min_count": 2}
    assert "2 times" in run(data, "count", further=two).answer
    assert "3 min 0 s altogether" in run(data, "how long", further=two).answer
    assert set(cited(run(data, "last", further=two))) == {"a", "c"}
    for further in ({"min_count": 3}, {"with_classes": ["dog"]}):
        assert not cited(run(data, "any", cameras=[], further=further))


def test_question_about_one_event_checks_its_condition():
    data, dog = shop(), {"with_classes": ["dog"]}
    assert run(data, "any", event=at("blue", 0).id, further=dog).answer.startswith("Yes")
    assert run(data, "any", event=at("out", 0).id, further=dog).answer.startswith("Probably not")


def test_one_thing_follows_another_within_its_time():
    data = House(at("early", 8.9), at("car", 9, "car", "door-1"), at("soon", 9.1), at("late", 9.5))
    reply = run(data, "any", related=AFTER_CAR)
    assert cited(reply) == ["soon", "car"]
    assert [each.camera for each in reply.cameras] == ["door-0", "door-1"]
    assert cited(run(data, "any", related=AFTER_CAR | {"order": "before"})) == ["early", "car"]
    assert not cited(run(data, "any", related=AFTER_CAR | {"colours": ["blue"]}))
    assert not cited(run(data, "any", related={"order": "after", "classes": ["person"]}))


def test_weak_detection_gives_no_plain_yes():
    data = Shop((at("a", 9), IN), (replace(at("dog", 8.999, "dog"), score=0.4), IN))
    for fields in (
        {"further": {"with_classes": ["dog"]}},
        {"further": COMING_IN, "classes": ["dog"]},
        {"further": COMING_IN, "related": {"order": "after", "classes": ["dog"]}},
        {"event": at("dog", 0).id, "classes": ["dog"]},
    ):
        reply = run(data, "any", **fields)
        assert (reply.verdict, bool(reply.citations)) == ("cannot tell", True)
    assert run(shop(), "any", further={"with_classes": ["dog"]}).verdict == "yes"


def desk(*more):
    """Nobody is there from 9 to 10."""
    return House(at("before", 8, seconds=3600), at("after", 10, seconds=7200), *more)


def test_absence_is_shown_by_the_events_around_it():
    reply = run(desk(), "any", further=PAUSE)
    assert (reply.verdict, cited(reply)) == ("yes", ["before", "after"])
    assert "09:00 to 10:00" in reply.headline
    assert run(desk(), "any", further={"absence": {"for_s": 4000}}).verdict == "no"
    assert (
        run(desk(), "any", further=PAUSE, hours={"start": "09:50", "end": "12:00"}).verdict == "no"
    )
    assert "1 h 0 min altogether" in run(desk(), "how long", further=PAUSE).headline


@pytest.mark.parametrize(("since", "verdict"), [("09:05", "yes"), ("00:00", "no")])
def test_absence_until_a_time_of_day(since, verdict):
    assert (
        run(desk(), "any", further={"absence": {"since": since, "by": "09:30"}}).verdict == verdict
    )


@pytest.mark.parametrize("cause", ["gap", "unknown", "covered", "late analysis", "silent region"])
def test_absence_that_nobody_could_see_is_not_stated(cause):
    data = desk(at("x", 9.1, cause, seconds=3000)) if cause in ("unknown", "covered") else desk()
    data.gaps = (gap(9, 10),) if cause == "gap" else ()
    data.last_look_us = MIDNIGHT + 9 * HOUR_US if cause == "late analysis" else NOW
    data.silent = ["north"] if cause == "silent region" else []
    assert run(data, "any", further=PAUSE).verdict == "cannot tell"


def test_trouble_at_another_time_leaves_an_absence_proven():
    data = desk()
    data.gaps, data.last_look_us = (gap(10, 11),), MIDNIGHT + 11 * HOUR_US
    assert run(data, "any", further=PAUSE).verdict == "yes"


def test_count_for_each_camera_has_those_without_any():
    fields = {"cameras": [], "per": "camera"}
    assert "door-0 (2) and door-1 (0)" in run(desk(), "count", **fields).headline
    assert run(desk(), "count", options=["fewest"], **fields).headline.endswith(": door-1.")


def test_hour_is_empty_only_if_it_was_recorded_and_nobody_stayed():
    data = House(at("long", 8.5, seconds=3600))
    data.gaps = (gap(10, 11),)
    reply = run(data, "count", per="hour", options=["fewest"])
    assert reply.headline.endswith(": 11:00 to 12:00.")
    assert "10:00 to 11:00" in reply.doubt
    assert "10:00 to 11:00" not in run(data, "count", per="hour").headline


def test_weak_detection_leads_no_incident_of_a_summary():
    bags = [replace(at(f"bag{hour}", hour, "handbag"), score=0.4) for hour in (9, 11)]
    words = replace(at("words", 9, "speech"), text="hello")
    data = House(*bags, words, at("a", 9), at("b", 10), at("c", 10))
    reply = run(data, "summary", classes=[])
    assert reply.headline.startswith("Two people were at door-0")
    assert "handbag" not in "".join(each.text for each in reply.sections if each.kind != "totals")
    assert '"hello"' in reply.answer


def test_story_calls_a_rare_class_by_its_group_whatever_its_score():
    data = House(replace(at("van", 9, "bus"), score=0.95), at("a", 11))
    lead, others, *_ = run(data, "summary", classes=[]).sections
    assert (lead.events[0].label, "A red vehicle was" in others.text) == ("person", True)
