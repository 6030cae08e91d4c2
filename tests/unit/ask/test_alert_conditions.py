"""Which plans can be alerts."""

import pytest

from kilocam.ask.alert_conditions import MissingModel, condition_of_plan
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion

HAT = {"labels": ("person",), "description": "a person with a hat"}


def condition_of(fields, *, has_vision_model=True):
    plan = QuestionPlan(**{"intent": Intent.ALERT, **fields})
    return condition_of_plan(plan, "UTC", has_vision_model=has_vision_model).condition


@pytest.mark.parametrize(
    ("fields", "why"),
    [
        ({}, "everything"),
        ({"phrases": ("!",), "words": ("-",)}, "everything"),
        ({**HAT, "intent": Intent.COUNT}, "no alert"),
        ({**HAT, "is_foreign": True}, "English"),
        ({**HAT, "from_us": 1}, "date"),
        ({"labels": ("person", "dog"), "together": (("person",), ("dog",))}, "name a line"),
        ({"description": "smoke"}, "never"),
        ({"labels": ("person",), "words": ("ladder",)}, "ladder"),
        ({"labels": ("truck",), "phrases": ("acme",)}, "never"),
        ({"labels": ("speech",), "zones": ("lawn",)}, "never"),
    ],
)
def test_plan_that_no_model_can_help_is_refused(fields, why):
    with pytest.raises(UnsupportedQuestion, match=why) as raised:
        condition_of(fields, has_vision_model=False)
    assert not isinstance(raised.value, MissingModel)


def test_description_needs_a_vision_model():
    assert condition_of(HAT).description == "a person with a hat"
    with pytest.raises(MissingModel, match="kilocam models add") as raised:
        condition_of(HAT, has_vision_model=False)
    assert raised.value.model == "smolvlm-256m"


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({**HAT, "words": ("hat",), "colours": ("red",)}, "red"),
        ({"labels": ("speech",), "words": ("-help", '"fire')}, "help fire"),
        ({"words": ("doorbell",)}, "doorbell"),
        (
            {"labels": ("speech",), "words": ("help", "fire"), "remainder": ("help", "or", "fire")},
            "help or fire",
        ),
        ({"labels": ("car",), "plate_words": "ABC 123"}, ""),
    ],
)
def test_words_of_the_saved_search(fields, words):
    condition = condition_of(fields)
    assert " ".join((*condition.words, *condition.colours)) == words


@pytest.mark.parametrize(("style", "labels"), [("van", ("car", "truck")), ("taxi", ("car",))])
def test_alert_for_a_van_also_checks_trucks(style, labels):
    fields = {"labels": ("car",), "body_styles": (style,), "description": f"a {style}"}
    assert condition_of(fields).classes == labels
