"""Stories, conditions and near matches over two regions equal those of one installation."""

from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from tests.fakes.twin_regions import twin_regions
from tests.integration.api.test_incidents import DAY
from tests.integration.api.test_region_questions import SPAN

from kilocam.ask.answers import summaries

pytestmark = pytest.mark.asyncio(loop_scope="module")


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def twins(postgres, tmp_path_factory, ten_seconds):
    async with twin_regions(postgres, tmp_path_factory.mktemp("twins"), ten_seconds) as made:
        await made.see("south-gate", "car", from_s=-20)
        await made.see("north-yard", "person", 3)
        await made.see("south-yard", "person")
        await made.see("north-yard", "speech", text="meet behind the fountain")
        yield made


async def test_cards_have_the_same_stories(twins):
    pages = await twins.both(f"/v1/incidents?day={DAY['day']}&timezone=UTC")
    merged, single = ([each["story"] for each in page["items"]] for page in pages)
    assert merged == single
    assert "fountain" in str(merged)


@pytest.mark.parametrize(
    "plan",
    [
        {"intent": "summary"},
        {"intent": "find", "words": ['"behind the mountain"']},
        {"intent": "count", "further": {"rules": ["door"]}},
        {
            "intent": "any",
            "classes": ["person"],
            "cameras": ["north-yard"],
            "related": {"order": "after", "classes": ["car"], "cameras": ["south-gate"]},
        },
    ],
)
async def test_answers_are_the_same(twins, plan):
    merged, single = await twins.both("/v1/ask", {"plan": plan | SPAN})
    assert merged | {"steps": []} == single | {"steps": []}
    assert merged["citations"]


async def test_region_of_an_earlier_release_only_shortens_a_story(twins, monkeypatch):
    monkeypatch.delitem(twins.linked.sites["north"].api.stores.regions.calls, "object_paths")
    monkeypatch.setattr(summaries, "load_digests", AsyncMock(return_value=[]))  # they have paths
    merged, single = await twins.both("/v1/ask", {"plan": {"intent": "summary"} | SPAN})
    assert not merged["silent_regions"]
    assert "people were in view" in merged["answer"] != single["answer"]
