"""Caching of masks while the database is slow or does not answer."""

import asyncio
from pathlib import Path

import pytest

from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import REDACT_ALL, Redactions
from kilocam.events.visibility import mask_access
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import FleetUnavailable

GATE = CameraKey("default", "gate")
HIDDEN = (((0.0, 0.0), (1.0, 0.0), (1.0, 0.5)), "people")
pytestmark = pytest.mark.asyncio


class Database:
    """Returns the same masks for every camera."""

    def __init__(self, hidden: Redactions = ()) -> None:
        self.hidden = hidden
        self.slow_s = 0.0
        self.away = False

    async def ask(self, _tenant: str, _camera: str) -> Redactions:
        if self.away:
            raise FleetUnavailable("the database is away")
        await asyncio.sleep(self.slow_s)
        return self.hidden


async def test_concurrent_masks_are_all_stored(tmp_path: Path) -> None:
    database, file = Database(HIDDEN), tmp_path / "masks.json"
    known = MaskAccess(database.ask, file)
    keys = [CameraKey("default", f"cam-{n}") for n in range(32)]
    await asyncio.gather(*(known.masks(key) for key in keys))
    database.away = True
    again = MaskAccess(database.ask, file)
    assert [await again.masks(key) for key in keys] == [HIDDEN] * 32
    assert await again.masks(GATE) == ()


async def test_masks_are_stored_after_a_write_error(tmp_path: Path) -> None:
    database, file = Database(HIDDEN), tmp_path / "full" / "masks.json"
    known = MaskAccess(database.ask, file)
    await known.masks(GATE)
    file.parent.mkdir()
    await known.refresh(GATE)
    database.away = True
    assert await MaskAccess(database.ask, file).masks(GATE) == HIDDEN


async def test_late_answer_is_cached() -> None:
    database = Database()
    known = MaskAccess(database.ask)
    assert await known.masks(GATE) == ()
    database.hidden, database.slow_s = HIDDEN, mask_access._REFRESH_TIMEOUT_S + 3
    await asyncio.sleep(mask_access.FRESH_S)
    assert await known.masks(GATE) == ()  # nobody waits for it
    async with asyncio.timeout(20):
        while await known.masks(GATE) != HIDDEN:
            await asyncio.sleep(0.1)


async def test_unused_mask_applies_without_the_database() -> None:
    database = Database()
    known = MaskAccess(database.ask)

    async def every() -> dict[CameraKey, Redactions]:
        return {GATE: HIDDEN}

    learning = asyncio.create_task(known.run(every))
    await asyncio.sleep(0.1)
    learning.cancel()
    database.away = True
    await asyncio.sleep(mask_access.FRESH_S)
    assert await known.masks(GATE) == HIDDEN


@pytest.mark.parametrize("text", ["", '{"default/gate": [[[0', "[]", '{"default/gate": 1}'])
async def test_damaged_file_hides_everything_until_the_database_answers(
    tmp_path: Path, text: str
) -> None:
    (tmp_path / "masks.json").write_text(text)
    database = Database()
    database.away = True
    assert await MaskAccess(database.ask, tmp_path / "masks.json").masks(GATE) == REDACT_ALL
    database.away = False
    assert await MaskAccess(database.ask, tmp_path / "masks.json").masks(GATE) == ()


async def test_old_answer_does_not_replace_a_newer_one() -> None:
    database, read, changed = Database(), asyncio.Event(), asyncio.Event()
    known = MaskAccess(database.ask)

    async def every() -> dict[CameraKey, Redactions]:
        read.set()
        await changed.wait()
        return {GATE: ("heads",)}

    learning = asyncio.create_task(known.run(every))
    await read.wait()
    database.hidden = HIDDEN
    await known.refresh(GATE)
    changed.set()
    for _ in range(5):
        await asyncio.sleep(0)
    learning.cancel()
    assert await known.masks(GATE) == HIDDEN


async def test_refresh_reads_masks_again_after_a_read_under_way() -> None:
    told: list[asyncio.Future[Redactions]] = []

    async def ask(_tenant: str, _camera: str) -> Redactions:
        told.append(asyncio.get_running_loop().create_future())
        return await told[-1]

    known = MaskAccess(ask)
    looking = asyncio.create_task(known.masks(GATE))
    while not told:
        await asyncio.sleep(0)
    changing = asyncio.create_task(known.refresh(GATE))
    await asyncio.sleep(0)
    told[0].set_result(())
    while len(told) < 2:
        await asyncio.sleep(0)
    told[1].set_result(HIDDEN)
    await asyncio.gather(looking, changing)
    assert await known.masks(GATE) == HIDDEN
