"""A mask that is drawn later hides what was read under it, in whichever picture."""

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.known_people import switch_on
from tests.fakes.whole_api import GATE, ok

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.events import EnrichmentStore, WindowWriter
from kilocam.events.store.faces import EventFaceStore
from kilocam.sites.event_deliveries import SiteEventSource

READ_AT = [(0.975, 0.5, 0.02, 0.01), (0.975, 0.005, 0.02, 0.01)]
"""Far from the best picture."""


@pytest.mark.asyncio
async def test_mask_over_the_place_of_a_reading_hides_plate_face_and_tags(api):
    admin, viewer = api.admin(), await api.user("Vera", role="viewer")
    await switch_on(admin, "gate", viewers_see_names=True)
    database, cameras = api.stores.database, api.stores.cameras
    car, person, dog = [await api.see(GATE, n, e) for n, e in enumerate(("car", "person", "dog"))]
    await EnrichmentStore(database).save_plate(GATE, car, "AB 123", boxes=READ_AT)
    await EventFaceStore(database).save_face(GATE, person, "stranger", boxes=READ_AT)
    await EnrichmentStore(database).add_tags(GATE, dog, ["collar"], READ_AT)
    again = make_result(0, make_contribution(0, 0, label="car"))
    await WindowWriter(database, VERSION).write(again)  # it replaces the only contribution
    await api.see(GATE, 3, "cat")  # waits until changes can be read

    async def read_by(client):
        events = ok(await client.get("/v1/events"))["items"]
        return ["".join((each["plate"], each["face"], *each["tags"])) for each in events[1:]]

    for top, shown in ((0.9, ["collar", "stranger", "AB 123"]), (0, [""] * 3)):
        mask = {
            "kind": "mask",
            "polygon": [[0.97, top], [1, top], [1, top + 0.1], [0.97, top + 0.1]],
        }
        ok(await admin.put("/v1/cameras/gate/rules/private", json=mask))
        assert await read_by(viewer) == shown
    assert await read_by(admin) == ["collar", "stranger", "AB 123"]
    assert not ok(await viewer.get("/v1/events", params={"plate": "AB123"}))["items"]

    source = SiteEventSource(api.stores.events, "default", cameras.plates.load, cameras.people.load)
    sent = {e.id: e.body.get("read_boxes") for e in (await source.read(BEGINNING, 9)).items}
    assert sent[car] == sent[person] == sent[dog] == ("975,500,20,10", "975,5,20,10")
