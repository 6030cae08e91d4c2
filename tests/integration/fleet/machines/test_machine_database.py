"""What several machines need of the database: a copy of it, its key, and declared cameras."""

import asyncio
import json

import pytest
from testlib import postgres as fakes
from tests.fakes.whole_api import WholeApi, ok

from kilocam.core.database import ADMIN, SYSTEM, DatabaseError, DatabaseSecrets, has_other_keys
from kilocam.core.database.dump_export import export_dump
from kilocam.core.database.dump_import import import_dump
from kilocam.core.database.exclusive_work import run_exclusively
from kilocam.core.settings import CameraSettings
from kilocam.fleet import CameraInput, Fleet, FleetControl, Keyring

pytestmark = pytest.mark.asyncio


async def test_database_is_copied_only_into_an_empty_one(postgres, installation, tmp_path):
    keyring = Keyring.open(tmp_path / "keys.json")
    async with installation.database() as database:
        camera = CameraInput(id="gate", url="rtsp://user:secret@host/1")
        await Fleet(database, keyring).set_declared_cameras("default", [camera], actor="\\.\n\tü")
    dump = tmp_path / "dump"
    contents = await export_dump(installation.url(ADMIN), fakes.SECRETS, dump)
    copy = fakes.Installation(postgres)
    postgres.copies.append(copy.name)
    await import_dump(copy.url(ADMIN), fakes.SECRETS, dump, contents, fakes.MIGRATIONS)
    async with copy.control() as control, copy.database() as database:
        assert await control.migrate() == []
        found = await FleetControl(control, Fleet(database, keyring), keyring).assignments()
    assert [each.url for each in found.cameras] == [camera.url]
    strange = DatabaseSecrets(b"the secret of another key file..")
    assert await has_other_keys(copy.url(ADMIN), strange)
    assert not await has_other_keys(copy.url(ADMIN), fakes.SECRETS)
    with pytest.raises(DatabaseError, match="empty one"):
        await import_dump(copy.url(ADMIN), fakes.SECRETS, dump, contents, fakes.MIGRATIONS)


async def test_camera_that_is_no_longer_declared_meets_its_fate(installation, tmp_path):
    keyring = Keyring.open(tmp_path / "keys.json")
    cameras = [CameraSettings(id=name, url="rtsp://h/1") for name in ("keep", "release", "remove")]
    async with installation.control() as control, installation.database() as database:
        fleet = Fleet(database, keyring)
        await FleetControl(control, fleet, keyring).apply_declared(cameras)
        await FleetControl(control, fleet, keyring).apply_declared([], lambda key: key.camera)
        assert list(await fleet.enabled_cameras("default")) == ["keep", "release"]
        assert (await fleet.camera("default", "keep")).declared
        assert not (await fleet.camera("default", "release")).declared


async def test_one_machine_does_exclusive_work_until_it_ends(installation):
    started: asyncio.Queue[int] = asyncio.Queue()

    def machine(number: int) -> asyncio.Task[None]:
        async def work() -> None:
            started.put_nowait(number)
            await asyncio.Event().wait()

        url = installation.url(ADMIN)
        return asyncio.create_task(run_exclusively(url, fakes.SECRETS, "job", work, every_s=0.02))

    machines = [machine(0), machine(1)]
    try:
        first = await started.get()
        machines[first].cancel()
        while await started.get() == first:  # it may have lost the lock and taken it again
            pass
    finally:
        for each in machines:
            each.cancel()
        await asyncio.wait(machines)


async def test_single_machine_lists_itself_for_the_installations_administrator(api: WholeApi):
    children = [{"role": "recorder", "figures": {"cameras": 3, "recording": 2}}] * 2
    (api.installation.data.run / "status.json").write_text(json.dumps({"children": children}))
    admin = api.admin(SYSTEM)
    [machine] = ok(await admin.get("/v1/machines"))["items"]
    assert (machine["recorders"], machine["cameras"], machine["recording"]) == (2, 6, 4)
    path = f"/v1/machines/{machine['name']}"
    assert (await admin.post(f"{path}/drain")).status_code == 409
    assert (await admin.delete("/v1/machines/no-such")).status_code == 404
    for method, url in (("GET", "/v1/machines"), ("POST", f"{path}/resume"), ("DELETE", path)):
        assert (await api.admin().request(method, url)).status_code == 403
