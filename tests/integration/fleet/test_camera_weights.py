"""Weights of cameras, which the analyst reads from the database."""

from dataclasses import replace
from typing import cast

import pytest
from tests.integration.fleet.conftest import FleetFixture

from kilocam.analysis import AnalysisSummary
from kilocam.analysis.analyst.camera_settings import CameraAnalysisSettings
from kilocam.core import CameraKey
from kilocam.fleet import CameraChange, CameraInput, InvalidFleetRequest

pytestmark = pytest.mark.asyncio
GATE, YARD = CameraKey("default", "gate"), CameraKey("default", "yard")
INPUT = CameraInput(id="gate", url="rtsp://h/")


class AnalysedCamera:
    """The part of a result that names the camera."""

    def __init__(self, key: CameraKey) -> None:
        self.key = key


async def test_analyst_reads_weights_of_new_tenants(env: FleetFixture) -> None:
    await env.fleet.add_tenant("shop", actor="a")
    for tenant, weight in (("default", 2.5), ("shop", 0.5)):
        await env.fleet.add_camera(tenant, replace(INPUT, weight=weight), actor="a")
    weights = CameraAnalysisSettings(env.database, {"shop": 3.0, "other": 4.0})
    weights.on_analysed(cast("AnalysisSummary", AnalysedCamera(YARD)))
    await weights.refresh()
    found = [weights.weight_of(key) for key in (GATE, YARD, CameraKey("shop", "gate"))]
    assert found == [2.5, 1.0, 3.0]  # the shop's cameras are not asked for
    weights.on_analysed(cast("AnalysisSummary", AnalysedCamera(CameraKey("shop", "gate"))))
    await env.fleet.update_camera("default", "gate", CameraChange(weight=1.0), actor="a")
    await weights.refresh()
    assert [weights.weight_of(key) for key in (GATE, CameraKey("shop", "gate"))] == [1.0, 1.5]


async def test_weight_survives_other_changes(env: FleetFixture) -> None:
    await env.fleet.add_camera("default", replace(INPUT, weight=2.5), actor="a")
    changed = await env.fleet.update_camera(
        "default", "gate", CameraChange(enabled=False), actor="a"
    )
    assert changed.weight == 2.5
    assert (await env.fleet.camera("default", "gate")).weight == 2.5


@pytest.mark.parametrize("weight", [0.0, -1.0, 11.0, float("nan")])
async def test_weight_out_of_range_is_refused(env: FleetFixture, weight: float) -> None:
    with pytest.raises(InvalidFleetRequest, match=r"weight.* 0\.1 to 10"):
        await env.fleet.add_camera("default", replace(INPUT, weight=weight), actor="a")
