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
    event, has_read = SimpleNamespace(id="a", changed=1), asyncio.Event()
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


@pytest.mark.asyncio
async def test_event_that_changed_twice_comes_once_in_its_last_version(monkeypatch):
    monkeypatch.setattr(change_feed, "POLL_S", 0.01)
    monkeypatch.setattr(change_feed, "MIN_READ_INTERVAL_S", 0.0)
    first, other, second = (SimpleNamespace(id=id_, changed=n) for n, id_ in enumerate("aba", 1))
    answers = [(first, other), (second,)]

    class Queries:
        async def latest_cursor(self, _tenant):
            return 0

        async def changes(self, _tenant, _after, limit):
            is_reader = asyncio.current_task().get_name() == "feed default"
            return answers.pop(0) if is_reader and answers else ()

    async with ChangeFeed(Queries()) as feed:
        assert await feed.next("default", 2, 60) == (second,)
        assert await feed.next("default", 0, 60) == (other, second)
