"""Each sentence of `bench/labels/plans` gets its plan."""

import asyncio
from dataclasses import replace

import pytest
from bench import plans
from bench.plans import FILES, judge, read_file, read_plan

from kilocam.ask.public_plan import from_public, to_public


@pytest.mark.asyncio
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
async def test_sentences_get_their_plans_which_come_back_unchanged(path, monkeypatch):
    sentences, found = list(read_file(path)), {}

    async def read_and_keep(sentence, model):
        found[id(sentence)] = await read_plan(sentence, model)
        return found[id(sentence)]

    monkeypatch.setattr(plans, "read_plan", read_and_keep)
    results = [(each.texts, *await judge(each)) for each in sentences]
    assert results
    assert [each for each in results if each[1] != "right"] == []
    for each in sentences:
        if each.intent != "refused":
            plan = replace(found[id(each)], plates=None, plate_description="")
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
