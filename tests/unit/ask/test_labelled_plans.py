"""Each sentence of `bench/labels/plans` gets its plan."""

import asyncio
from dataclasses import replace

import pytest
from bench.plans import FILES, judge, read_file, read_plan

from kilocam.ask.public_plan import from_public, to_public


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_sentences_get_their_plans(path):
    results = [(each.texts, *asyncio.run(judge(each))) for each in read_file(path)]
    assert results
    assert [each for each in results if each[1] != "right"] == []


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_plans_come_back_unchanged(path):
    for each in read_file(path):
        if each.intent != "refused":
            plan = replace(asyncio.run(read_plan(each, None)), plates=None, plate_description="")
            back = from_public(to_public(plan), cameras=each.all_cameras, now_us=each.now_us)
            assert back == plan, each.texts


@pytest.mark.parametrize(
    "change",
    [{"intent": "count"}, {"intent": "refused"}, {"classes": ["cow"]}, {"cameras": ["x"]},
     {"span": (1, 2)}, {"words": ["x"]}, {"fields": {"min_seconds": "7"}}],
)  # fmt: skip
def test_another_reading_counts_as_wrong(change):
    sentence = next(each for each in read_file(FILES[0]) if each.intent == "find")
    assert asyncio.run(judge(replace(sentence, **change)))[0] == "wrong"
