"""An undo brings back nothing that an erasure has taken from a dismissed event."""

import pytest
from testlib.sample_windows import make_contribution
from tests.fakes.erasing import enrich, erase, tables_with, write
from tests.fakes.whole_api import ok


@pytest.mark.asyncio
async def test_erasure_takes_the_enrichments_that_were_set_aside(api):
    admin, car = api.admin(), make_contribution(0, 0, label="car").event_id
    for number in range(5):
        await write(api, number, make_contribution(0, number, label="car"))
    await enrich(api, car)
    ok(await admin.put(f"/v1/cameras/gate/corrections/{car}", json={"dismissed": True}))
    assert "dismissed_contribution" in await tables_with(api)
    ok(await erase(api, 4, 6))
    assert await tables_with(api) == set()
    ok(await admin.delete(f"/v1/cameras/gate/corrections/{car}"))
    event = ok(await admin.get(f"/v1/events/{car}"))
    assert (event["plate"], event["description"]) == ("", "")
