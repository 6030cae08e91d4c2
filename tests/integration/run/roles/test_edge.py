"""What a site reports about its cameras, and what the central server makes of it."""

from uuid import uuid4

import pytest
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok

from kilocam.recording.log import Archive
from kilocam.run.roles.edge import site_status

pytestmark = pytest.mark.asyncio


@pytest.mark.parametrize("allow", ["none", "view"])
async def test_last_camera_of_a_site_leaves_the_central_server(postgres, tmp_path, allow):
    (footage := tmp_path / "log").mkdir()
    async with linked_sites(postgres, tmp_path, footage, north={"allow": allow}) as linked:
        north = linked.sites["north"]
        admin, database = north.api.admin(), north.api.stores.database
        status = site_status(north.api.installation, database, Archive([]), str(uuid4()))

        async def shown() -> list[str]:
            await north.report(cameras=await status.cameras())
            listed = ok(await linked.centre.admin().get("/v1/cameras"))["items"]
            return [each["id"] for each in listed if each["id"].startswith("north-")]

        assert await shown() == ["north-gate", "north-yard"]  # no recorder has reported yet
        ok(await admin.delete("/v1/cameras/yard"))
        ok(await admin.patch("/v1/cameras/gate", json={"enabled": False}))
        assert await shown() == ([] if allow == "none" else ["north-gate"])
        ok(await admin.delete("/v1/cameras/gate"))
        assert await shown() == []
