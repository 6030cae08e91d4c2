"""An exported file says which part of its time it lacks."""

import pytest
from tests.fakes.erasing import ASYNC, erase, span
from tests.fakes.whole_api import ok

pytestmark = pytest.mark.asyncio


async def export(api, name, *seconds):
    path = f"/v1/cameras/gate/{name}.mp4"
    status = ok(await api.admin().get(path, params=span(*seconds), headers=ASYNC))
    return await api.stores.operations.worker.finish("default", status["id"])


@pytest.mark.parametrize("name", ["clip", "timelapse"])
async def test_export_names_erased_and_unrecorded_time(api, name):
    assert "lacks" not in (await export(api, name, 0, 8)).result["left_out"]
    ok(await erase(api, 2, 6))
    note = (await export(api, name, -20, 8)).result["left_out"]
    assert "its 28 s: 20 s not recorded, 4 s erased" in note
    assert (await export(api, name, 3, 5)).error["status"] == 404
