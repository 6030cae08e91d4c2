"""A call is read alike in every form that servers and models give it."""

import json

from hypothesis import example, given
from hypothesis import strategies as st

from kilocam.core.llm.chat import ChatAnswer
from kilocam.core.llm.completion import parse_completion
from kilocam.core.llm.tool_calls import parse_turn

TEXTS = st.text(st.characters(codec="utf-8", min_codepoint=1), max_size=8) | st.sampled_from(
    ['{"name": "x", "arguments": {}}', "<tool_call>", "}", "arguments"]
)
ARGUMENTS = st.dictionaries(TEXTS, TEXTS | st.integers() | st.lists(TEXTS, max_size=2), max_size=3)
CALLS = st.lists(
    st.fixed_dictionaries({"name": st.sampled_from(["find", "count"]), "arguments": ARGUMENTS}),
    min_size=1,
    max_size=3,
)
LISTS = ["%s", "<|tool_call|>%s", "[TOOL_CALLS] %s", "I use {this}:\n```json\n%s\n```"]
SINGLES = ["%s", "<tool_call>\n%s\n</tool_call>", "<|python_tag|>%s;"]


def turn(**message: object) -> ChatAnswer:
    body = json.dumps({"choices": [{"message": message, "finish_reason": "stop"}]})
    return parse_turn(parse_completion(body.encode()), [], 0)


@given(CALLS, st.sampled_from([None, "", "same"]))
def test_every_form_gives_the_same_calls(calls, call_id):
    def listed(encode):
        functions = (each | {"arguments": encode(each["arguments"])} for each in calls)
        return [{"id": call_id, "function": each} for each in functions]

    encodings = dict, json.dumps, lambda value: json.dumps(json.dumps(value))
    for each in [
        *(turn(tool_calls=listed(encode)) for encode in encodings),
        *(turn(content=form % json.dumps(calls)) for form in LISTS),
        *(turn(content="".join(form % json.dumps(c) for c in calls)) for form in SINGLES),
        turn(content=json.dumps({"tool_calls": listed(dict)})),
    ]:
        assert [{"name": c.name, "arguments": c.arguments} for c in each.calls] == calls
        assert len({c.id for c in each.calls}) == len(calls)
        assert each.text == ""
        assert turn(**each.message) == each


@given(st.text('abc 12[]{}":,.', min_size=1).map(str.strip).filter(bool))
@example('The sign says {"name": "Ann"} [e1].')
def test_other_text_stays_text(text):
    assert (turn(content=text).text, turn(content=text).calls) == (text, ())
