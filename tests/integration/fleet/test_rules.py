"""Rules of cameras in the event store."""

import pytest
from tests.fakes.fleet_history import fleet_history
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core.types.camera_rules import parse_rule
from kilocam.fleet import (
    CameraInput,
    FleetConflict,
    FleetNotFound,
    InvalidFleetRequest,
    SiteCameras,
    load_camera_rules,
)
from kilocam.fleet.rules import MOST_RULES

pytestmark = pytest.mark.asyncio
HALL = {"kind": "zone", "polygon": [[0.1, 0.1], [0.9, 0.1], [0.9, 0.9]]}
LINE = {"kind": "line", "line": [[0, 0.5], [1, 0.5]]}
CROWD = {"kind": "crowd", "zone": "hall", "count": 5}


async def with_camera(env: FleetFixture, camera: str = "gate") -> None:
    await env.fleet.add_camera("default", CameraInput(id=camera, url="rtsp://h/"), actor="a")


async def test_rule_is_created_changed_and_removed(env: FleetFixture) -> None:
    await with_camera(env)
    rules = env.fleet.rules
    made = await rules.put("default", "gate", "hall", HALL, actor="token/1")
    assert (made.version, made.definition, made.camera) == (1, HALL, "gate")
    same = await rules.put("default", "gate", "hall", dict(HALL), actor="token/1")
    assert same == made
    changed = await rules.put("default", "gate", "hall", {**HALL, "classes": ["car"]}, actor="x")
    assert changed.version == 2
    assert await rules.rules("default", "gate") == (changed,)
    await rules.remove("default", "gate", "hall", actor="token/1")
    assert await rules.rules("default", "gate") == ()
    again = await rules.put("default", "gate", "hall", HALL, actor="token/1")
    assert again.version == 4  # a rule's hits name a version: none ever comes twice
    told = await fleet_history(env.fleet, "default", aggregate="rule/gate/hall")
    assert [(e.kind, e.actor) for e in told] == [
        ("rule_put", "token/1"),
        ("rule_removed", "token/1"),
        ("rule_put", "x"),
        ("rule_put", "token/1"),
    ]


async def test_masks_include_every_redaction_rule(env: FleetFixture) -> None:
    await with_camera(env)
    rules, mask = env.fleet.rules, {**HALL, "kind": "mask"}
    for name, definition in (("hall", HALL), ("desk", mask)):
        await rules.put("default", "gate", name, definition, actor="a")
    await rules.put("default", "gate", "who", {"kind": "blur", "hides": ["people"]}, actor="a")
    hidden = (((0.1, 0.1), (0.9, 0.1), (0.9, 0.9)), "people")
    assert await rules.masks_by_camera("default") == {"gate": hidden}
    assert await rules.mask_rules_by_camera("default") == {
        "gate": [mask, {"kind": "blur", "hides": ["people"]}]
    }


async def test_masks_of_a_site_apply_until_it_reports_others(
    env: FleetFixture,
) -> None:
    sites, rules = SiteCameras(env.database, env.fleet), env.fleet.rules
    await sites.sync_cameras("default", "north", ["gate"], actor="a")
    blurs = [{"kind": "blur", "hides": [name]} for name in ("people", "plates")]
    for said in (blurs, blurs[1:], []):
        await sites.sync_masks("default", "north-gate", said, actor="a")
        hidden = tuple(name for rule in said for name in rule["hides"])
        assert await rules.masks("default", "north-gate") == hidden


async def test_zone_in_use_cannot_be_removed(env: FleetFixture) -> None:
    await with_camera(env)
    rules = env.fleet.rules
    with pytest.raises(InvalidFleetRequest, match="zone 'hall'"):
        await rules.put("default", "gate", "many", CROWD, actor="a")
    await rules.put("default", "gate", "hall", HALL, actor="a")
    await rules.put("default", "gate", "many", CROWD, actor="a")
    with pytest.raises(FleetConflict, match=r"'hall'.*many"):
        await rules.remove("default", "gate", "hall", actor="a")
    with pytest.raises(InvalidFleetRequest, match=r"'hall'.*many"):
        await rules.put("default", "gate", "hall", LINE, actor="a")
    await rules.remove("default", "gate", "many", actor="a")
    await rules.remove("default", "gate", "hall", actor="a")


async def test_unknown_camera_or_rule_is_an_error(env: FleetFixture) -> None:
    await with_camera(env)
    with pytest.raises(FleetNotFound, match="'yard'"):
        await env.fleet.rules.put("default", "yard", "hall", HALL, actor="a")
    with pytest.raises(FleetNotFound, match="no rule 'hall'"):
        await env.fleet.rules.remove("default", "gate", "hall", actor="a")
    with pytest.raises(FleetNotFound, match="no rule 'hall'"):
        await env.fleet.rules.rule("default", "gate", "hall")
    with pytest.raises(InvalidFleetRequest, match="'The hall'"):
        await env.fleet.rules.put("default", "gate", "The hall", HALL, actor="a")


async def test_number_of_rules_is_limited(env: FleetFixture) -> None:
    await with_camera(env)
    for number in range(MOST_RULES):
        await env.fleet.rules.put("default", "gate", f"r{number}", LINE, actor="a")
    with pytest.raises(InvalidFleetRequest, match="64 rules"):
        await env.fleet.rules.put("default", "gate", "more", LINE, actor="a")
    await env.fleet.rules.put("default", "gate", "r0", HALL, actor="a")


async def test_unreadable_rules_are_ignored(
    env: FleetFixture, caplog: pytest.LogCaptureFixture
) -> None:
    await with_camera(env)
    await env.fleet.rules.put("default", "gate", "door", LINE, actor="a")
    await env.fleet.rules.put("default", "gate", "hall", HALL, actor="a")
    async with env.control_database.all_tenants() as transaction:
        await transaction.execute(
            "update rule set definition = '{\"kind\": \"dance\"}' where name = 'door'"
        )
    async with env.database.for_tenant("default") as transaction:
        found = await load_camera_rules(transaction, "default", "gate")
    assert found == [parse_rule("hall", HALL, 1)]
    assert "'dance'" in caplog.text
    await env.fleet.ensure_tenant("shop", actor="a")
    async with env.database.for_tenant("shop") as transaction:
        assert await load_camera_rules(transaction, "default", "gate") == []  # another tenant's


async def test_changed_rule_stays_and_removed_rule_goes(env: FleetFixture) -> None:
    await with_camera(env)
    await env.fleet.rules.put("default", "gate", "hall", HALL, actor="a")
    await env.fleet.rules.put("default", "gate", "gone", LINE, actor="a")
    await env.fleet.rules.put("default", "gate", "hall", {**HALL, "classes": ["car"]}, actor="a")
    await env.fleet.rules.remove("default", "gate", "gone", actor="a")
    assert [rule.name for rule in await env.fleet.rules.rules("default", "gate")] == ["hall"]


async def test_rules_apply_again_when_a_camera_is_added_again(env: FleetFixture) -> None:
    await with_camera(env)
    await env.fleet.rules.put("default", "gate", "hall", HALL, actor="a")
    await env.fleet.remove_camera("default", "gate", actor="a")
    with pytest.raises(FleetNotFound, match="'gate'"):
        await env.fleet.rules.rules("default", "gate")
    same = CameraInput(id="gate", url="rtsp://h/")
    await env.fleet.add_camera("default", same, actor="a", same_camera=True)
    assert [rule.name for rule in await env.fleet.rules.rules("default", "gate")] == ["hall"]
