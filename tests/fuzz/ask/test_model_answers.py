"""Whatever a model writes or calls, the question ends with a reply, and no unknown figure shows."""

import random

from tests.unit.ask.conversation.scripted import Script, converse
from tests.unit.ask.conversation.test_check import CALLS

from kilocam.ask.tools import TOOLS

ROUNDS = 40
PIECES = [
    "[e1]", "[r2]", "(r1)", "[e1,r1]", "[e99]", "[", "]", ".", "?", "。", "\n", "\0", "\ud800",
    "\u202e", '"', "“", ":", "-", ",", "/", "garden", "nobody", "7", "02:30", "4711", "1.4", "²",
    "9" * 400, "1.2.3", "at the", "May", "Sun", "pm",
]  # fmt: skip
VALUES = [
    *[
        None,
        "",
        0,
        -1,
        10**30,
        1.5,
        True,
        [],
        {},
        [[]],
        ["person"],
        ["garden", 7],
        "e1",
        "\0",
        "\ud800",
    ],
    *["friday", "last 9999 days", "0001-01-01", "now", "hour", "alert", "clip", "x" * 999, '"'],
]


def test_any_text_is_checked():
    chance = random.Random(1)
    for _ in range(ROUNDS):
        text = " ".join(chance.choices(PIECES, k=chance.randrange(1, 9)))
        reply = converse(Script(CALLS[:2], text + " [r2]"))
        assert "4711" not in reply.answer, text
        reply.answer.encode()


def choose_arguments(chance, schema):
    fields = schema["properties"]
    return {
        name: choose_arguments(chance, fields[name]) if name == "more" else chance.choice(VALUES)
        for name in chance.sample(sorted(fields), chance.randrange(3))
    }


def test_any_arguments_are_used_or_refused():
    chance = random.Random(2)
    tools = [each for each in TOOLS if each.name != "status"]
    for _ in range(ROUNDS):
        calls = [
            (e.name, choose_arguments(chance, e.parameters)) for e in chance.choices(tools, k=6)
        ]
        script = Script(calls, "Fini.")
        converse(script)
        assert [each[0] in "rE" for each in script.results] == [True] * 6
