"""The central server knows the times of a film that stays in its region."""

from uuid import uuid4

import pytest
from tests.fakes.imported_events import note_import, store_event
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import GATE, T0, ok
from tests.integration.alerts.notifications.test_imported_footage import ask

from kilocam.core import format_time, parse_time
from kilocam.core.units import DAY_US
from kilocam.run.installation.archives import open_archive
from kilocam.run.roles.edge import site_status

pytestmark = pytest.mark.asyncio


async def test_question_about_a_film_needs_no_date(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, shop={"events": "stay"}) as linked:
        shop, admin = linked.sites["shop"], linked.centre.admin()
        stores, archive = shop.api.stores, open_archive(shop.api.installation)
        await stores.fleet.remove_camera("default", "gate", actor="test")
        await stores.fleet.ensure_camera("default", "gate", actor="test", same_camera=True)
        status = site_status(shop.api.installation, stores.database, archive, str(uuid4()))
        await shop.report(cameras=await status.cameras())
        await note_import(stores.database, GATE, T0)
        await store_event(stores.database, GATE, T0)

        cameras = {each["id"]: each for each in ok(await admin.get("/v1/cameras"))["items"]}
        assert parse_time(cameras["shop-gate"]["imported"]["start"]) == T0
        reply = await ask(admin, "was there a person at shop-gate?")
        assert reply["verdict"] == "yes", reply["answer"]
        reply = await ask(admin, "how many people were at shop-gate between 1 am and 2 am?")
        assert abs(parse_time(reply["plan"]["from"]) - T0) < 2 * DAY_US

        del shop.api.stores.regions.calls["imported_extents"]  # the answer does not depend on it
        day = format_time(T0)[:10]
        reply = await ask(admin, f"was there a person at shop-gate on {day}?")
        assert reply["verdict"] == "yes", reply["answer"]
