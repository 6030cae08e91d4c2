"""A tenant's time zone applies at once, and the settings file gives the default."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from tests.fakes.whole_api import SPAN, T0, ok, refused_field
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.core import parse_time
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.time_zone import ChosenTimeZone, drop_provisional_zone

pytestmark = pytest.mark.asyncio
TOKYO = ZoneInfo("Asia/Tokyo")


@pytest.fixture
def api_settings():
    return {"site": {"timezone": "Europe/Berlin"}}


async def choose(api, zone):
    return await api.admin().put("/v1/timezone", json={"timezone": zone})


async def test_chosen_zone_is_stored_for_one_tenant_and_can_be_taken_back(api):
    async def zones():
        sessions = [await api.admin(each).get("/v1/session") for each in ("default", "other")]
        return [ok(each)["timezone"] for each in sessions]

    for wrong in ("Tokyo", "../etc", "Asia", "localtime", "posix/Asia/Tokyo"):
        assert refused_field(await choose(api, wrong)) == "timezone"
    assert ok(await choose(api, "Asia/Tokyo"))["source"] == "chosen"
    assert await zones() == ["Asia/Tokyo", "Europe/Berlin"]
    assert UserDirectory(api.stores.fleet, api.installation.data.users).zone("default") == TOKYO
    assert ok(await choose(api, ""))["source"] == "settings"
    assert await zones() == ["Europe/Berlin"] * 2


async def test_rules_digest_and_file_names_follow_the_chosen_zone(api):
    ann, local = await api.user("Ann", role="operator"), datetime.fromtimestamp(T0 / 1e6, TOKYO)
    hours = {"start": f"{local.hour:02}:00", "end": f"{(local.hour + 2) % 24:02}:00"}
    ok(await put_rule(ann, "night", hours=hours))
    await api.see()
    assert await inbox(api, ann, "rule_name") == []
    day = {"day": str(datetime.fromtimestamp(T0 / 1e6, ZoneInfo("Europe/Berlin")).date())}
    ok(await ann.get("/v1/digest", params=day))

    ok(await choose(api, "Asia/Tokyo"))
    await api.see(window=1)
    assert await inbox(api, ann, "rule_name") == [("night",)]
    digest = ok(await ann.get("/v1/digest", params={"day": str(local.date())}))
    assert datetime.fromtimestamp(parse_time(digest["from"]) / 1e6, TOKYO).hour == 0
    clip = await ann.get("/v1/cameras/gate/clip.mp4", params=SPAN)
    assert "0900" in clip.headers["content-disposition"]


@pytest.mark.parametrize("api_settings", [{}])
async def test_zone_that_is_new_in_the_settings_file_replaces_the_choice(api):
    documents = api.stores.fleet.documents
    ok(await api.admin().put("/v1/timezone", json={"timezone": "Asia/Tokyo"}))
    await drop_provisional_zone(documents, "default")
    assert ok(await api.admin().get("/v1/timezone"))["source"] != "chosen"
    await documents.put("default", ChosenTimeZone(name="Asia/Tokyo"))  # as 0.2.0 stored it
    await drop_provisional_zone(documents, "default")
    assert ok(await api.admin().get("/v1/timezone"))["timezone"] == "Asia/Tokyo"
