"""Searches that compare pictures also read imported footage of any age."""

import pytest
from tests.fakes.imported_events import OLD_US, create_day, note_import, store_event
from tests.fakes.picture_searches import FakeEmbedder, PictureSearches
from tests.fakes.whole_api import GATE

from kilocam.events import EventFilter, SimilarityIndex
from kilocam.events.kinds.analysis_results import EmbeddingOutcome

X, Y = (1.0, 0.0), (0.0, 1.0)


@pytest.mark.asyncio
async def test_search_without_a_time_finds_an_old_film(env):
    await create_day(env.control, OLD_US)
    await note_import(env.database, GATE, OLD_US)
    id_ = await store_event(env.database, GATE, OLD_US)
    model = FakeEmbedder(
        description="eye@1", scale=100, words={"hat": X}, neutral=Y, pictures={id_: X}
    )
    searches = PictureSearches(env.database, model)
    async with searches.missing.serving():
        answer = await searches.hybrid.search(
            "default", "person with a hat", EventFilter(), wait_s=60
        )
    assert [each.event.id for each in answer.pictures.good] == [id_]
    photo, index = (
        EmbeddingOutcome(vector=X, model="eye@1", cost_us=0),
        SimilarityIndex(env.database),
    )
    found = await index.find_by_image_embedding("default", photo, EventFilter())
    assert [each.event.id for each in found] == [id_]
