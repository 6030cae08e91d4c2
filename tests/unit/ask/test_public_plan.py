"""Plans that users change and that language models fill in."""

import asyncio
from functools import partial

import pytest

from kilocam.ask.plan import UnsupportedQuestion
from kilocam.ask.plate_questions import plan_for_plates, resolve_plates
from kilocam.ask.public_plan import Plan, from_public, to_public
from kilocam.ask.question_parser import parse_question
from kilocam.core import parse_time
from kilocam.core.names import NamedCamera
from kilocam.core.types.plates import KnownPlates

NOW = parse_time("2026-12-26T12:30:00Z")
CAMERAS = [NamedCamera(id=each, groups=("Harbour",)) for each in ("gate", "yard")]


def read(now_us=NOW, **fields):
    plan = Plan.model_validate({"intent": "find", **fields})
    return from_public(plan, cameras=CAMERAS, now_us=now_us)


def sent(text):
    return to_public(parse_question(text, cameras=CAMERAS, now_us=NOW)).model_dump()


@pytest.mark.parametrize(
    ("name", "words", "colours", "description"),
    [
        ("car", ["White"], ("white",), ""),
        ("truck", ["FedEx"], (), "a fedex truck"),
        ("bus", ["fedex", "truck"], (), "a fedex bus"),
        ("person", ["red top"], ("red",), "a person wearing a red top"),
        ("People", ["black", "bag"], (), "a person with a black bag"),
        ("person", ["leaves a package"], (), "a person with a package"),
        ("person", ["no helmet"], (), "a person without a helmet"),
        ("person", ["not wearing a vest"], (), "a person without a vest"),
        ("person", ["without", "a"], (), ""),
        ("person", ["walking"], (), ""),
        ("cyclist", ["children"], (), "a child on a bicycle"),
    ],
)
def test_words_give_colours_and_a_description(name, words, colours, description):
    plan = read(classes=[name], words=words)
    assert (plan.colours, plan.description) == (colours, description)


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"classes": ["forklift"]}, "no class"),
        ({"cameras": ["vault"]}, "no camera"),
        ({"intent": "compare", "versus": {"cameras": ["vault"]}}, "no camera"),
        ({"start": "2026-12-25T00:00:00Z", "end": "2026-12-24T00:00:00Z"}, "start before"),
        ({"end": "2026-12-24T00:00:00Z"}, "start before"),
        ({"start": "9999-12-31T23:00:00-12:00"}, "not come yet"),
        ({"start": "0001-01-01T00:00:00+12:00"}, "too long ago"),
        ({"intent": "compare"}, "compare"),
        ({"intent": "compare", "versus": {}}, "compare"),
        ({"intent": "similar"}, "no event"),
        ({"intent": "alert"}, "waits for"),
        ({"words": ["x" * 400] * 2}, "too many"),
        ({"classes": ["car"], "words": ["not", "white"]}, "leave one out"),
    ],
)
def test_unusable_plan_is_refused(fields, reason):
    with pytest.raises(UnsupportedQuestion, match=reason):
        read(**fields)


def test_now_moves_with_the_clock_unless_the_time_is_changed():
    fields = sent("is anybody at the gate right now?")
    assert read(NOW + 10**9, **fields).to_us == NOW + 10**9
    assert not read(**fields | {"start": "2026-12-25T00:00:00Z"}).now


def test_group_is_named_only_while_all_its_cameras_are_asked_for():
    fields = sent("cars at the harbour")
    assert read(**fields).places == ("the Harbour cameras",)
    assert read(**fields | {"cameras": ["gate"]}).places == ("gate",)


def test_foreign_words_are_the_description():
    words = [f"mot{number}" for number in range(40)]
    assert read(words=words, options=["is_foreign"]).description == " ".join(words)


class PlateData:
    """No lists, and an event for each plate."""

    def silent_regions(self):
        return ()

    async def known_plates(self):
        return KnownPlates(())

    async def events(self, wanted, *, newest_only):
        return ["event"], True


@pytest.mark.parametrize(
    "text", ["when was M AB 1230 here?", "any unknown cars today?", "how many known plates?"]
)
def test_plates_come_back(text):
    parse = partial(parse_question, cameras=CAMERAS, now_us=NOW)
    plan = asyncio.run(plan_for_plates(text, PlateData(), parse))
    back = asyncio.run(resolve_plates(read(**to_public(plan).model_dump()), PlateData()))
    assert (back.plates.keys, back.plate_description) == (plan.plates.keys, plan.plate_description)


def test_name_without_a_plate_is_refused():
    with pytest.raises(UnsupportedQuestion, match="no plate"):
        asyncio.run(resolve_plates(read(plates="Anna"), PlateData()))
