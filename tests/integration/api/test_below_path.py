"""The API below a fixed path, and behind Home Assistant's ingress."""

import asyncio
import re

import httpx
import pytest
from starlette.requests import Request
from testlib.path_proxy import INGRESS_PATH
from tests.fakes.whole_api import SPAN, ok

from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.proxies import INGRESS_USER, ProxyMiddleware
from kilocam.core.settings.http import HttpSettings
from kilocam.fleet import Forbidden, Principal, Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import IngressVisitor

pytestmark = pytest.mark.asyncio
SUPERVISOR, BALANCER, STRANGER = "192.0.2.2", "192.0.2.3", "192.0.2.4"
SETTINGS = HttpSettings(base_path="cams", ingress_proxy=SUPERVISOR, trusted_proxies=[BALANCER])
ADMIN = Principal(tenant="default", role=Role.ADMIN, subject="link/administrator")


def client(api, peer=STRANGER, settings=SETTINGS, **options):
    """In memory: no connection has these addresses."""
    transport = httpx.ASGITransport(
        ProxyMiddleware(api.application.app, settings), client=(peer, 1)
    )
    return httpx.AsyncClient(transport=transport, base_url="http://home.test", **options)


def visitor(api, id_, name="", peer=SUPERVISOR, settings=SETTINGS, groups="system-admin"):
    headers = {
        "X-Remote-User-Groups": groups,
        "X-Ingress-Path": INGRESS_PATH,
        "X-Remote-User-Id": id_,
        "X-Remote-User-Display-Name": name.encode(),
        "X-Forwarded-For": f"{SUPERVISOR}, 198.51.100.7, 192.0.2.1",
    }
    return client(api, peer, settings, headers=headers)


async def test_paths_work_with_and_without_the_base_path(api):
    for prefix in ("/cams", ""):
        browser, link = client(api), api.stores.sessions.issue_link(ADMIN)
        entered = await browser.get(f"{prefix}/v1/session/link", params={"link": link})
        assert entered.headers["location"] == "/cams/"
        assert "; Path=/cams/;" in entered.headers["set-cookie"]
        for path in (f"{prefix}/", prefix):
            page = await browser.get(path)
            assert '<base href="/cams/" />' in page.text
            assert "frame-ancestors 'none'" in page.headers["content-security-policy"]
        assert (await browser.get(f"{prefix}/healthz")).is_success

    playlist = (await browser.get("/cams/v1/cameras/gate/hls/index.m3u8", params=SPAN)).text
    links = re.findall(r'[^"\n]*/v1/media/[^"\n]+', playlist)
    assert links
    for link in links:
        assert link.startswith("/cams/v1/media/")
        assert (await client(api).get(link)).is_success
    ok(await client(api).get("/v1/media/check", headers={"X-Original-URI": links[-1]}))
    await api.see()
    (event,) = ok(await browser.get("/cams/v1/events"))["items"]
    assert event["clip_url"].startswith("/v1/")
    assert (await browser.get("/camsv1/events")).status_code == 404
    ok(await browser.delete("/cams/v1/session"))
    assert not browser.cookies


async def test_cookie_of_the_base_path_wins_over_that_of_the_root(api):
    cookies = f"{SESSION_COOKIE}={api.stores.sessions.issue(ADMIN)}; {SESSION_COOKIE}=ended"
    ok(await client(api).get("/cams/v1/session", headers={"Cookie": cookies}))


async def test_only_a_trusted_proxy_names_an_ingress_path(api):
    for peer in (SUPERVISOR, BALANCER, "127.0.0.1", STRANGER):
        page = await visitor(api, "ann", peer=peer).get("/")
        base, framing = ("/cams", "none") if peer == STRANGER else (INGRESS_PATH, "self")
        assert f'<base href="{base}/" />' in page.text
        assert page.headers["content-security-policy"].endswith(f"frame-ancestors '{framing}'")
    for wrong in ("", "/", "//a.test", f"{INGRESS_PATH}/", f'{INGRESS_PATH}"', f"{INGRESS_PATH};a"):
        answer = await client(api, SUPERVISOR).get("/", headers={"X-Ingress-Path": wrong})
        assert '<base href="/cams/" />' in answer.text


async def test_only_the_ingress_proxy_signs_users_in(api):
    for peer in (BALANCER, "127.0.0.1", STRANGER):
        forwarded = {"X-Forwarded-For": SUPERVISOR}
        answer = await visitor(api, "ann", peer=peer).get("/v1/session", headers=forwarded)
        assert answer.status_code == 401
    unset = visitor(api, "ann", settings=HttpSettings())
    for each in (unset, client(api, SUPERVISOR)):
        assert (await each.get("/v1/session")).status_code == 401
    twice = [("X-Remote-User-Id", "tom"), ("x-remote-user-id", "ann")]
    assert (await client(api, SUPERVISOR).get("/v1/session", headers=twice)).status_code == 401
    assert not api.stores.users.users("default")


async def test_first_visitor_administers_and_later_ones_wait_for_a_role(api):
    ann, tom = visitor(api, "a1", "Ann Müller"), visitor(api, "t1")
    answers = await asyncio.gather(*(ann.get("/v1/session") for _ in range(3)))
    for who in map(ok, answers):
        assert (who["name"], who["role"]) == ("Ann Müller", "admin")
        assert who["manages_installation"]
    assert not ann.cookies
    waiting = await tom.get("/v1/cameras")
    assert (waiting.status_code, "no cameras yet" in waiting.text) == (403, True)
    _, who = ok(await ann.get("/v1/users"))["items"]
    assert (who["name"], who["role"]) == ("t1", None)

    path = f"/v1/users/{who['id']}"
    assert (await ann.post(f"{path}/invitation")).status_code == 422
    foreign = await ann.patch(path, json={"role": "admin"}, headers={"Origin": "http://other.test"})
    assert foreign.status_code == 403
    ok(await ann.patch(path, json={"role": "operator"}, headers={"Origin": "http://home.test"}))
    assert ok(await tom.get("/v1/session"))["role"] == "operator"
    assert (await api.audit("t1"))[0]["address"] == "198.51.100.7"

    users = api.stores.users
    identity = CallerAuthenticator(api.stores.fleet.tokens, api.stores.sessions, RateLimit(), users)
    scope = {"type": "http", "method": "GET", "headers": [], "query_string": b""}
    watching = Request(scope | {INGRESS_USER: IngressVisitor("t1", "")})
    await identity.caller(watching)
    await identity.check_session(watching)
    ok(await ann.patch(path, json={"enabled": False}))
    with pytest.raises(Forbidden):
        await identity.check_session(watching)
    refused = await tom.get("/v1/cameras")
    assert (refused.status_code, "disabled" in refused.text) == (403, True)


async def test_one_of_several_first_visitors_administers(api):
    answers = await asyncio.gather(*(visitor(api, id_).get("/v1/session") for id_ in "abcd"))
    assert sorted(each.status_code for each in answers) == [200, 403, 403, 403]


async def test_only_an_administrator_of_home_assistant_becomes_the_first_one(api):
    for groups in ("system-users", "", "no-system-admin"):
        refused = await visitor(api, "kid", groups=groups).get("/v1/session")
        assert (refused.status_code, "not set up" in refused.text) == (403, True)
    twice = [("X-Remote-User-Groups", each) for each in ("system-admin", "system-users")]
    kid = client(api, SUPERVISOR, headers=[("X-Remote-User-Id", "kid"), *twice])
    assert (await kid.get("/v1/session")).status_code == 403
    promoted = visitor(api, "kid", groups="system-users, system-admin")
    assert ok(await promoted.get("/v1/session"))["manages_installation"]


async def test_removed_visitor_stays_out_until_let_in_again(api):
    ann, tom = visitor(api, "a1", "Ann"), visitor(api, "t1", "Tom")
    ok(await ann.get("/v1/session"))
    await tom.get("/v1/session")
    old = ok(await ann.get("/v1/users"))["items"][1]["id"]
    ok(await ann.patch(f"/v1/users/{old}", json={"role": "viewer"}))
    ok(await ann.delete(f"/v1/users/{old}"))
    assert "was removed" in (await tom.get("/v1/cameras")).text
    assert len(ok(await ann.get("/v1/users"))["items"]) == 1
    assert [e["name"] for e in ok(await ann.get("/v1/removed-users"))["items"]] == ["Tom"]

    ok(await ann.delete(f"/v1/removed-users/{old}"))
    assert ok(await ann.get("/v1/removed-users"))["items"] == []
    assert "no cameras yet" in (await tom.get("/v1/cameras")).text
    assert ok(await ann.get("/v1/users"))["items"][1]["id"] != old


async def test_bearer_token_of_a_proxy_yields_to_the_session(api):
    foreign = {"Authorization": "Bearer e30.e30.c2lnbmVk"}
    browser = api.admin()
    assert ok(await browser.get("/v1/session", headers=foreign))["subject"] == ADMIN.subject
    ok(await visitor(api, "a1").get("/v1/session", headers=foreign))
    assert (await api.client().get("/v1/session", headers=foreign)).status_code == 401
    wrong = {"Authorization": "Bearer kct.default.a.b"}
    assert (await browser.get("/v1/session", headers=wrong)).status_code == 401


async def test_visitor_waits_where_an_administrator_exists(api):
    await api.invite("Maria", "other", role="admin")
    assert (await visitor(api, "a1").get("/v1/session")).status_code == 403
