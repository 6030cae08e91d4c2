"""What is drawn on a camera's picture stays on its place when the rotation changes."""

import pytest
from testlib.postgres import Installation
from tests.fakes.moving_tenant import moving_tenant
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core import CameraKey, now_us
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.rotation import masks_for_rotation
from kilocam.events.kinds.state_boxes import BoxState
from kilocam.events.state_boxes.store import StateBoxStore, load_boxes_version
from kilocam.events.store import camera_faults
from kilocam.fleet import CameraChange, CameraInput, Fleet, Keyring
from kilocam.fleet.views.store import ViewStore
from kilocam.run.installation.installation import MIGRATION_PACKAGES

pytestmark = pytest.mark.asyncio
CORNER = ((0.0, 0.0), (0.3, 0.0), (0.3, 0.1))
RULES = {
    "desk": {"kind": "mask", "polygon": [*map(list, CORNER)]},
    "door": {"kind": "line", "line": [[0.1, 0.2], [0.7, 0.2]]},
    "who": {"kind": "blur", "hides": ["heads"]},
}


async def add(fleet, tenant, rotation=0):
    options = CameraOptions(rotation=rotation)
    await fleet.add_camera(
        tenant, CameraInput(id="gate", url="rtsp://h/", options=options), actor="a"
    )


async def turn(fleet, tenant, rotation):
    change = CameraChange(options={"rotation": rotation})
    await fleet.update_camera(tenant, "gate", change, actor="a")


async def draw(fleet):
    for name, definition in RULES.items():
        await fleet.rules.put("default", "gate", name, definition, actor="a")


async def definitions(fleet):
    return {each.name: each.definition for each in await fleet.rules.rules("default", "gate")}


async def test_rules_turn_with_the_camera_and_back(env: FleetFixture):
    await add(env.fleet, "default")
    await draw(env.fleet)
    await turn(env.fleet, "default", 90)
    turned = await definitions(env.fleet)
    assert turned["door"]["line"] == [[0.8, 0.1], [0.8, 0.7]]
    assert turned["desk"]["polygon"] == [[1, 0], [1, 0.3], [0.9, 0.3]]
    await env.fleet.update_camera("default", "gate", CameraChange(weight=2), actor="a")
    assert await definitions(env.fleet) == turned
    await turn(env.fleet, "default", 0)
    assert await definitions(env.fleet) == RULES


async def test_masks_fit_earlier_footage_also_of_a_removed_camera(env: FleetFixture):
    await add(env.fleet, "default", 90)
    await draw(env.fleet)
    await turn(env.fleet, "default", 270)
    await env.fleet.remove_camera("default", "gate", actor="a")
    by_camera = await env.fleet.rules.masks_by_camera("default")
    for hidden in (by_camera["gate"], await env.fleet.rules.masks("default", "gate")):
        assert masks_for_rotation(hidden, 90) == (CORNER, "heads")
        assert (hidden[0].history.present, hidden[0].history.earlier) == (270, (90,))


async def test_camera_stays_turned_away_when_its_rotation_changes(env: FleetFixture):
    await add(env.fleet, "default")
    await draw(env.fleet)
    views, key = ViewStore(env.database), CameraKey("default", "gate")
    [drawn_us] = (await views.load(key))[1]
    await views.change(key, lambda h: h.replace(changes=((drawn_us, -1), (now_us(), 1))))
    before = await views.turned_away("default")
    await turn(env.fleet, "default", 180)
    assert await views.turned_away("default") == before != {}


async def test_state_boxes_turn_and_the_camera_does_not_count_as_moved(postgres, tmp_path):
    home, key = Installation(postgres, MIGRATION_PACKAGES), CameraKey("acme", "gate")
    await home.prepare(partitions=True)
    await home.add_shard("far")
    async with moving_tenant(home) as it:

        async def version_and_turns():
            async with it.database.for_tenant("acme") as transaction:
                turns = await transaction.fetch(camera_faults._SQL["turns"], "acme", ["gate"])
                return await load_boxes_version(transaction, "acme"), len(turns)

        store, fleet = StateBoxStore(it.database), Fleet(it.database, Keyring.open(tmp_path / "k"))
        await add(fleet, "acme", 90)
        states = [BoxState(name="open"), BoxState(name="closed")]
        added = await store.add(key, "gate", (0, 0, 0.3, 0.1), states)
        assert added.box == (0, 0, 0.3, 0.1)
        before = await version_and_turns()
        await turn(fleet, "acme", 180)
        after = await version_and_turns()
        assert (await store.box(key, added.id)).box == (0.9, 0, 0.1, 0.3)
        assert before[0] != after[0]
        assert (before[1], after[1]) == (0, 1)
