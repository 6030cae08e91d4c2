"""Reports of a site's cameras on the central server."""

from collections.abc import Mapping
from typing import Any, cast
from uuid import uuid4

import pytest
from tests.fakes.fleet_history import fleet_history
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core.database import TenantDatabase
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.rotation import masks_for_rotation, rotate_rule
from kilocam.fleet import CameraRuleStore, Principal, Role, SiteCameras, StoredRule
from kilocam.fleet.access import Caller
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.sites.receiving.receiver import SiteCameraIn, SiteReceiver, SiteReport
from kilocam.sites.receiving.sharing import SiteCameraStatuses


class NoRecorders:
    """No recorder reports."""

    async def figures(self) -> dict[Any, Any]:
        return {}


class RecordingRuleStore(CameraRuleStore):
    """Records the masks after each change."""

    def __init__(self, database: TenantDatabase) -> None:
        super().__init__(database)
        self.hidden: list[Redactions] = []

    async def put(
        self, tenant: str, camera: str, name: str, definition: Mapping[str, Any], *, actor: str
    ) -> StoredRule:
        put = await super().put(tenant, camera, name, definition, actor=actor)
        self.hidden.append(await self.masks(tenant, camera))
        return put

    async def remove(self, tenant: str, camera: str, name: str, *, actor: str) -> None:
        await super().remove(tenant, camera, name, actor=actor)
        self.hidden.append(await self.masks(tenant, camera))


@pytest.mark.asyncio
async def test_unchanged_masks_apply_while_others_change(env: FleetFixture) -> None:
    people, heads, plates, vehicles = (
        {"kind": "blur", "hides": [what]} for what in ("people", "heads", "plates", "vehicles")
    )
    rules = env.fleet.rules = RecordingRuleStore(env.database)
    sites = SiteCameras(env.database, env.fleet)
    await sites.sync_cameras("default", "north", ["gate"], actor="test")
    for hides, stays in (
        ([people], ()),
        ([heads, people], ("people",)),
        ([plates, people], ("people",)),
        ([people, vehicles, heads], ("people",)),
        ([heads], ("heads",)),
    ):
        rules.hidden.clear()
        await sites.sync_masks("default", "north-gate", hides, actor="test")
        assert rules.hidden
        assert all(set(stays) <= set(hidden) for hidden in rules.hidden)
        assert {what for each in hides for what in each["hides"]} == set(rules.hidden[-1])


BLURS: list[dict[str, Any]] = [{"kind": "blur", "hides": ["people"]}]


def _receiver(env: FleetFixture) -> tuple[SiteReceiver, SiteCameraStatuses, Caller]:
    nothing = cast("Any", None)  # neither events nor footage come
    states = SiteCameraStatuses(cast("Any", NoRecorders()))
    receiver = SiteReceiver(
        SiteCameras(env.database, env.fleet),
        nothing,
        nothing,
        states,
        nothing,
        peers=ApiPeers(),
        directory=SiteDirectory(env.database),
        regions=nothing,
    )
    principal = Principal(tenant="default", role=Role.SITE, subject="token/1", name="north")
    return receiver, states, Caller(tenant="default", principal=principal)


@pytest.mark.asyncio
async def test_masks_of_a_removed_camera_are_applied(
    env: FleetFixture,
) -> None:
    """Both happened while the link was down; its footage arrives later, or is here."""
    machine, told = uuid4(), []
    gate, yard = (SiteCameraIn(id=id_, state="removed", hides=BLURS) for id_ in ("gate", "yard"))
    for cameras in (["gate"], ["hall"], ["hall"]):
        receiver, _, caller = _receiver(env)  # the gateway was started again
        there = [SiteCameraIn(id=id_) for id_ in cameras]
        gone = [] if cameras == ["gate"] else [gate, yard]
        await receiver.report(caller, SiteReport(machine=machine, cameras=[*there, *gone]))
        told.append(len(await fleet_history(env.fleet, "default")))
        assert [c.id for c in (await env.fleet.cameras("default")).items] == [f"north-{cameras[0]}"]
    assert told[1] == told[2]
    for camera in ("north-gate", "north-yard"):
        assert await env.fleet.rules.masks("default", camera) == ("people",)


@pytest.mark.asyncio
async def test_masks_of_both_servers_follow_the_rotation_at_the_site(env: FleetFixture) -> None:
    receiver, _, caller = _receiver(env)
    machine, corner = uuid4(), ((0.0, 0.0), (0.3, 0.0), (0.3, 0.1))
    mask = {"kind": "mask", "polygon": [*map(list, corner)]}
    for rotation in (0, 90, 270):
        gate = SiteCameraIn(id="gate", hides=[rotate_rule(mask, rotation)], rotation=rotation)
        await receiver.report(caller, SiteReport(machine=machine, cameras=[gate]))
        if not rotation:
            await env.fleet.rules.put("default", "north-gate", "own", mask, actor="a")
        hidden = await env.fleet.rules.masks("default", "north-gate")
        assert masks_for_rotation(hidden, 0) == (corner, corner)


@pytest.mark.asyncio
async def test_report_applies_the_masks_of_the_site(env: FleetFixture) -> None:
    receiver, states, caller = _receiver(env)
    machine = uuid4()
    for hides, hidden in ((BLURS, ("people",)), (None, ("people",)), ([], ())):
        report = SiteReport(machine=machine, cameras=[SiteCameraIn(id="gate", hides=hides)])
        await receiver.report(caller, report)
        assert await env.fleet.rules.masks("default", "north-gate") == hidden
    assert len(await states.figures()) == 1
