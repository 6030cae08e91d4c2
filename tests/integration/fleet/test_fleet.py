"""Tenants and cameras on a real Postgres."""

import asyncio

import pytest
from tests.fakes.fleet_history import fleet_history
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core.database import SYSTEM
from kilocam.fleet import (
    CameraChange,
    CameraInput,
    FleetConflict,
    FleetNotFound,
    InvalidFleetRequest,
    Role,
)

pytestmark = pytest.mark.asyncio
SECRET_URL = "rtsp://admin:hunter2@cam.example:554/main"


async def test_added_camera_is_listed_without_credentials(env: FleetFixture) -> None:
    camera = await env.fleet.add_camera(
        "default", CameraInput(id="gate", url=SECRET_URL, keep_us=86_400_000_000), actor="token/1"
    )
    assert camera.url == "rtsp://cam.example:554/main"
    assert (camera.version, camera.enabled, camera.declared) == (1, True, False)
    listed = await env.fleet.cameras("default")
    assert listed.items == (camera,)
    assert listed.next_cursor is None
    assert "hunter2" not in repr(listed)


async def test_first_camera_creates_its_tenant(env: FleetFixture) -> None:
    gate = CameraInput(id="gate", url=SECRET_URL)
    assert (await env.fleet.add_camera("shop", gate, actor="a")).version == 1
    assert {tenant.id for tenant in (await env.fleet.tenants()).items} == {"default", "shop"}
    with pytest.raises(InvalidFleetRequest):
        await env.fleet.add_camera("No Name", gate, actor="a")


async def test_no_table_has_plain_credentials(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    made = await env.fleet.tokens.create("default", Role.VIEWER, actor="a")
    secret = made.secret.rpartition(".")[2]
    async with env.control_database.all_tenants() as transaction:
        for table in ("camera", "token", "tenant", "fleet_event", "outbox"):
            for row in await transaction.fetch(f"select to_jsonb(t)::text as row from {table} t"):
                assert "hunter2" not in row["row"]
                assert secret not in row["row"]


async def test_assignments_have_credentials_of_enabled_cameras(
    env: FleetFixture,
) -> None:
    await env.fleet.add_tenant("shop", actor="a")
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    await env.fleet.add_camera(
        "shop", CameraInput(id="till", url=SECRET_URL, detect_url=SECRET_URL + "2"), actor="a"
    )
    await env.fleet.add_camera(
        "shop", CameraInput(id="off", url=SECRET_URL, enabled=False), actor="a"
    )
    assignments = await env.control.assignments()
    assert [(str(a.key), a.url, a.detect_url) for a in assignments.cameras] == [
        ("default/gate", SECRET_URL, ""),
        ("shop/till", SECRET_URL, SECRET_URL + "2"),
    ]
    assert [str(key) for key, _ in assignments.paused] == ["shop/off"]
    assert [bool(each.hosts) for each in assignments.paused_places.values()] == [True]
    assert "hunter2" not in repr(assignments)


async def test_duplicate_camera_id_is_a_conflict(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    with pytest.raises(FleetConflict, match="'gate' exists"):
        await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")


async def test_change_of_an_older_version_is_refused(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    changed = await env.fleet.update_camera(
        "default", "gate", CameraChange(enabled=False), actor="a", expected=1
    )
    assert (changed.version, changed.enabled) == (2, False)
    with pytest.raises(FleetConflict, match=r"'gate'.*version 2"):
        await env.fleet.update_camera(
            "default", "gate", CameraChange(enabled=True), actor="b", expected=1
        )


async def test_one_of_several_concurrent_changes_succeeds(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    outcomes = await asyncio.gather(
        *(
            env.fleet.update_camera(
                "default", "gate", CameraChange(keep_us=n + 1), actor="a", expected=1
            )
            for n in range(6)
        ),
        return_exceptions=True,
    )
    assert sum(isinstance(outcome, FleetConflict) for outcome in outcomes) == 5
    assert (await env.fleet.camera("default", "gate")).version == 2


async def test_redacted_address_in_a_change_keeps_the_credentials(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    shown = await env.fleet.camera("default", "gate")
    await env.fleet.update_camera(
        "default", "gate", CameraChange(url=shown.url, keep_us=5_000_000), actor="a"
    )
    (assignment,) = (await env.control.assignments()).cameras
    assert (assignment.url, assignment.keep_us) == (SECRET_URL, 5_000_000)


async def test_equal_change_adds_no_event(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    same = await env.fleet.update_camera("default", "gate", CameraChange(enabled=True), actor="a")
    assert same.version == 1


async def test_removed_camera_can_be_added_again_with_its_history(
    env: FleetFixture,
) -> None:
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    await env.fleet.remove_camera("default", "gate", actor="b", expected=1)
    with pytest.raises(FleetNotFound, match="'gate'"):
        await env.fleet.camera("default", "gate")
    again = await env.fleet.add_camera(
        "default", CameraInput(id="gate", url=SECRET_URL), actor="c", same_camera=True
    )
    assert again.version == 3
    history = await fleet_history(env.fleet, "default", aggregate="camera/gate")
    assert [(event.kind, event.actor, event.version) for event in history] == [
        ("camera_added", "c", 3),
        ("camera_removed", "b", 2),
        ("camera_added", "a", 1),
    ]


@pytest.mark.parametrize(
    ("camera", "line"),
    [
        (
            CameraInput(id="gate", url="ftp://u:hunter2@host/"),
            "'gate'.*'ftp://host/'.*rtsp://user:",
        ),
        (CameraInput(id="Gate!", url=SECRET_URL), "'Gate!'.*a-z"),
        (CameraInput(id="gate", url=SECRET_URL, keep_us=0), "'gate'.*keep"),
    ],
)
async def test_invalid_value_gives_a_one_line_error(
    env: FleetFixture, camera: CameraInput, line: str
) -> None:
    with pytest.raises(InvalidFleetRequest, match=line) as caught:
        await env.fleet.add_camera("default", camera, actor="a")
    assert "hunter2" not in str(caught.value)
    assert "\n" not in str(caught.value)


async def test_unknown_tenant_gives_a_one_line_error(env: FleetFixture) -> None:
    with pytest.raises(FleetNotFound, match="'nobody'") as caught:
        await env.fleet.cameras("nobody")
    assert "\n" not in str(caught.value)


async def test_lists_have_pages(env: FleetFixture) -> None:
    for n in range(5):
        await env.fleet.add_camera("default", CameraInput(id=f"c{n}", url=SECRET_URL), actor="a")
    seen: list[str] = []
    cursor: str | None = None
    while True:
        page = await env.fleet.cameras("default", cursor=cursor, limit=2)
        seen += [camera.id for camera in page.items]
        cursor = page.next_cursor
        if cursor is None:
            break
    assert seen == ["c0", "c1", "c2", "c3", "c4"]
    with pytest.raises(InvalidFleetRequest, match=r"501.*500"):
        await env.fleet.cameras("default", limit=501)


async def test_tenant_is_added_once_and_listed(env: FleetFixture) -> None:
    await env.fleet.add_tenant("shop", actor="a", name="The Shop")
    with pytest.raises(FleetConflict, match="'shop' exists"):
        await env.fleet.add_tenant("shop", actor="a")
    assert not await env.fleet.ensure_tenant("shop", actor="a")
    assert [tenant.id for tenant in (await env.fleet.tenants()).items] == ["default", "shop"]


async def test_cameras_of_two_tenants_may_have_the_same_id(env: FleetFixture) -> None:
    await env.fleet.add_tenant("shop", actor="a")
    await env.fleet.add_camera("default", CameraInput(id="gate", url=SECRET_URL), actor="a")
    await env.fleet.add_camera("shop", CameraInput(id="gate", url=SECRET_URL), actor="a")
    await env.fleet.remove_camera("shop", "gate", actor="a")
    assert (await env.fleet.camera("default", "gate")).version == 1
    assert (await fleet_history(env.fleet, "default", aggregate="tenant/shop")) == []
    assert len(await fleet_history(env.fleet, SYSTEM, aggregate="tenant/shop")) == 1
