"""Sounds, states, parcels and faces of a region, for the central server's users and MCP clients."""

import pytest
import pytest_asyncio
from tests.fakes.known_people import know_people
from tests.fakes.whole_api import ok, refused_field
from tests.integration.alerts.notifications.recognised_scenes import (
    ANNA,
    BOB,
    PEOPLE,
    hear,
    hold_state,
    missing_models,
    move_parcel,
    set_up_gate,
    show_face,
)
from tests.integration.alerts.notifications.test_alerts_in_words import see, soon
from tests.integration.alerts.notifications.test_recognised import (
    VAN,
    put_rules,
    receiver,
    subjects,
    told,
)
from tests.integration.alerts.notifications.test_region_conditions import (
    preview,
    without_memory,
)
from tests.integration.alerts.notifications.test_regions import follow, linked, stored_text
from tests.integration.alerts.notifications.test_service import put_rule

from kilocam.fleet import Role
from kilocam.fleet.accounts import user_id
from kilocam.fleet.people.types import CENTRAL_SETTINGS

__all__ = ["linked", "missing_models", "receiver", "without_memory"]
pytestmark = pytest.mark.asyncio
_CONDITIONS = {
    "glass": {"sounds": ["breaking glass"]}, "garage": {"state_box": "garage", "states": ["open"]},
    "parcel": {"states": ["delivered"]}, "stranger": {"faces": ["stranger"]},
    "home": {"names": ["Anna Berg"]},
}  # fmt: skip
_FIRED = {**dict.fromkeys(_CONDITIONS, 1), "home": 2}


@pytest_asyncio.fixture
async def ida(linked):
    """The region has the ids of the people, and only the central server their names."""
    await set_up_gate(linked.sites["north"].api, dict.fromkeys(PEOPLE, ""), id=CENTRAL_SETTINGS)
    await know_people(linked.centre.stores.fleet.documents, "default", ["north-gate"], PEOPLE)
    ok(await linked.centre.admin().put("/v1/plate-lists/family", json=VAN))
    return await linked.centre.user("Ida", role="admin")


async def let_all_happen(linked, first):
    """For each condition, something that fits and something that does not."""
    north, windows = linked.sites["north"].api, iter(range(first, first + 20))
    await follow(linked)
    for sound, state, parcel, plate in (
        ("barking", "closed", "taken", "XY 9876"),
        ("breaking glass", "Open", "delivered", "AB 1234"),
    ):
        await hear(north, next(windows), sound)
        await hold_state(north, state, next(windows))
        await move_parcel(north, next(windows), parcel)
        await see(north, next(windows), label="car", plate=plate)
    for face in (("known", ANNA), ("known", BOB), ("stranger",), ("not_seen",)):
        await show_face(north, await see(north, next(windows)), *face)
    await follow(linked)


async def test_rules_and_previews_work_through_a_region(linked, ida, receiver):
    assert refused_field(await put_rule(ida, "shed", state_box="shed")) == "state_box"
    await put_rules(ida, **{n: {**e, "services": [receiver.chat]} for n, e in _CONDITIONS.items()})
    await let_all_happen(linked, 0)
    assert await told(linked.centre, ida) == _FIRED
    assert subjects(receiver) == [
        "Anna Berg",
        "Breaking glass",
        "Car",
        "Garage: Open",
        "Parcel delivered",
        "Stranger",
    ]
    for name, condition in _CONDITIONS.items():
        assert await preview(ida, quiet_s=120, **condition) == (_FIRED[name], [])
    assert "Garage" not in await stored_text(linked.centre)


async def test_mcp_client_sets_up_alerts_for_a_region_and_reads_them(linked, ida):
    centre = linked.centre
    token = await centre.stores.fleet.tokens.create("default", Role.ADMIN, actor="test")
    headers = {"Authorization": f"Bearer {token.secret}", "Accept": "application/json"}

    async def call(tool, **arguments):
        params = {"name": tool, "arguments": arguments}
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
        result = ok(await centre.client().post("/mcp", json=message, headers=headers))["result"]
        assert not result.get("isError"), result
        return result["structuredContent"]

    for name, sentence in {
        "glass": "glass breaks",
        "garage": "the garage opens",
        "parcel": "a parcel is delivered",
        "stranger": "a stranger comes",
        "home": "Anna comes",
    }.items():
        answer = await call("ask", question=f"Tell me when {sentence}")
        await call("create_alert", name=name, plan=answer["plan"], user=user_id("Ida"))
    await let_all_happen(linked, soon())
    assert await told(centre, ida) == _FIRED
    alerts = (await call("list_alerts"))["items"]
    fields = ("sound", "state", "plate", "name", "face")
    assert [(e["search"], next(filter(None, map(e["event"].get, fields)))) for e in alerts] == [
        ("glass", "breaking glass"),
        ("garage", "Open"),
        ("parcel", "delivered"),
        ("home", "AB 1234"),
        ("home", "Anna Berg"),
        ("stranger", "stranger"),
    ]
    copies = await linked.sites["north"].api.stores.searches.of_central.list_searches("default")
    assert "Anna" not in str(copies)
