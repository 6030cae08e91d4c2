"""The links of a playlist end with the permission of their viewer."""

import pytest
from tests.fakes.whole_api import PASSWORD, SPAN, ok

from kilocam.core import now_us
from kilocam.core.units import HOUR_US
from kilocam.fleet import Fleet
from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
ANN = f"/v1/users/{user_id('Ann')}"
NEW_PASSWORD = {"current_password": PASSWORD, "password": "another horse"}
MASK = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}


async def segment_link(client) -> str:
    answer = await client.get("/v1/cameras/gate/hls/index.m3u8", params=SPAN)
    return next(e for e in answer.raise_for_status().text.splitlines() if e.startswith("/v1/"))


async def plays(api, link) -> bool:
    """The segment and the check for caches agree."""
    segment = await api.client().get(link)
    check = await api.client().get("/v1/media/check", headers={"X-Original-URI": link})
    assert (segment.status_code, check.status_code) in {(200, 204), (403, 403), (404, 404)}
    return segment.is_success


async def with_token(api, **given):
    made = ok(await api.admin().post("/v1/tokens", json={"role": "viewer", **given}))
    client = api.client()
    client.headers["Authorization"] = f"Bearer {made['token']}"
    return client, made["id"]


@pytest.mark.parametrize(
    ("is_own", "method", "path", "body"),
    [
        (False, "DELETE", ANN, None),
        (False, "PATCH", ANN, {"enabled": False}),
        (False, "PATCH", ANN, {"grants": [{"cameras": ["yard"]}]}),
        (False, "PATCH", "/v1/cameras/gate", {"groups": []}),
        (True, "DELETE", "/v1/session", None),
        (True, "PUT", "/v1/account/password", NEW_PASSWORD),
    ],
)
async def test_link_ends_for_its_user_alone(api, is_own, method, path, body):
    ann = await api.user("Ann", grants=[{"groups": ["Front"]}])
    hers, his = await segment_link(ann), await segment_link(await api.user("Ben", role="viewer"))
    assert await plays(api, hers)
    ok(await (ann if is_own else api.admin()).request(method, path, json=body))
    assert not await plays(api, hers)
    assert await plays(api, his)


async def test_links_end_with_a_new_mask_and_with_the_right_to_see_behind_it(api):
    ann, ben = await api.user("Ann", role="operator"), await api.user("Ben", role="viewer")
    before = await segment_link(ben)
    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=MASK))
    assert not await plays(api, before)
    unmasked = await segment_link(ann)
    assert await plays(api, unmasked)
    ok(await api.admin().patch(ANN, json={"role": "viewer"}))
    assert not await plays(api, unmasked)
    assert await plays(api, await segment_link(ann))


async def test_link_ends_when_its_token_is_revoked_or_expires(api, monkeypatch):
    (first, id_), (second, _) = await with_token(api), await with_token(api, expires_in="1h")
    revoked, expiring = await segment_link(first), await segment_link(second)
    ok(await api.admin().delete(f"/v1/tokens/{id_}"))
    assert (await plays(api, revoked), await plays(api, expiring)) == (False, True)
    monkeypatch.setattr("kilocam.api.media_links.now_us", lambda: now_us() + HOUR_US)
    assert not await plays(api, expiring)


async def test_link_ends_after_a_revocation_that_nobody_has_reported(api):
    client, id_ = await with_token(api)
    link = await segment_link(client)
    elsewhere = Fleet(api.stores.database, api.installation.keyring)
    await elsewhere.tokens.revoke("default", id_, actor="test")
    await api.stores.fleet.tokens.recheck()
    assert not await plays(api, link)


async def test_link_needs_its_own_viewer_and_survives_the_renewal_of_the_session(api):
    ann = await api.user("Ann", role="viewer")
    link = await segment_link(ann)
    ok(await ann.get("/v1/session"))
    assert await plays(api, link)
    path = link.partition("?")[0]
    yard = await ann.get("/v1/cameras/yard/hls/index.m3u8", params=SPAN)
    other = yard.text.splitlines()[-2].partition("?")[2]
    for query in ("", "viewer=", "viewer=a.b.c", "viewer=%FF.%00.%E2%82%AC", other):
        assert not await plays(api, f"{path}?{query}")


async def test_sign_in_link_ends_with_the_session_that_made_it(api):
    ann = await api.user("Ann", role="admin")
    link = ok(await ann.post("/v1/session/links"))["link"]
    ok(await ann.delete("/v1/session"))
    assert (await api.client().get(link)).status_code == 401
