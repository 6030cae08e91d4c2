"""Before a change shortens retention, the API says how much stored footage it deletes."""

import pytest
from tests.fakes.whole_api import ok

pytestmark = pytest.mark.asyncio
LONG = "30000d"


async def preview(api, *changes):
    return ok(await api.admin().post("/v1/retention/preview", json={"changes": changes}))


async def test_preview_counts_the_footage_that_a_change_takes_away(api):
    ok(await api.admin().patch("/v1/retention/rules", json={"group": "Front", "keep": LONG}))
    ok(await api.admin().patch("/v1/cameras/gate", json={"groups": ["Front", "Short"]}))
    ok(await api.admin().patch("/v1/retention/rules", json={"group": "Short", "keep": "1m"}))
    for change in (
        {"camera": "gate", "keep": "1s"},
        {"group": "Front", "keep": "1s"},
        {"camera": "yard", "groups": ["Short"]},
    ):
        loss = await preview(api, change)
        assert (loss["cameras"], round(loss["deleted_s"]), loss["thinned_s"]) == (1, 10, 0), change
        assert "deletes 10 seconds" in loss["text"]
    thinned = await preview(api, {"camera": "gate", "keep": "1s", "keep_key_frames": LONG})
    assert (thinned["deleted_s"], round(thinned["thinned_s"])) == (0, 10)
    for harmless in ({"camera": "gate", "keep": "29999d"}, {"camera": "yard", "keep": LONG}):
        assert (await preview(api, harmless))["text"] == ""
    [group, *_] = ok(await api.admin().get("/v1/retention/rules"))["items"]
    assert group["own"]["keep"] == LONG


async def test_dry_run_of_a_list_shows_the_new_retention_and_its_loss(api):
    admin, text = api.admin(), "id,keep,weight\ngate,2 min,n/a\nyard,3M,1\n"
    ok(await admin.patch("/v1/cameras/gate", json={"keep": LONG}))
    result = ok(await admin.post("/v1/cameras.csv", content=text, params={"dry_run": True}))
    gate, yard = result["rows"]
    assert (gate["keep"], gate["loss"]) == ("2m", result["loss"]["text"])
    assert round(result["loss"]["deleted_s"]) == 10
    assert "months or minutes" in yard["problem"]
    assert ok(await admin.get("/v1/cameras/gate"))["keep"] == LONG
    western = await admin.post("/v1/cameras.csv", content="id,name\ngate,Tür".encode("cp1252"))
    assert (western.is_client_error, "CSV UTF-8" in western.json()["detail"]) == (True, True)
