"""Of a model's words, a description keeps only what agrees and what is no guess."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.events.reports.descriptions.agreement import (
    BESIDE,
    DOING,
    OVERVIEW,
    SPECIES,
    WEARING,
    Detected,
    compose_description,
    find_unconfirmed_load,
)
from kilocam.events.reports.descriptions.looks import MAX_DESCRIPTION_LENGTH, parse_description
from kilocam.events.reports.story.sentences import split_description

WALKER = Detected(label="person", colours=("black",), has_moved=True)
WALKS = {DOING: "The person is walking."}
BOX = dict.fromkeys((DOING, OVERVIEW), "A young man is walking, carrying a large box.")


def describe(*crops, detected=WALKER, scene=()):
    return compose_description(detected, crops, scene)


def test_load_needs_two_pictures():
    assert describe(BOX, BOX, WALKS, WALKS) == "Person with a box: A person walks with a box."
    assert "box" not in describe(BOX, WALKS, WALKS, WALKS)
    assert find_unconfirmed_load(WALKER, [WALKS, BOX, WALKS]) == 1
    assert find_unconfirmed_load(WALKER, [BOX, BOX, WALKS]) is None


def test_overview_needs_most_pictures_for_a_load():
    bag = WALKS | {OVERVIEW: "A woman is walking, carrying a backpack."}
    assert "bag" not in describe(bag, bag, WALKS, WALKS)
    assert "with a bag" in describe(bag, bag, bag, WALKS)
    assert "bag" not in describe(bag, bag, bag, detected=replace(WALKER, colours=()))
    other = WALKS | {OVERVIEW: "A woman is carrying a bag, with a man in the background."}
    assert "bag" not in describe(bag, bag, other, WALKS)


def test_small_object_has_no_load_and_no_clothes():
    crop = BOX | {WEARING: "A hoodie."}
    small = Detected(label="person", has_moved=True, is_large=False)
    assert describe(crop, crop, detected=small) == "Person walking: A person walks."


@pytest.mark.parametrize("answer", [
    "The person is not carrying a box.", "He is there, possibly carrying a box.",
    "He is there while another is carrying a box.", "He is there, with a box in the background.",
    "An Asian teenager is stealing a television.",
])  # fmt: skip
def test_guesses_denials_and_unknown_words_say_nothing(answer):
    assert describe({DOING: answer}, {DOING: answer}) == ""


def test_colour_motion_and_species_must_agree_with_the_detector():
    black, red = ({WEARING: f"A {each} hoodie."} for each in ("black", "red"))
    assert "in a black hoodie" in describe(black, black)
    assert "in a hoodie" in describe(red, red)
    assert describe(WALKS, WALKS, detected=Detected(label="person")) == ""
    deer = {SPECIES: "It is a deer."}
    assert describe(*[deer] * 3, detected=Detected(label="animal")).startswith("Deer: A deer")
    assert describe(*[deer] * 3, {SPECIES: "A dog."}, detected=Detected(label="animal")) == ""
    assert describe(*[deer] * 3, detected=Detected(label="dog")) == ""


def test_car_needs_all_pictures_or_the_detector():
    car = {BESIDE: "A car."}
    assert "near a car" in describe(car, car, car)
    assert describe(car, car, {}) == ""
    beside = Detected(label="person", is_beside_vehicle=True)
    assert "near a car" in describe(car, car, {}, detected=beside)


def test_place_needs_the_whole_picture():
    street = {DOING: "He is walking down a street."}
    assert "road" not in describe(street, street, scene=["A cabin.", "In a garden."])
    assert "on a road" in describe(street, street, scene=["A town.", "On the road."])
    assert "parking lot" in describe(street, street, scene=["A parking lot."] * 2)


@pytest.mark.parametrize(("answer", "parts"), [
    ("**Title:** Box delivered\n\nHe brings a box.", ("Box delivered", "He brings a box.")),
    ("# Note: a box.\r\nIt is large.\nIt stays.", ("Note, a box", "It is large. It stays.")),
    ("Only one line.", ("", "Only one line.")),
    ("Thief at a car\nHe tries a door. He intends to steal it.", ("", "He tries a door.")),
])  # fmt: skip
def test_large_models_answer_has_a_title_and_no_guess(answer, parts):
    assert split_description(parse_description(answer)) == parts


@given(st.text(st.characters() | st.sampled_from("\n:*#. ")))
def test_any_answer_becomes_one_short_printable_line(answer):
    description = parse_description(answer * 30)
    assert description.isprintable()
    assert len(description) <= MAX_DESCRIPTION_LENGTH
