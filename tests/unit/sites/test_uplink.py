"""Uploads of a site: footage is sent once, and only when masks are reported."""

import asyncio
import errno
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, cast
from unittest.mock import AsyncMock

import pytest

from kilocam import __version__
from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core import SystemClock, now_us
from kilocam.core.settings import EdgeSettings
from kilocam.sites.central_client import CentralClient
from kilocam.sites.site_sync import SiteSync
from kilocam.sites.uplink import CentralEventOutput, CentralFootageOutput

S = 1_000_000


def _event(label: str, start_s: int, end_s: int) -> OutgoingEvent:
    return OutgoingEvent(
        tenant="default",
        id=f"{label} {start_s}",
        camera="gate",
        label=label,
        start_us=start_s * S,
        end_us=end_s * S,
        best_us=start_s * S,
        changed=1,
        cursor="1",
        withdrawn=False,
        body={},
    )


def test_shared_footage_is_sent_once(tmp_path: Path) -> None:
    asked: list[tuple[int, int]] = []

    def records(_: str, from_us: int, to_us: int) -> Iterator[bytes]:
        asked.append((from_us // S, to_us // S))
        return iter(())

    async def send() -> None:
        free = asyncio.Event()
        free.set()
        footage = CentralFootageOutput(
            CentralClient(EdgeSettings(), SystemClock()),
            records,
            tmp_path / "event",
            whole=frozenset({"person", "truck"}),
            pictures=True,
            free=free,
        )
        for event in (
            _event("person", 10, 20),
            _event("person", 15, 18),
            _event("car", 21, 30),
            _event("person", 19, 30),
            _event("person", 5, 12),
            _event("person", 6, 25),
            _event("car", 60, 61),
            # What stands there is told of again and again.
            _event("truck", 100, 130),
            _event("truck", 300, 330),
            _event("car", 60, 90),
            _event("truck", 100, 160),
            _event("truck", 300, 360),
            _event("car", 60, 120),
            _event("truck", 100, 190),
            _event("truck", 300, 390),
            # By a clock that was a century ahead: no centre takes it, and what follows would wait.
            _event("car", 5_000_000_000, 5_000_000_010),
        ):
            await footage.deliver([event], "")

    asyncio.run(send())
    assert asked == [
        (8, 22),
        (22, 32),
        (3, 8),
        (60, 60),
        (98, 132),
        (298, 332),
        (132, 160),
        (332, 360),
    ]
    assert list(tmp_path.iterdir()) == []


class FakeCentralClient:
    """Accepts or refuses reports, and requests footage."""

    def __init__(self) -> None:
        self.refuses = True
        self.paths: list[str] = []
        self.orders: list[dict[str, object]] = []
        self.problems: list[str] = []

    async def post(self, path: str, content: Mapping[str, Any]) -> dict[str, object]:
        self.paths.append(path)
        if path.endswith("events"):
            return {}
        if self.refuses:
            raise OutputRefused("camera 'north-gate' exists here already")
        ended = {each["id"] for each in content["orders"] if each["ended"]}
        self.problems += [each["problem"] for each in content["orders"] if each["ended"]]
        self.orders = [order for order in self.orders if order["id"] not in ended]
        return {"orders": self.orders}


class EmptySiteStatus:
    """A site without cameras."""

    async def cameras(self) -> Sequence[Mapping[str, object]]:
        return []

    async def account(self, centre: CentralClient, file: Path) -> None:
        """Nothing was recorded."""


def _site_sync(centre: FakeCentralClient, records: Any, folder: Path) -> SiteSync:
    return SiteSync(cast("CentralClient", centre), EmptySiteStatus(), records, folder, "machine")


@pytest.mark.asyncio
async def test_events_wait_until_masks_are_reported(tmp_path: Path) -> None:
    centre = FakeCentralClient()
    sync = _site_sync(centre, None, tmp_path)
    seen = CentralEventOutput(cast("CentralClient", centre), sync.masks_are_reported)
    telling = asyncio.create_task(seen.deliver([_event("text", 1, 2)], ""))
    await asyncio.sleep(0)
    with pytest.raises(OutputRefused):
        await sync._report()
    assert not sync.may_upload.is_set()
    assert centre.paths == ["/v1/site/report"]
    centre.refuses = False
    await sync._report()
    assert sync.may_upload.is_set()
    await telling
    assert centre.paths[1:] == ["/v1/site/report", "/v1/site/events"]
    centre.orders = [{"id": "1", "camera": "gate", "start_us": 0, "end_us": 1}]
    await sync._report()
    assert not sync.may_upload.is_set()  # what is ordered goes first


@pytest.mark.asyncio
async def test_full_disk_is_reported_and_request_not_repeated(
    tmp_path: Path,
) -> None:
    def records(_camera: str, _from_us: int, _to_us: int) -> Iterator[bytes]:
        yield b"begun"
        raise OSError(errno.ENOSPC, "No space left on device")

    centre = FakeCentralClient()
    centre.refuses = False
    centre.orders = [{"id": "1", "camera": "gate", "start_us": 0, "end_us": 1}]
    sync = _site_sync(centre, records, tmp_path)
    await sync._report()
    await sync._fetch_requested_footage()
    [problem] = centre.problems
    assert "No space left on device" in problem
    assert centre.orders == []
    assert list(tmp_path.iterdir()) == []


@pytest.mark.asyncio
async def test_upload_ends_when_its_order_is_cancelled(tmp_path: Path) -> None:
    centre, parts = FakeCentralClient(), []

    async def upload_part(_name, at, part, _size):
        parts.append(part)
        centre.orders = []
        await sync._report()
        return at + len(part)

    centre.refuses, centre.part, centre.upload_part = False, 1, upload_part
    centre.orders = [{"id": "1", "camera": "gate", "start_us": 0, "end_us": 1}]
    sync = _site_sync(centre, lambda *_: [b"abc"], tmp_path)
    await sync._report()
    await sync._fetch_requested_footage()
    assert parts == [b"a"]
    assert not (tmp_path / "order").exists()
    assert sync.may_upload.is_set()


@pytest.mark.asyncio
async def test_report_names_the_version(tmp_path: Path) -> None:
    centre = AsyncMock(**{"post.return_value": {"orders": []}})
    await _site_sync(centre, None, tmp_path)._report()
    assert centre.post.call_args.args[1]["version"] == __version__


@pytest.mark.asyncio
async def test_region_refuses_orders_for_footage(tmp_path: Path) -> None:
    centre, settings = FakeCentralClient(), EdgeSettings(allow="view", events="stay")
    centre.refuses = False
    centre.orders = [{"id": "1", "camera": "gate", "start_us": 0, "end_us": S}]
    sync = SiteSync(centre, EmptySiteStatus(), None, tmp_path, "machine", settings=settings)
    await sync._report()
    await sync._fetch_requested_footage()
    assert "stay" in centre.problems[0]


@pytest.mark.asyncio
async def test_refused_footage_of_the_future_holds_up_nothing(tmp_path: Path) -> None:
    """How far ahead footage may be depends on the central server's release and retention."""
    central, free = AsyncMock(part=4096), asyncio.Event()
    central.upload_part.side_effect = OutputRefused("its footage is from the future")
    free.set()
    footage = CentralFootageOutput(
        central,
        lambda *_: iter([b"record"]),
        tmp_path / "event",
        whole=frozenset(),
        pictures=True,
        free=free,
    )
    ahead_s = now_us() // S + 7200
    await footage.deliver([_event("car", ahead_s, ahead_s + 1)], "")
    assert central.upload_part.await_count == 1
    with pytest.raises(OutputRefused):
        await footage.deliver([_event("car", 10, 11)], "")


@pytest.mark.asyncio
async def test_turns_are_reported_before_events() -> None:
    centre, reported = AsyncMock(), asyncio.Event()
    reported.set()
    await CentralEventOutput(centre, reported, centre.views).deliver([_event("person", 1, 2)], "")
    assert [name for name, *_ in centre.mock_calls] == ["views", "post"]
