"""Thoughts and control tokens of the families of models."""

import pytest

from kilocam.core.llm.completion import Completion
from kilocam.core.llm.markup import extract_answer
from kilocam.core.llm.tool_calls import parse_turn

FORMS = [
    "@",
    "<think>Hm.</think>\n\n@",
    "Hm.</think>@",
    "<think>Hm.</think><think>Or?</think>@<think>Done.</think>",
    "<think>Use <answer></answer>.</think><answer>@</answer>",
    "<|channel>thought\nHm.\n<channel|>@<turn|>",
    "<|channel|>analysis<|message|>Hm.<|end|><|start|>assistant<|channel|>final<|message|>@<|return|>",
    "analysisHm.assistantfinal@",
    "◁think▷Hm.◁/think▷@",
    "[THINK]Hm.[/THINK]@</s>",
    "<seed:think>Hm.</seed:think>@<seed:eos>",
    "<|START_THINKING|>Hm.<|END_THINKING|><|START_RESPONSE|>@<|END_RESPONSE|>",
    "<|begin_of_thought|>Hm.<|end_of_thought|><|begin_of_solution|>@<|end_of_solution|>",
    "<|inner_prefix|>Hm.<|inner_suffix|>@",
    "<unused94>thought\nHm.<unused95>@<end_of_turn>",
    "Here are my reasoning steps: Hm. [BEGIN FINAL RESPONSE]@[END FINAL RESPONSE]",
    "Here is my thought process: Hm. Here is my response: @",
    "**Thinking:** Hm.\n**Answer:** @",
    "```thinking\nHm.\n```\n@",
    "<|begin_of_box|>@<|end_of_box|>",
    "<|im_start|>assistant\n@<|im_end|>\n<|im_start|>user\nAnd then?",
    "<|start_header_id|>assistant<|end_header_id|>\n\n@<|eot_id|>",
    "<｜Assistant｜>@<｜end▁of▁sentence｜>Next",
    "<musing>Hm.</musing>@",
    "<|begin_of_musing|>Hm.<|end_of_musing|>@",
    "<reply>@</reply>",
    "@<pad><pad>",
]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("answer", ["Yes", "Box delivered\nA man <b>leaves</b> 2 < 3 boxes [r1]."])
def test_only_the_answer_is_left(form, answer):
    assert extract_answer(form.replace("@", answer)) == answer


@pytest.mark.parametrize("text", ["<think>Hm", "<|channel>thought\nHm", "<|channel|>analysis", ""])
def test_unfinished_thought_is_no_answer(text):
    assert extract_answer(text) == ""


def test_turn_has_no_thoughts_or_apology_but_keeps_a_call():
    def turn(content):
        return parse_turn(Completion(finish="stop", content=content), [], 0)

    thought = '<|channel>thought\n{"name": "find", "arguments": {}}<channel|>'
    assert turn(f"{thought}3 cars [r1].<turn|>").text == "3 cars [r1]."
    assert turn("I apologize for the mistake, but it was 3 [r1].").text == "It was 3 [r1]."
    assert [each.name for each in turn(f"{thought}<function=count>").calls] == ["count"]
