"""Declared cameras, published events."""

from collections import Counter
from pathlib import Path

import pytest
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.database import SYSTEM, OutboxMessage
from kilocam.core.failures import current_failures
from kilocam.core.settings import CameraSettings, Settings
from kilocam.fleet import (
    CameraChange,
    CameraInput,
    Fleet,
    FleetConflict,
    FleetControl,
    Keyring,
)
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.removed_cameras import list_recordable_cameras, store_removed_cameras

pytestmark = pytest.mark.asyncio
URL = "rtsp://admin:hunter2@cam.example/main"


def declared(camera: str, url: str = URL, tenant: str = "default") -> CameraSettings:
    return CameraSettings(id=camera, url=url, tenant=tenant)


async def count_changes(env: FleetFixture, cameras: list[CameraSettings]) -> tuple[int, ...]:
    """Declare the cameras; return how many were added, changed and removed."""

    async def count_events() -> Counter[str]:
        async with env.control_database.all_tenants() as transaction:
            rows = await transaction.fetch("select kind from fleet_event")
        return Counter(row["kind"] for row in rows)

    before = await count_events()
    await env.control.apply_declared(cameras)
    new = await count_events() - before
    return new["camera_added"], new["camera_changed"], new["camera_removed"]


async def test_declared_cameras_are_added_changed_and_removed(env: FleetFixture) -> None:
    first = [declared("gate"), declared("yard"), declared("till", tenant="shop")]
    assert await count_changes(env, first) == (3, 0, 0)
    assert await count_changes(env, first) == (0, 0, 0)
    second = [declared("gate", URL + "2"), declared("yard")]
    assert await count_changes(env, second) == (0, 1, 1)
    assert [a.url for a in (await env.control.assignments()).cameras] == [URL + "2", URL]
    assert await count_changes(env, []) == (0, 0, 2)
    assert (await env.control.assignments()).cameras == ()
    assert [tenant.id for tenant in (await env.fleet.tenants()).items] == ["default", "shop"]


async def test_cameras_added_by_the_api_are_not_changed(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="mine", url=URL), actor="a")
    await env.control.apply_declared([declared("gate")])
    await env.control.apply_declared([])
    assert [camera.id for camera in (await env.fleet.cameras("default")).items] == ["mine"]


async def test_declaration_replaces_a_camera_with_the_same_id(env: FleetFixture) -> None:
    await env.fleet.add_camera(
        "default", CameraInput(id="gate", url="rtsp://old/", enabled=False), actor="a"
    )
    assert await count_changes(env, [declared("gate")]) == (0, 1, 0)
    camera = await env.fleet.camera("default", "gate")
    assert (camera.declared, camera.enabled, camera.url) == (True, True, "rtsp://cam.example/main")


async def test_declared_camera_cannot_be_changed_by_the_api(env: FleetFixture) -> None:
    await env.control.apply_declared([declared("gate")])
    line = "'gate'.*configuration file"
    with pytest.raises(FleetConflict, match=line):
        await env.fleet.update_camera("default", "gate", CameraChange(enabled=False), actor="a")
    with pytest.raises(FleetConflict, match=line):
        await env.fleet.remove_camera("default", "gate", actor="a")


async def test_published_events_have_no_secrets(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=URL), actor="token/1")
    messages: list[OutboxMessage] = []

    async def publish(message: OutboxMessage) -> None:
        messages.append(message)

    while await env.control_database.outboxes()[0].drain(publish):
        pass
    seen = {(m.tenant, m.topic, m.body["aggregate"], m.body["kind"]) for m in messages}
    assert seen == {
        (SYSTEM, "fleet.tenant", "tenant/default", "tenant_added"),
        ("default", "fleet.camera", "camera/gate", "camera_added"),
    }
    assert set(messages[-1].body) == {"event", "aggregate", "version", "kind", "actor"}


async def test_disabled_camera_keeps_its_retention(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=URL, keep_us=7), actor="a")
    assert (await env.control.assignments()).paused == ()
    await env.fleet.update_camera("default", "gate", CameraChange(enabled=False), actor="a")
    assignments = await env.control.assignments()
    assert assignments.cameras == ()
    assert assignments.paused == ((CameraKey("default", "gate"), 7),)


async def test_camera_encrypted_with_a_lost_key_can_be_set_again(
    env: FleetFixture, tmp_path: Path
) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=URL), actor="a")
    await env.fleet.add_camera("default", CameraInput(id="yard", url=URL), actor="a")
    other = Keyring.open(tmp_path / "other.json")
    fleet = Fleet(env.database, other)
    control = FleetControl(env.control_database, fleet, other)
    assignments = await control.assignments()
    assert assignments.cameras == ()
    assert [str(key) for key, _ in assignments.paused] == ["default/gate", "default/yard"]
    await fleet.update_camera("default", "gate", CameraChange(url=URL), actor="a")
    assignments = await control.assignments()
    assert [str(a.key) for a in assignments.cameras] == ["default/gate"]


async def test_interrupted_registration_of_a_tenant_is_completed(env: FleetFixture) -> None:
    await env.database.place_tenant("half")
    assert await env.fleet.ensure_tenant("half", actor="a")
    assert "half" in [tenant.id for tenant in (await env.fleet.tenants()).items]


async def test_ignored_areas_of_the_settings_file_are_rules_that_only_it_changes(
    env: FleetFixture,
) -> None:
    async def apply(*areas: dict[str, object]) -> dict[str, object]:
        await env.control.apply_declared([CameraSettings(id="gate", url=URL, ignore=areas)])
        rules = await env.fleet.rules.rules("default", "gate")
        return {each.name: (each.version, each.definition.get("classes")) for each in rules}

    area = {"polygon": [[0, 0], [1, 0], [1, 1]]}
    await apply(area, area)
    await env.fleet.rules.put("default", "gate", "drawn", {"kind": "ignore", **area}, actor="ann")
    changed = area | {"classes": ["person"]}
    assert await apply(area, changed) == {
        "drawn": (1, None),
        "settings-file-1": (1, None),
        "settings-file-2": (2, ["person"]),
    }
    with pytest.raises(FleetConflict, match="settings file"):
        await env.fleet.rules.remove("default", "gate", "settings-file-1", actor="ann")
    assert await apply() == {"drawn": (1, None)}
    for wrong, why in (({"classes": ["tree"]}, "tree"), ({"polygon": [[0, 0], [9, 9]]}, "outside")):
        with pytest.raises(ValueError, match=why):
            await apply(area | wrong)


async def test_new_declared_camera_does_not_get_the_id_of_a_removed_one(
    env: FleetFixture, tmp_path: Path
) -> None:
    def is_reported() -> bool:
        return any(each.kind == "camera_id_reused" for each in current_failures())

    async def recordable(camera: CameraSettings) -> list[CameraSettings]:
        installation = Installation(DataDir(tmp_path), Settings(camera=[camera]))
        store_removed_cameras(installation.data, await env.control.removed_addresses())
        return list_recordable_cameras(installation)

    for _ in range(2):  # an entry that was only left out for a while
        assert await recordable(declared("gate"))
        assert await count_changes(env, [declared("gate")]) == (1, 0, 0)
        assert await count_changes(env, []) == (0, 0, 1)
    other = declared("gate", "rtsp://cam.example/bedroom")
    assert await count_changes(env, [other, declared("yard")]) == (1, 0, 0)
    assert (is_reported(), await recordable(other)) == (True, [])
    same = other.model_copy(update={"same_camera": True})
    assert await recordable(same) == [same]
    assert await count_changes(env, [same, declared("yard")]) == (1, 0, 0)
    assert not is_reported()
