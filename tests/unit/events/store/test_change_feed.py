"""When the feed of changes reads the database."""

import asyncio
from types import SimpleNamespace

import pytest

from kilocam.events import ChangeFeed
from kilocam.events.store import change_feed


@pytest.mark.asyncio
async def test_hidden_change_is_read_again_before_the_next_poll(monkeypatch):
    monkeypatch.setattr(change_feed, "POLL_S", 3600.0)
    monkeypatch.setattr(change_feed, "MIN_READ_INTERVAL_S", 0.0)
    event, has_read = SimpleNamespace(changed=1), asyncio.Event()
    answers = [(), (), (event,)]  # at the start, after the notification, and once more

    class Queries:
        async def latest_cursor(self, _tenant):
            return 0

        async def changes(self, _tenant, _after, limit):
            if asyncio.current_task().get_name() != "feed default":
                return ()
            has_read.set()
            return answers.pop(0)[:limit]

    async def notifications(_tenant):
        await has_read.wait()
        yield
        await asyncio.Future()

    async with ChangeFeed(Queries(), notifications) as feed:
        assert await feed.next("default", 0, 60) == (event,)
