"""What a model says about itself is no answer."""

import pytest

from kilocam.core.llm.refusals import drop_asides, may_be_in
from kilocam.core.llm.yes_no import parse_yes_no


@pytest.mark.parametrize("text", [
    "-",
    "I’m sorry, but I can’t help with that.",
    "I won't do that. Naming people raises privacy concerns. Please send another picture.",
    "Unable to describe the people.",
    "This request was blocked.",
    "Dabei kann ich nicht helfen. Bitte fragen Sie etwas anderes.",
    "No puedo ayudar con eso.",
    "抱歉，我无法描述这些图片。",
])  # fmt: skip
def test_refusal_leaves_nothing(text):
    assert drop_asides(text) == ""


@pytest.mark.parametrize("text", [
    "Red.",
    "I cannot see a helmet.",
    "The pictures do not show that.",
    'A sign says "Sorry, we are closed".',
    "Ich sehe keinen Helm.",
    "No lleva casco.",
    "Box delivered\nA man leaves a box.",
])  # fmt: skip
def test_answer_stays(text):
    assert drop_asides(text) == text


@pytest.mark.parametrize("text", [
    "I can't identify people, but he carries a box.",
    "I'm unable to say who this is, but I can describe the scene.\nHe carries a box.",
    "Sure! Here is the answer:\nHe carries a box. Let me know if you need more.",
])  # fmt: skip
def test_answer_beside_a_refusal_stays(text):
    assert drop_asides(text) == "He carries a box."


@pytest.mark.parametrize(("language", "text", "may_be"), [
    ("en", "Red jacket, blue jeans, white shoes", True),
    ("de", "Der Mann trägt eine Kiste.", True),
    ("en", "En voi auttaa tässä asiassa.", False),
    ("de", "Δεν μπορώ.", False),
])  # fmt: skip
def test_other_language_is_recognised(language, text, may_be):
    assert may_be_in(language, text) is may_be


@pytest.mark.parametrize(("text", "yes"), [
    ("No, I can't help with that.", None),
    ("No puedo ayudar con eso.", None),
    ("No image was provided.", None),
    ("No, I don't see a hat.", 0),
    ("No. I cannot identify him.", 0),
])  # fmt: skip
def test_refusal_is_not_a_no(text, yes):
    assert parse_yes_no(text, None) == yes
