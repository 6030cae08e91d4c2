"""The central server finds what a site has imported, and notifies nobody of it."""

import asyncio
from uuid import uuid4

import pytest
from tests.fakes.imported_events import note_import
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import GATE, T0, ok
from tests.integration.alerts.notifications.scenes import film, track
from tests.integration.alerts.notifications.test_imported_footage import ask
from tests.integration.alerts.notifications.test_recognised import put_rules, told

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.core import SystemClock, now_us
from kilocam.recording.log.file_names import list_names
from kilocam.run.installation.archives import open_archive
from kilocam.run.roles.edge import site_status
from kilocam.sites.central_client import CentralClient
from kilocam.sites.event_deliveries import SiteEventSource
from kilocam.sites.import_reports import ImportReporter
from kilocam.sites.uplink import CentralEventOutput

pytestmark = pytest.mark.asyncio


async def test_central_server_answers_about_a_film_in_silence(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, shop={}) as linked:
        shop, ida = linked.sites["shop"], await linked.centre.user("Ida", role="admin")
        stores, archive = shop.api.stores, open_archive(shop.api.installation)
        await put_rules(ida, dogs={"classes": ["dog"]})
        await stores.fleet.remove_camera("default", "gate", actor="test")
        await stores.fleet.ensure_camera("default", "gate", actor="test", same_camera=True)
        status = site_status(shop.api.installation, stores.database, archive, str(uuid4()))
        await shop.report(cameras=await status.cameras())
        await note_import(stores.database, GATE, T0)
        await film(shop.api, track("dog", 0, [0.2, 0.3, 0.4, 0.5, 0.6]))
        source = SiteEventSource(
            stores.events, "default", stores.cameras.plates.load, stores.cameras.people.load
        )
        items, reported = (await source.read(BEGINNING, 9)).items, asyncio.Event()
        reported.set()
        async with CentralClient(shop.settings, SystemClock()) as central:
            await CentralEventOutput(central, reported).deliver(items, "")
            reporter = ImportReporter(stores.database, archive, "default", uuid4())
            await reporter.report(central, tmp_path / "coverage", now_us(), 0)
        await film(linked.centre)

        assert not await told(linked.centre, ida)
        assert not ok(await ida.get("/v1/cameras/shop-gate"))["has_address"]
        for label, verdict in (("dog", "yes"), ("car", "no")):
            reply = await ask(ida, f"was there a {label} at shop-gate?")
            assert reply["verdict"] == verdict, reply["answer"]
        assert any(e.is_from_video for e in list_names(linked.centre.installation.footage[0]))
