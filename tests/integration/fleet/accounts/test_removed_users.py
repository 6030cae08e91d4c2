"""What ends with a user, and that a namesake gets none of it."""

import pytest
from tests.fakes.whole_api import PASSWORD, ok

from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
ANN = f"/v1/users/{user_id('Ann')}"


async def make_token(api, maker, name):
    made = ok(await maker.post("/v1/tokens", json={"role": "admin", "name": name}))
    client = api.client()
    client.headers["Authorization"] = f"Bearer {made['token']}"
    ok(await client.get("/v1/cameras"))
    return client


async def invite(maker, name):
    made = ok(await maker.post("/v1/users", json={"name": name, "role": "admin"}))
    return {"invitation": made["link"].rpartition("/")[2]}


@pytest.mark.parametrize("change", [None, {"enabled": False}, {"role": "viewer"}])
async def test_tokens_and_invitations_end_with_their_maker(api, change):
    admin, ann = api.admin(), await api.user("Ann", role="admin")
    own = await make_token(api, ann, "own")
    second, other = await make_token(api, own, "second"), await make_token(api, admin, "other")
    *ending, staying = await invite(ann, "A"), await invite(second, "B"), await invite(other, "C")
    assert [e["name"] for e in ok(await admin.get(f"{ANN}/tokens"))["items"]] == ["own", "second"]

    ok(await (admin.patch(ANN, json=change) if change else admin.delete(ANN)))
    assert not (await ann.get("/v1/users")).is_success
    for client in (own, second):
        assert (await client.get("/v1/cameras")).status_code == 401
    for invitation in ending:
        answer = await api.client().post("/v1/session/invitation", json=invitation)
        assert answer.status_code == 401
    ok(await other.get("/v1/cameras"))
    ok(await api.client().post("/v1/session/invitation", json=staying))


async def test_invitation_of_an_unknown_maker_ends_with_any_administrator(api):
    admin, invitation = api.admin(), await invite(api.admin(), "Old")
    await api.stores.users.change("default", user_id("Old"), lambda e: e.replace(invited_by=""))
    for name, role, status in (("Ben", "viewer", 200), ("Ann", "admin", 401)):
        await api.user(name, role=role)
        ok(await admin.delete(f"/v1/users/{user_id(name)}"))
        answer = await api.client().post("/v1/session/invitation", json=invitation)
        assert answer.status_code == status


async def test_namesake_of_a_removed_user_is_another_user(api):
    subjects = set()
    for _ in range(3):
        await api.user("Ann", role="viewer")
        ann = api.client()
        ok(await ann.post("/v1/session/password", json={"name": "ann", "password": PASSWORD}))
        who = ok(await ann.get("/v1/session"))
        subjects.add(who["subject"])
        assert ok(await ann.get("/v1/layouts"))["items"] == []
        ok(await ann.put("/v1/layouts/mine", json={"name": "Mine", "cameras": ["gate"]}))
        twin = await api.admin().post("/v1/users", json={"name": "ANN", "role": "viewer"})
        assert twin.status_code == 422
        ok(await api.admin().delete(f"/v1/users/{who['user']}"))
    assert len(subjects) == 3
    assert ok(await api.admin().get("/v1/removed-users"))["items"] == []
