"""State boxes move with their tenant, and go with their camera or with an erasure."""

import pytest
from testlib.clock import FakeClock
from testlib.postgres import Installation
from tests.fakes.moving_tenant import moving_tenant

from kilocam.core import CameraKey, now_us
from kilocam.core.units import DAY_US
from kilocam.events.kinds.state_boxes import BoxState, StateDoubt, StateExample
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.visual_search.states.encrypted_examples import EncryptedStateBoxStore
from kilocam.fleet import CameraInput, Fleet, Keyring
from kilocam.fleet.erasure import TenantErasure
from kilocam.run.installation.installation import MIGRATION_PACKAGES

LOOK = {"model": "test", "appearance": b"\0\xff"}
ROWS = """select (select count(*) from state_box) + (select count(*) from state_example)
    + (select count(*) from state_doubt)"""


async def teach(store, camera):
    states = [BoxState(name="open"), BoxState(name="closed")]
    box = await store.add(CameraKey("acme", camera), "gate", (0, 0, 0.5, 0.5), states)
    for at_us, each in enumerate(states):
        example = StateExample(at_us=at_us, state=each.name, **LOOK)
        await store.put_example("acme", box.id, example, b"\xff\xd8")
    await store.add_doubt("acme", box.id, StateDoubt(at_us=9, guess="open", **LOOK))


async def appearances(store, key, box_id):
    taught, doubts = await store.taught_box(key, box_id), await store.doubts(key.tenant, box_id)
    return [each.appearance for each in (*taught.examples, *doubts)]


@pytest.mark.asyncio
async def test_boxes_move_expire_and_are_erased(postgres, tmp_path):
    home, cameras = Installation(postgres, MIGRATION_PACKAGES), ["kept", "restored", "sold"]
    await home.prepare(partitions=True)
    await home.add_shard("far")
    async with moving_tenant(home) as it:
        keyring = Keyring.open(tmp_path / "keys")
        store, fleet = EncryptedStateBoxStore(it.database, keyring), Fleet(it.database, keyring)
        for each in cameras:
            camera = CameraInput(id=each, url=f"rtsp://127.0.0.1:9/{each}")
            await fleet.add_camera("acme", camera, actor="test")
            await teach(store, each)
        for each in cameras[1:]:
            await fleet.remove_camera("acme", each, actor="test")
        await fleet.restore_camera("acme", "restored", 1, actor="test")

        key, box_id = CameraKey("acme", "kept"), (await store.boxes("acme"))[0].id
        taught = await store.taught_box(key, box_id)
        assert (await it.move("far")).state == "succeeded"
        assert await store.taught_box(key, box_id) == taught
        assert await store.picture("acme", box_id, 0) == b"\xff\xd8"
        await store.renew_example("acme", box_id, taught.examples[0])
        assert await appearances(store, key, box_id) == [LOOK["appearance"]] * 3
        rows = StateBoxStore(it.database)
        assert b"\xff\xd8" not in await rows.picture("acme", box_id, 0)
        assert LOOK["appearance"] not in b"".join(await appearances(rows, key, box_id))
        thief = EncryptedStateBoxStore(it.database, Keyring.open(tmp_path / "other-keys"))
        assert await thief.picture("acme", box_id, 0) is None
        assert await appearances(thief, key, box_id) == []

        clock = FakeClock(now_us())
        retention = EventRetention(it.control, [tmp_path], lambda: DAY_US, clock)
        for days, left in ((0, cameras), (6, cameras), (2, cameras[:2])):
            clock.advance(days * DAY_US)
            await retention.run_once()
            assert [each.camera for each in await store.boxes("acme")] == left
            assert await it.value("far", ROWS) == 4 * len(left)

        await TenantErasure(it.control).delete_rows("acme", "far")
        assert await it.value("far", ROWS) == 0
