"""Whatever an endpoint sends as a turn, it is refused or can be sent back."""

import json
import math
import random
import re

from kilocam.core.llm.completion import parse_completion
from kilocam.core.llm.tool_calls import MAX_CALLS, parse_turn

JUNK = [None, [], {}, "", "\ud800\0", 7, -(10**400), math.nan, math.inf, [None], [{}] * 40, True]
PIECES = ["{", "[" * 2000, '"', "\\ud800", "\\u0000", "NaN", "1e999", "9" * 5000, "</think>", "é"]
FUNCTION = {"name": "functions.find", "arguments": '{"what": ["car", 1.5]}'}
MESSAGES = [
    {"content": None, "tool_calls": [{"id": "a", "function": FUNCTION, "extra_content": [1]}] * 2},
    {"content": '<tool_call>{"id": "a", "name": "find", "arguments": {"n": 1}, "reasoning": "x"}'},
    {"content": [{"type": "thinking"}, {"type": "text", "text": "Two."}], "reasoning": "So."},
]


def test_any_turn_can_be_sent_back():
    chance = random.Random(1)

    def damage(value):
        if chance.random() < 0.05:
            return chance.choice(JUNK)
        if isinstance(value, str) and chance.random() < 0.4:
            at = chance.randrange(len(value))
            return value[:at] + chance.choice(PIECES) + value[at + chance.randrange(4) :]
        if isinstance(value, dict):
            return {key: damage(each) for key, each in value.items()}
        return [*map(damage, value)] if isinstance(value, list) else value

    call_count = 0
    for _ in range(4000):
        choice = {"message": chance.choice(MESSAGES), "finish_reason": "length"}
        body = damage({"choices": [choice], "usage": {"prompt_tokens": 5, "total_tokens": 9}})
        if not (completion := parse_completion(json.dumps(body).encode())):
            continue
        completion.is_cut_by_reasoning(100)
        turn = parse_turn(completion, [], completion.token_count)
        json.dumps(turn.message, ensure_ascii=False, allow_nan=False).encode()  # as httpx does
        assert turn.token_count >= 0
        assert len({each.id for each in turn.calls}) == len(turn.calls) <= MAX_CALLS
        for call, written in zip(turn.calls, turn.message.get("tool_calls", ()), strict=True):
            assert re.fullmatch("[a-zA-Z0-9_-]{1,64}", call.name), body
            assert json.loads(written["function"]["arguments"]) == (call.arguments or {}), body
        call_count += len(turn.calls)
    assert call_count > 1000
