"""The table of test_permissions.py for the cameras of a site, with each level of `edge.allow`."""

import itertools

import pytest
from tests.fakes.erasing import ASYNC
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import SPAN, ok
from tests.integration.api.test_permissions import EXPECTED, USERS, build_request, is_denied

from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller
from kilocam.sites.calls.admission import CentralCaller

pytestmark = [pytest.mark.asyncio, pytest.mark.full]
AT_NAMED_SITE = {"add_camera", "discover_cameras", "probe_camera", "find_streams"}
SET_UP = AT_NAMED_SITE | {
    "change_camera", "remove_camera", "restore_camera", "find_sub_stream", "put_rule",
    "remove_rule", "put_ignored_area", "remove_ignored_area",
}  # fmt: skip
AT_CENTRE = {"import_footage", "shift_imported_footage", "preview_footage_erasure", "erase_footage"}
"""The central server answers these itself; test_erase_at_sites.py shows what reaches the site."""


def site_allows(level, operation):
    if operation.name in AT_CENTRE:
        return True
    if operation.name in SET_UP:
        return level == "admin"
    return level != "view" or operation.needs is Role.VIEWER


def request_for(operation, camera):
    request = build_request(operation, camera, "", {"id": ""})
    if operation.name in AT_NAMED_SITE:
        request["json"]["site"] = "north"
    if operation.name in {"probe_camera", "find_streams"}:
        request["json"]["url"] = "none://"  # refused at the site, before it connects
    if operation.name == "change_camera":
        request["json"]["weight"] = 2
    if operation.name == "erase_footage":
        request["headers"] = ASYNC  # no machine runs that could confirm it
    return request


async def sign_in_everybody(centre):
    ok(await centre.admin().patch("/v1/cameras/north-gate", json={"groups": ["Front"]}))
    mixed = {"role": "viewer", "grants": [{"cameras": ["north-gate"], "role": "operator"}]}
    clients = {n: await centre.user(n, **given) for n, given in (USERS | {"mixed": mixed}).items()}
    for role in (Role.SERVICE, Role.SITE):
        made = await centre.stores.fleet.tokens.create("default", role, actor="test", name="south")
        clients[role.value] = centre.client()
        clients[role.value].headers["Authorization"] = f"Bearer {made.secret}"
    clients["other tenant"] = centre.admin("other")
    return clients | {"nobody": centre.client()}


@pytest.mark.parametrize("level", ["view", "operate", "admin"])
async def test_role_and_level_both_have_to_allow_it(postgres, tmp_path, ten_seconds, level):
    edge = {"allow": level, "events": "stay"}
    async with linked_sites(postgres, tmp_path, ten_seconds, north=edge) as linked:
        centre, site = linked.centre, linked.sites["north"]
        clients, wrong = await sign_in_everybody(centre), []
        operations = [
            each
            for each in centre.application.catalogue
            if each.path.startswith("/v1/cameras/{id}") or each.name in AT_NAMED_SITE
        ]
        for operation, who, camera in itertools.product(operations, clients, ("gate", "yard")):
            roles = EXPECTED[operation.name][camera == "yard"]
            if roles is None:
                continue
            request = request_for(operation, f"north-{camera}")
            request["params"]["tenant"] = "default"
            answer = await clients[who].request(operation.method, **request)
            allowed = who in roles and site_allows(level, operation)
            is_broken = answer.status_code in (429, 500) or "problem:site" in answer.text[:50]
            if is_broken or allowed == is_denied(answer, f"north-{camera}"):
                wrong.append((operation.name, who, camera, answer.status_code, answer.text[:200]))
            if answer.is_success and operation.name == "remove_camera":
                await site.api.stores.fleet.restore_camera("default", camera, 1, actor="test")
                await site.report()
        assert not wrong, "\n".join(map(str, wrong))

        # The site refuses by itself, whatever the central server checks.
        admin = Principal(tenant="default", role=Role.ADMIN, subject="link/administrator")
        caller, links = Caller(tenant="default", principal=admin), centre.stores.site_links
        for operation in (each for each in operations if each.name in SET_UP and level != "admin"):
            path = request_for(operation, "gate")["url"]
            async with links.request(caller, await site.linked(), operation.method, path) as answer:
                assert answer.status_code == 403, operation.name
        claimed = CentralCaller(role=Role.ADMIN, subject="user/ann").headers()
        assert (await site.api.client().get("/v1/cameras", headers=claimed)).status_code == 401


async def test_site_that_allows_nothing_is_not_asked(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"allow": "none"}) as linked:
        admin, camera = linked.centre.admin(), "/v1/cameras/north-gate"
        assert ok(await admin.get(camera))["site"] == ""
        assert ok(await admin.get(f"{camera}/footage", params=SPAN))["ranges"] == []
        answer = await admin.post("/v1/cameras/discover", json={"site": "north"})
        assert (answer.status_code, "edge.allow" in answer.text) == (403, True)
