"""Text and pictures are searched at the same time, on connections that were prepared."""

import asyncio
from collections.abc import Sequence

import pytest
from testlib.sample_windows import NOW_US, make_contribution, make_result
from tests.fakes.sql_injection import run_as_admin
from tests.integration.events.conftest import EventsFixture

from kilocam.events import EventFilter, HybridSearch, SearchMatch, warm_up_search

pytestmark = pytest.mark.asyncio


async def test_picture_search_runs_beside_text_search_and_ends_with_it(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0, colours=("red",))))
    encoding, ended = asyncio.Event(), asyncio.Event()

    class EndlessSearch:
        async def prepare(self, tenant: str, text: str, wanted: EventFilter) -> None:
            encoding.set()
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()

    async def fail(_: Sequence[SearchMatch]) -> Sequence[SearchMatch]:
        await asyncio.wait_for(encoding.wait(), 30)
        raise PermissionError

    hybrid = HybridSearch(env.queries, EndlessSearch())
    assert len((await hybrid.search("default", "person", EventFilter())).found) == 1
    assert not encoding.is_set()
    with pytest.raises(PermissionError):
        await hybrid.search("default", "red person", EventFilter(), access_filter=fail)
    assert ended.is_set()


async def test_warm_up_tells_whether_the_database_is_ready(env: EventsFixture) -> None:
    assert await warm_up_search(env.database, NOW_US)
    await run_as_admin(env.installation, "alter table kilocam.likeness drop column vector")
    assert await warm_up_search(env.database, NOW_US)
    await run_as_admin(env.installation, "alter table kilocam.event rename to missing")
    assert not await warm_up_search(env.database, NOW_US)
