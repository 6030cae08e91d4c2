"""The bandwidth limit and the error handling of the client for the central server."""

import asyncio
import gzip
import json
import time
from collections.abc import Awaitable, Callable

import pytest
from tests.fakes.listening import listening

from kilocam.alerts.outputs.errors import OutputRefused, OutputUnavailable, RemoteDiskFull
from kilocam.core import SystemClock
from kilocam.core.settings import EdgeSettings
from kilocam.sites.bandwidth import BandwidthLimiter
from kilocam.sites.central_client import CentralClient


async def _pass(
    gate: BandwidthLimiter, size: int, name: str, order: list[str], *, urgent: bool
) -> None:
    async with gate.wait_for_turn(size, urgent=urgent):
        order.append(name)


def test_bandwidth_stays_below_the_limit() -> None:
    async def send() -> float:
        gate, begun = BandwidthLimiter(800_000, SystemClock()), time.monotonic()
        for _ in range(6):  # each is a tenth of a second's worth; the first waits for nothing
            async with gate.wait_for_turn(10_000, urgent=False):
                pass
        return time.monotonic() - begun

    assert asyncio.run(send()) >= 0.49


def test_events_are_sent_before_waiting_footage() -> None:
    async def send() -> list[str]:
        gate, order = BandwidthLimiter(800_000, SystemClock()), list[str]()
        async with asyncio.TaskGroup() as group, gate.wait_for_turn(10_000, urgent=True):
            for n in range(3):
                group.create_task(_pass(gate, 10_000, f"footage {n}", order, urgent=False))
            for n in range(2):
                group.create_task(_pass(gate, 100, f"event {n}", order, urgent=True))
            await asyncio.sleep(0)
        return order

    assert asyncio.run(send()) == ["event 0", "event 1", "footage 0", "footage 1", "footage 2"]


def test_part_size_depends_on_the_rate() -> None:
    assert BandwidthLimiter(256_000, SystemClock()).largest == 16_000
    assert BandwidthLimiter(0, SystemClock()).largest == 256 << 10


Answer = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


async def tell(answer: Answer, times: int = 1) -> None:
    """Send requests to a server with the given answer."""
    async with listening(answer) as port:
        settings = EdgeSettings(centre=f"http://127.0.0.1:{port}", token="kct.secret")
        async with CentralClient(settings, SystemClock()) as centre:
            for left in reversed(range(times)):
                try:
                    await centre.post("/v1/site/events", {})
                except OutputUnavailable:
                    if not left:
                        raise


@pytest.mark.parametrize(
    ("status", "body", "raised", "says"),
    [
        (200, "<html>Please sign in</html>", OutputUnavailable, "not like a Kilocam"),
        (200, "", OutputUnavailable, "not like a Kilocam"),
        (400, "<html>nginx</html>", OutputUnavailable, "not like a Kilocam"),
        (401, '{"detail": "the token was revoked"}', OutputUnavailable, "token create --role site"),
        (404, '{"detail": "there is nothing"}', OutputUnavailable, r"edge\.centre"),
        (422, '{"detail": "too large"}', OutputRefused, "too large"),
        (507, '{"detail": "the disk is full"}', RemoteDiskFull, "the disk is full"),
    ],
)
def test_answers_of_other_servers_count_as_unavailable(
    status: int, body: str, raised: type[Exception], says: str
) -> None:
    """A sign-in page of a hotel must not acknowledge or refuse events."""

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        await writer.drain()
        writer.close()

    with pytest.raises(raised, match=says) as error:
        asyncio.run(tell(answer))
    assert "secret" not in str(error.value)


def test_requests_are_numbered() -> None:
    """The central server ignores delayed requests by their number.

    After a conflict the client continues with a new run id.
    """
    received: list[dict[str, object]] = []

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        asked = await reader.readuntil(b"\r\n\r\n")
        size = int(asked.lower().partition(b"content-length:")[2].split()[0])
        received.append(json.loads(gzip.decompress(await reader.readexactly(size))))
        status = 409 if len(received) == 3 else 204
        body = b'{"detail": "later"}' if status == 409 else b""
        head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        writer.write(head.encode() + body)
        await writer.drain()
        writer.close()

    asyncio.run(tell(answer, times=4))
    assert [each["turn"] for each in received] == [1, 2, 3, 4]
    assert received[0]["run"] == received[1]["run"] == received[2]["run"] != received[3]["run"]
