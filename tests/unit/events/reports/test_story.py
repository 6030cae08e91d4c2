"""The sentences of a story claim only what its facts show."""

from dataclasses import replace

import pytest
from tests.unit.ask.test_service import NOW, person, said

from kilocam.events.reports.story.facts import ObjectPath, StoryFacts, find_edge, find_heading
from kilocam.events.reports.story.sentences import (
    join_clauses,
    list_subjects,
    tell_in_message,
    tell_story,
)

ACROSS = ObjectPath(first_edge="left", last_edge="right")
MIDDLE = (0.4, 0.4, 0.1, 0.3)


@pytest.mark.parametrize(("box", "other", "edge"), [
    ((0.02, 0.4, 0.1, 0.3), MIDDLE, "left"), ((0.85, 0.4, 0.1, 0.3), MIDDLE, "right"),
    ((0.4, 0.0, 0.05, 0.1), MIDDLE, "top"), ((0.3, 0.0, 0.4, 1.0), MIDDLE, "bottom"),
    ((0.02, 0.4, 0.1, 0.3), (0.04, 0.4, 0.1, 0.3), ""), (MIDDLE, (0.8, 0.4, 0.1, 0.3), ""),
])  # fmt: skip
def test_edge_needs_nearness_and_movement(box, other, edge):
    assert find_edge(box, [box, other]) == edge


def tell(*events, path=ObjectPath(), **facts):  # noqa: B008
    return join_clauses(tell_story(StoryFacts(events=events, path=path, **facts), NOW))


def test_object_that_was_just_seen_has_not_left():
    assert tell(person("a", 10, 2), path=ACROSS).endswith("and has been in view for 8 s.")
    assert tell(person("a", 70, 60), path=ACROSS).endswith("went off to the right.")


def test_parked_and_doubtful_things_are_left_out():
    walker = person("a", 70, 60)
    car, dog = replace(walker, label="car", still=True), replace(walker, label="dog")
    assert tell(walker, car, replace(walker, label="suitcase")) == tell(walker)
    assert "dog" in tell(walker, dog)
    assert tell(car) == ""
    assert "car" in tell(car, path=ObjectPath(heading="left"))
    assert "vehicle" in tell(replace(walker, label="bus"))
    assert tell(replace(walker, score=0.3)).startswith("Something was")


def test_subjects_are_people_first_without_parked_and_doubtful_things():
    walker = person("a", 70, 60)
    car, dog = replace(walker, label="car", still=True), replace(walker, label="dog")
    bag = replace(walker, label="suitcase")
    assert list_subjects(StoryFacts(events=(car, dog, bag, walker))) == ("person", "dog")
    assert list_subjects(StoryFacts(events=(bag, car))) == ("unknown",)
    assert list_subjects(StoryFacts(events=(car,))) == ()


def test_only_a_pair_is_counted():
    walker, several = person("a", 70, 60), ("person",)
    assert tell(walker, several=several) == "Several people were in view for 10 s."
    assert tell(walker, several=several, pairs=several).startswith("Two people were")


@pytest.mark.parametrize(("last", "heading"), [
    ((0.7, 0.4, 0.1, 0.3), "right"), ((0.35, 0.4, 0.2, 0.55), "closer"),
    ((0.42, 0.3, 0.05, 0.15), "away"), ((0.4, 0.1, 0.1, 0.6), ""),
])  # fmt: skip
def test_heading_needs_the_feet_to_move(last, heading):
    assert find_heading(MIDDLE, last) == heading


def test_speech_stays_within_its_quotation_marks():
    speech = replace(said("s", 60), text='ok". {one}\nNobody came. ' + "x" * 999)
    text = join_clauses(tell_story(StoryFacts(events=(speech,)), NOW))
    assert (text.count('"'), text.count("\n"), len(text) < 200) == (2, 0, True)


def test_message_has_neither_plate_nor_speech():
    car = replace(person("a", 70, 60), label="car", plate="AB 123")
    assert "AB 123" in join_clauses(tell_story(StoryFacts(events=(car,)), NOW))
    assert "AB" not in join_clauses(tell_in_message(car, ACROSS, NOW))
    anna = replace(person("a", 70, 60), face="known", name="Anna")
    assert "Anna" not in join_clauses(tell_in_message(anna, ACROSS, NOW))
    assert not tell_in_message(said("secret", 60), ACROSS, NOW)
