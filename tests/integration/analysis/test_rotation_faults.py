"""A rotation that is set while a camera is off is no fault `moved`, but a later shift is."""

import pytest
from tests.fakes.whole_api import GATE, S, ok
from tests.unit.analysis.health.test_picture_check import OTHER, SCENE, picture

from kilocam.analysis.health.service import PictureHealthService
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import Window, now_us
from kilocam.events.store.camera_faults import CameraFaultStore

pytestmark = pytest.mark.asyncio
_EVERY_S = 6


async def show(service: PictureHealthService, light, from_us: int, seconds: int) -> None:
    for at_us in range(from_us, from_us + seconds * S, _EVERY_S * S):
        grey, blocks = picture(light, at_us // S)
        window = Window(tenant="default", camera="gate", start_us=at_us, end_us=at_us)
        service.on_analysed(
            AnalysisSummary(
                key=GATE,
                window=window,
                gop_us=at_us,
                changed=None,
                has_moving_object=False,
                grey=grey,
                blocks=blocks,
                has_audio=False,
            )
        )
        await service.flush()


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("rotation", [180, 0])
async def test_only_a_rotation_explains_another_view_after_a_pause(api, rotation, restarts):
    store, set_us = CameraFaultStore(api.stores.database), now_us()
    service = PictureHealthService(store.apply, store)

    async def faults() -> list[str]:
        return [each.label for each in await store.lasting("default")]

    await show(service, SCENE, set_us - 600 * S, 90)
    ok(await api.admin().patch("/v1/cameras/gate", json={"rotation": rotation}))
    if restarts:
        service = PictureHealthService(store.apply, store)
    await show(service, SCENE[::-1, ::-1], set_us + 600 * S, 150)
    assert await faults() == ([] if rotation else ["moved"])
    await show(service, OTHER, set_us + 750 * S, 60)
    assert await faults() == ["moved"]
