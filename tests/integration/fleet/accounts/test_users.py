"""Invitations, passwords, one-time codes, sessions, and the audit log."""

import base64
import time

import pytest
from testlib.clock import FakeClock
from testlib.postgres import SECRETS
from tests.fakes.whole_api import PASSWORD, SPAN, ok, open_api, refused_field

from kilocam.core.database import Shard, TenantDatabase
from kilocam.fleet import Keyring, Principal, Role, Unauthenticated
from kilocam.fleet.access import Problem
from kilocam.fleet.access.rate_limit import GuessLimit
from kilocam.fleet.accounts import user_id
from kilocam.fleet.accounts.passwords import code_generator
from kilocam.fleet.accounts.sessions import SessionManager

pytestmark = pytest.mark.asyncio
ANN = f"/v1/users/{user_id('Ann')}"
DAY = 86_400_000_000


async def sign_in(client, name="Ann", password=PASSWORD, **more):
    return await client.post(
        "/v1/session/password", json={"name": name, "password": password, **more}
    )


async def is_signed_in(client):
    return (await client.get("/v1/session")).is_success


async def test_invitation_works_once_and_until_it_expires(api):
    client, path = api.client(), "/v1/session/invitation"
    invitation = await api.invite("Zoë <b>", role="viewer")
    assert (
        refused_field(await client.put(path, json=invitation | {"password": "short"})) == "password"
    )
    ok(await client.put(path, json=invitation))
    assert "used" in (await client.put(path, json=invitation)).json()["detail"]
    ok(await sign_in(api.client(), " ZOË  <B>"))
    again = await api.admin().post("/v1/users", json={"name": "zoë <b>", "role": "admin"})
    assert refused_field(again) == "name"
    late = await api.invite("Ann", role="viewer")
    await api.stores.users.change(
        "default", user_id("Ann"), lambda user: user.replace(invited_until_us=1)
    )
    assert "expired" in (await client.put(path, json=late)).json()["detail"]
    assert (await sign_in(api.client(), password="")).status_code == 401


async def test_wrong_name_password_and_tenant_get_the_same_answer(api):
    await api.user("Ann", role="viewer")
    wrong = ({"name": "Bob"}, {"password": "wrong"}, {"tenant": "other"})
    [(status, _)] = {
        (a.status_code, a.text) for a in [await sign_in(api.client(), **each) for each in wrong]
    }
    assert status == 401
    assert [each["actor_name"] for each in await api.audit("sign_in_refused")] == ["Ann"]
    stored = api.installation.data.users
    assert "$argon2id$" in stored.read_text()
    assert stored.stat().st_mode & 0o077 == 0


async def test_guessing_is_slowed_down_without_locking_the_owner_out():
    clock = FakeClock()
    limit = GuessLimit(clock)

    async def guess(address):
        async with limit.attempt("ann", address):
            pass

    for _ in range(10):
        await guess("stranger")
    with pytest.raises(Problem, match="attempts"):
        await guess("stranger")
    await guess("owner")
    clock.advance(31_000_000)
    await guess("stranger")


async def test_one_time_code_is_needed_and_works_once(api):
    ann = await api.user("Ann", role="viewer")
    key = ok(await ann.post("/v1/account/codes"))["key"]
    code = code_generator(base64.b32decode(key)).generate(int(time.time()) + 30).decode()
    given = {"key": key, "code": code, "current_password": PASSWORD}
    for field in ("code", "current_password"):
        assert refused_field(await ann.put("/v1/account/codes", json=given | {field: "1"})) == field
    assert ok(await ann.put("/v1/account/codes", json=given))["uses_codes"]
    assert key not in api.installation.data.users.read_text()
    assert refused_field(await sign_in(api.client())) == "code"
    ok(await sign_in(api.client(), code=f"{code[:3]} {code[3:]}"))
    assert refused_field(await sign_in(api.client(), code=code)) == "code"
    assert [each["detail"] for each in await api.audit("sign_in_refused")] == ["code"]


async def test_changes_apply_to_open_sessions(api):
    admin, ann = api.admin(), await api.user("Ann", grants=[{"groups": ["Front"]}])
    assert (await ann.get("/v1/cameras/yard")).status_code == 404
    ok(await admin.patch("/v1/cameras/yard", json={"groups": ["Front"]}))
    ok(await ann.get("/v1/cameras/yard"))
    ok(await admin.patch(ANN, json={"role": "admin"}))
    assert (await ann.delete(ANN)).status_code == 422  # not herself
    ok(await admin.patch(ANN, json={"enabled": False}))
    assert (await sign_in(api.client())).status_code == 401
    ok(await admin.patch(ANN, json={"enabled": True}))
    assert not await is_signed_in(ann)
    ok(await sign_in(ann))
    ok(
        await ann.put(
            "/v1/account/password", json={"current_password": PASSWORD, "password": "another one"}
        )
    )
    assert not await is_signed_in(ann)
    ok(await sign_in(ann, password="another one"))


async def test_new_user_inherits_nothing_from_a_removed_one_of_the_same_name(api):
    old = await api.user("Ann", role="viewer")
    ok(await old.put("/v1/layouts/mine", json={"name": "Mine", "cameras": ["gate"]}))
    ok(await api.admin().delete(ANN))
    assert 'name="Ann"' in (await api.audit("remove_user"))[0]["detail"]
    new = await api.user("Ann", role="admin")
    assert not await is_signed_in(old)
    assert ok(await new.get("/v1/layouts"))["items"] == []


async def test_session_lasts_while_it_is_used_and_sign_out_ends_all_its_cookies(tmp_path):
    clock = FakeClock()
    sessions = SessionManager(Keyring.open(tmp_path / "keys"), clock)
    unused = cookie = sessions.issue(
        Principal(tenant="default", role=Role.VIEWER, subject="user/a", stamp="1")
    )
    for _ in range(20):
        clock.advance(29 * DAY)
        before, cookie = cookie, sessions.renew(sessions.verify(cookie))
    with pytest.raises(Unauthenticated, match="expired"):
        sessions.verify(unused)
    sessions.end(sessions.verify(before))
    clock.advance(2 * DAY)
    sessions.use_once("this removes expired entries")
    with pytest.raises(Unauthenticated, match="ended"):
        sessions.verify(cookie)


async def test_users_sign_in_after_a_start_without_the_database(api, tmp_path):
    await api.user("Ann", grants=[{"groups": ["Front"]}])
    dead = TenantDatabase((Shard(url=f"postgresql://nobody@/none?host={tmp_path}"),), SECRETS)
    async with open_api(api.installation, dead) as restarted:
        ann = restarted.client()
        ok(await sign_in(ann))
        assert "set-cookie" in (await ann.get("/v1/session")).headers
        assert (await ann.get("/v1/cameras/gate/clip.mp4", params=SPAN)).status_code == 200
        assert (await ann.get("/v1/cameras/yard/clip.mp4", params=SPAN)).status_code == 404
    assert [each["action"] for each in await api.audit("get_clip")] == ["get_clip"]


async def test_audit_log_names_views_and_changes_and_cannot_be_erased(api):
    ann = await api.user("Ann", role="operator")
    for _ in range(2):
        await ann.get("/v1/cameras/gate/clip.mp4", params=SPAN)
    ok(await ann.patch("/v1/cameras/yard", json={"keep": "3d"}))
    changed, exported, signed_in = await api.audit(f"user/{user_id('Ann')}")
    assert (changed["action"], changed["detail"]) == ("change_camera", 'id="yard" keep="3d"')
    assert (exported["action"], exported["camera"]) == ("get_clip", "gate")
    assert SPAN["from"] in exported["detail"]
    assert (signed_in["actor_name"], signed_in["address"]) == ("Ann", "127.0.0.1")
    first = ok(await api.admin().get("/v1/audit?limit=2"))
    rest = ok(await api.admin().get("/v1/audit", params={"cursor": first["next_cursor"]}))
    assert first["items"] + rest["items"] == await api.audit()
    assert await api.audit("vault") == []
    async with api.stores.database.for_tenant("default") as transaction:
        assert await transaction.execute("delete from audit_log") == 0
