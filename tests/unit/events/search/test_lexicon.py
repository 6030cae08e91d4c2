"""A search reads nouns, colours and places as a question does."""

import pytest

from kilocam.ask.question_parser import parse_question
from kilocam.events.search import lexicon
from kilocam.events.search.query_parser import parse_query

SITE = {"cameras": ["gate", "front-door", "back-yard"], "now_us": 1_798_288_200_000_000}


@pytest.mark.parametrize(
    "text",
    [
        "silver car at gate", "pickup", "person on the porch", "navy truck in the garden",
        "pets on the doorstep", "couriers at the entrance", "a biker", "gray sedan", "carts",
    ],
)  # fmt: skip
def test_search_and_question_agree(text):
    query, plan = parse_query(text, **SITE), parse_question(f"find {text}", **SITE)
    assert (set(query.labels), query.cameras) == (set(plan.labels), plan.cameras)
    assert set(query.words) == {*plan.colours, *plan.words}


def test_every_noun_has_its_class_in_a_search():
    for noun in (*lexicon.VISIBLE_KINDS, *lexicon.BODY_STYLES, *lexicon.UNKNOWN_PEOPLE):
        assert parse_query(noun, **SITE).labels == lexicon.labels_of(noun) != (), noun


@pytest.mark.parametrize(
    ("text", "words"),
    [("entrance", ("entrance",)), ("sign staff", ("staff",)), ("someone said silver", ("silver",))],
)
def test_words_of_signs_and_speech_stay_words(text, words):
    query = parse_query(text, **SITE)
    assert (query.words, query.cameras) == (words, ())


def test_place_that_fits_several_cameras_stays_a_word():
    query = parse_query("dog at the gate", cameras=["north-gate", "south-gate"], now_us=1)
    assert (query.cameras, query.words) == ((), ("gate",))


def test_zone_or_camera_with_the_name_of_a_noun_is_still_found():
    site = {"cameras": ["pets", "porch-2"], "zone_names": ["pickup", "porch"], "now_us": 1}
    assert parse_query("car in pickup", **site).zones == ("pickup",)
    assert parse_query("person on the porch", **site).zones == ("porch",)
    assert parse_query("person pets", **site).cameras == ("pets",)


@pytest.mark.parametrize("text", ["other than", "besides", "apart from", "but"])
def test_search_does_not_take_an_excluded_class_for_a_wanted_one(text):
    assert parse_query(f"animals {text} cats", **SITE).exclusion_word
