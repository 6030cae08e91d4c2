"""Webhook output with a real socket and various answers."""

import asyncio
import hmac
import json
import logging
from collections.abc import AsyncIterator
from hashlib import sha256
from types import SimpleNamespace

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.llm_server import Act, ModelServer, answers, hangs_up, keeps_silent, model_server
from tests.fakes.memory_output import outgoing
from tests.integration.alerts.outputs.conftest import OutputsFixture, caught_up, running, until

from kilocam.alerts.outputs import OutputStatusReader, OutputUnavailable
from kilocam.alerts.outputs.delivery import MAX_TRIES
from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.alerts.outputs.webhook import WebhookOutput
from kilocam.core.settings import StreamSettings
from kilocam.events import EventFilter

pytestmark = pytest.mark.asyncio
SECRET = "nobody-may-see-this"
OK = answers(b"", 200)


@pytest_asyncio.fixture
async def server() -> AsyncIterator[ModelServer]:
    async with model_server() as server:
        server.will(OK)
        yield server


def receiver(server: ModelServer, answer_s: float = 20.0) -> WebhookOutput:
    url = f"http://127.0.0.1:{server.port}/hook/secret-path"
    stream = StreamSettings(name="hook", kind="webhook", url=url, secret=SECRET)
    return WebhookOutput(stream, FakeClock(1_795_471_214_000_000), answer_s=answer_s)


async def test_webhook_signature_covers_time_and_body(server: ModelServer) -> None:
    server.will(answers(b"thanks", 202))
    async with receiver(server) as hook:
        await hook.deliver([outgoing(1), outgoing(2)], "")
    [asked] = server.asked
    assert asked.path == "/hook/secret-path"
    assert asked.headers["kilocam-stream"] == "hook"
    # As the documents say how a receiver does it.
    parts = dict(part.split("=") for part in asked.headers["kilocam-signature"].split(","))
    expected = hmac.new(SECRET.encode(), f"{parts['t']}.".encode() + asked.raw, sha256).hexdigest()
    assert hmac.compare_digest(parts["v1"], expected)
    assert parts["t"] == "1795471214"
    assert asked.body == {
        "schema": "kilocam.insight",
        "version": 1,
        "items": [{"id": "event-1", "changed": 1}, {"id": "event-2", "changed": 2}],
    }


@pytest.mark.parametrize(
    ("act", "kind", "text", "wait_us"),
    [
        (answers(b"", 400), OutputRefused, "status 400", 0),
        (answers(b"", 413), OutputRefused, "status 413", 0),
        (answers(b"", 422), OutputRefused, "status 422", 0),
        (answers(SECRET.encode(), 401), OutputUnavailable, "status 401", 0),
        (answers(b"", 404), OutputUnavailable, "status 404", 0),
        (
            answers(b"", 302, "Location: http://127.0.0.1:1/\r\n"),
            OutputUnavailable,
            "status 302",
            0,
        ),
        (answers(b"", 500), OutputUnavailable, "status 500", 0),
        (answers(b"", 429, "Retry-After: 9\r\n"), OutputUnavailable, "status 429", 9_000_000),
        (answers(b"", 503, "Retry-After: later\r\n"), OutputUnavailable, "status 503", 0),
        (keeps_silent, OutputUnavailable, r"0\.3 s", 0),
        (hangs_up, OutputUnavailable, "connection failed", 0),
    ],
)
async def test_anything_but_2xx_acknowledges_nothing(
    server: ModelServer,
    act: Act,
    kind: type[Exception],
    text: str,
    wait_us: int,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.DEBUG)
    server.will(act)
    async with receiver(server, 0.3 if act is keeps_silent else 20.0) as hook:
        with pytest.raises(kind, match=text) as caught:
            await hook.deliver([outgoing(1)], "")
    assert getattr(caught.value, "wait_us", 0) == wait_us
    assert len(server.asked) == 1
    for secret in (SECRET, "secret-path"):
        assert secret not in str(caught.value)
        assert secret not in "".join(
            r.getMessage() for r in caplog.records if r.name.startswith(("kilocam", "httpx2"))
        )


async def test_unreachable_webhook_is_unavailable(server: ModelServer) -> None:
    server.port = 1
    async with receiver(server) as hook:
        with pytest.raises(OutputUnavailable, match="connect"):
            await hook.deliver([outgoing(1)], "")


async def test_webhook_request_size_is_limited(server: ModelServer) -> None:
    items = [outgoing(n) for n in range(1, 6)]
    for item in items:
        object.__setattr__(item, "body", {"id": item.id, "text": "x" * 400_000})
    async with receiver(server) as hook:
        await hook.deliver(items, "")
    assert [[i["id"] for i in asked.body["items"]] for asked in server.asked] == [
        ["event-1", "event-2"],
        ["event-3", "event-4"],
        ["event-5"],
    ]


async def test_webhook_gets_all_events_after_failures(
    server: ModelServer, env: OutputsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    # On a busy machine, a short deadline also ends other requests than the unanswered one.
    deadlines = []

    def timeout(seconds):
        deadlines.append(asyncio.timeout(seconds))
        return deadlines[-1]

    async def misses_deadline(writer):
        deadlines[-1].reschedule(0)
        await keeps_silent(writer)

    monkeypatch.setattr("kilocam.alerts.outputs.webhook.asyncio", SimpleNamespace(timeout=timeout))
    await env.happens(0, 8)
    server.will(answers(b"", 500), misses_deadline, hangs_up, answers(b"", 503), OK)
    async with running(delivery := env.delivery(receiver(server))):
        await caught_up(env, delivery)
    [*_, last] = server.asked
    assert len(server.asked) == 5
    assert len(last.body["items"]) == delivery.delivered == 8
    assert delivery.failures == {"away": 4}
    page = await env.insight.events("default", EventFilter())
    assert {item["id"] for item in last.body["items"]} == {event.id for event in page.items}


async def test_event_refused_by_a_webhook_becomes_a_dead_letter(
    server: ModelServer, env: OutputsFixture
) -> None:
    await env.happens(0, 6)
    page = await env.insight.events("default", EventFilter())
    poison = page.items[3].id

    async def picky(writer: asyncio.StreamWriter) -> None:
        ids = [item["id"] for item in server.asked[-1].body["items"]]
        await answers(b"", 422 if poison in ids else 200)(writer)

    server.will(picky)
    async with running(delivery := env.delivery(receiver(server))):
        await until(lambda: delivery.letters > 0 or delivery.delivered > 20)
        await caught_up(env, delivery)
    ledger = OutputStatusReader(env.database)
    [letter] = await ledger.dead_letters("default", "out")
    assert (letter.event, letter.camera, letter.body["id"]) == (poison, "gate", poison)
    assert letter.why.endswith("refused (status 422)")
    alone = [a for a in server.asked if [i["id"] for i in a.body["items"]] == [poison]]
    assert len(alone) == MAX_TRIES
    taken = {
        item["id"]
        for asked in server.asked
        for item in asked.body["items"]
        if poison not in [i["id"] for i in asked.body["items"]]
    }
    assert taken == {event.id for event in page.items} - {poison}
    assert json.loads(json.dumps(letter.body))["class"] == "person"
