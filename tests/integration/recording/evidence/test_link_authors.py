"""A link to a case works only while its author may share its clips."""

import pytest
from tests.fakes.whole_api import SPAN, ok

from kilocam.fleet import SYSTEM, Role
from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
FRONT = {"grants": [{"role": "operator", "groups": ["Front"]}]}


async def keep(api):
    given = {"name": "Theft", "cameras": ["gate"], **SPAN}
    return ok(await api.admin().post("/v1/cases", json=given))


async def share(client, case):
    return ok(await client.post(f"/v1/cases/{case['id']}/links", json={"name": "Police"}))


async def opens(client, link):
    answer = await client.post("/v1/shared", json={"link": link["link"].rpartition("/")[2]})
    assert answer.status_code in (200, 401)
    return answer.is_success


async def listed(api):
    [case] = ok(await api.admin().get("/v1/cases"))["items"]
    return [(each["author"], each["suspended"]) for each in case["links"]]


async def test_link_follows_the_permissions_of_its_user_and_ends_with_the_user(api):
    admin, outsider, case = api.admin(), api.client(), await keep(api)
    link = await share(await api.user("Ann", **FRONT), case)
    other = await share(await api.user("Ben", **FRONT), case)
    ann, clip = f"/v1/users/{user_id('Ann')}", case["clips"][0]["id"]
    for path, less, again in (
        (ann, {"enabled": False}, {"enabled": True}),
        (ann, {"grants": [{"role": "viewer", "groups": ["Front"]}]}, FRONT),
        ("/v1/cameras/gate", {"groups": []}, {"groups": ["Front"]}),
    ):
        assert await opens(outsider, link)
        ok(await admin.patch(path, json=less))
        assert not await opens(outsider, link)
        assert (await outsider.get(f"/v1/shared/{link['id']}/clips/{clip}")).status_code == 401
        assert (await listed(api))[0] == ("Ann", True)
        ok(await admin.patch(path, json=again))
    ok(await admin.delete(ann))
    await api.invite("Ann", **FRONT)
    assert not await opens(outsider, link)
    assert await opens(outsider, other)
    assert await listed(api) == [("Ben", False)]


async def test_link_stops_when_its_token_is_revoked(api):
    tokens, case = api.stores.fleet.tokens, await keep(api)
    for tenant in ("default", SYSTEM):
        made, script = await tokens.create(tenant, Role.ADMIN, actor="test"), api.client()
        script.headers["Authorization"] = f"Bearer {made.secret}"
        link = await share(script, case)
        assert await opens(api.client(), link)
        await tokens.revoke(tenant, made.token.id, actor="test")
        assert not await opens(api.client(), link)
