"""A central server with the regions north and south, and one installation with the same events."""

import random
from contextlib import asynccontextmanager, nullcontext
from dataclasses import dataclass
from unittest.mock import AsyncMock, patch

from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import T0, S
from tests.fakes.linked_sites import LinkedSites, linked_sites
from tests.fakes.picture_searches import FakeEmbedder
from tests.fakes.whole_api import WholeApi, ok, whole_api
from tests.integration.api.test_picture_checks import ScriptedVision

from kilocam.analysis import TimedBox, event_id
from kilocam.core import CameraKey
from kilocam.core.units import HOUR_US
from kilocam.events import EventsUnavailable
from kilocam.events.store.site_events import HourlyWindowCount, SiteEvent, SiteEventStore
from kilocam.fleet import load_camera_rules
from kilocam.fleet.access import rate_limit
from kilocam.run.roles.api import application, picture_searches
from kilocam.sites.calls import links
from kilocam.sites.calls import region_calls as regions

CAMERAS = ("north-gate", "north-yard", "south-gate", "south-yard")
_HOMES = ("", "north", "south", "single")
_RULES = {
    "lawn": {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]},
    "door": {"kind": "line", "line": [[0.5, 1], [0.5, 0]]},
}


class UploadEmbedder(FakeEmbedder):
    upload = None

    async def encode_picture(self, _data, _box):
        if self.upload is None:
            raise EventsUnavailable("similarity search is disabled")
        return self.upload


@dataclass
class TwinRegions:
    linked: LinkedSites
    single: WholeApi
    embedders: dict[str, UploadEmbedder]
    """By region; "" is the central server."""
    visions: dict[str, ScriptedVision]
    count: int = 0

    def places(self, camera: str) -> list[tuple[WholeApi, str]]:
        """The two installations that have a camera's events, with its id there."""
        region, _, own = camera.rpartition("-")
        home = self.linked.sites[region].api if region else self.linked.centre
        return [(self.single, camera), (home, own)]

    async def see(self, camera, label, count=1, from_s=1, **fields) -> list[str]:
        """Store events in both; each crosses the picture."""
        made = {}
        for _ in range(count):
            self.count += 1
            chance = random.Random(self.count)
            at_us, score = T0 + from_s * S + chance.randrange(5 * S), chance.uniform(0.3, 1)
            made[event_id(CameraKey("default", camera), at_us, self.count)] = [
                TimedBox(at_us=at_us + n * S, box=(0.1 + n / 4, 0.2, 0.2, 0.5), score=score)
                for n in range(3)
            ]
        for api, id_ in self.places(camera):
            rules_of = load_camera_rules if camera == "south-yard" else None
            store = SiteEventStore(api.stores.database, rules_of)
            events = [
                SiteEvent(event_id=key, camera=id_, label=label, boxes=boxes, **fields)
                for key, boxes in made.items()
            ]
            await store.save("default", events)
            hour = HourlyWindowCount(
                camera=id_, hour_us=T0 - T0 % HOUR_US, outcome="looked", windows=5, last_us=T0
            )
            await store.save_window_counts("default", [hour])
        return list(made)

    async def both(self, path, body=None, clients=()) -> list[dict]:
        """The answers of the central server and of the single installation."""
        clients = clients or (self.linked.centre.admin(), self.single.admin())
        method = "POST" if body else "GET"
        return [ok(await each.request(method, path, json=body)) for each in clients]


@asynccontextmanager
async def twin_regions(postgres, folder, footage):
    embedders = {each: UploadEmbedder() for each in _HOMES}
    visions = {each: ScriptedVision(installed="") for each in _HOMES}
    workers, stay = map(nullcontext, embedders.values()), {"events": "stay"}
    keys = [CameraKey("default", each) for each in (*CAMERAS, "gate", "yard")]
    store_footage(folder / "all", *(FootageSpec(key=key, start_us=T0, seconds=10) for key in keys))
    with (
        patch.object(picture_searches, "embedding_workers", lambda *_: next(workers)),
        patch.object(
            picture_searches, "_open_built_in_model", AsyncMock(side_effect=visions.values())
        ),
        patch.object(application, "RateLimit", lambda: rate_limit.RateLimit(burst=100_000)),
        patch.object(regions, "SILENT_S", 60),  # a loaded machine is no silent region
        patch.object(links, "_REDIAL_S", 0),
    ):
        async with (
            linked_sites(postgres, folder, footage, north=stay, south=stay) as linked,
            whole_api(postgres, folder / "single", folder / "all") as single,
        ):
            twins = TwinRegions(linked, single, embedders, visions)
            for camera in CAMERAS:
                given = {"id": camera, "url": f"rtsp://127.0.0.1:9/{camera}"}
                ok(await single.admin().post("/v1/cameras", json=given))
            for api in (single, linked.centre):
                names = {"name": "Harbour", "groups": ["Docks"]}
                ok(await api.admin().patch("/v1/cameras/south-gate", json=names))
                family = {"name": "Family", "entries": [{"plate": "M AB 1234", "name": "Anna"}]}
                ok(await api.admin().put("/v1/plate-lists/family", json=family))
            for api, id_ in twins.places("south-yard"):
                for name, rule in _RULES.items():
                    ok(await api.admin().put(f"/v1/cameras/{id_}/rules/{name}", json=rule))
            yield twins
