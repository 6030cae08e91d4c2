"""Known people move with their tenant; their names expire, and all goes with an erasure."""

import pytest
from testlib.postgres import Installation
from testlib.sample_windows import T0, VERSION, S, make_contribution, make_result
from tests.fakes.known_people import SAMPLE
from tests.fakes.moving_tenant import moving_tenant

from kilocam.core import CameraKey
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events import WindowWriter
from kilocam.events.store.expired_enrichments import EnrichmentExpiry
from kilocam.events.store.faces import EventFaceStore
from kilocam.fleet import Keyring
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.people.store import PeopleStore
from kilocam.run.installation.installation import MIGRATION_PACKAGES

DOOR = CameraKey("acme", "door")


@pytest.mark.asyncio
async def test_people_move_expire_and_are_erased(postgres, tmp_path):
    home, keyring = Installation(postgres, MIGRATION_PACKAGES), Keyring.open(tmp_path / "keys")
    await home.prepare(partitions=True)
    await home.add_shard("far")
    async with moving_tenant(home) as it:
        people = PeopleStore(it.database, keyring)
        anna = await people.enrol("acme", "Anna", SAMPLE.vector, SAMPLE.jpeg)
        for window in (0, 9):
            seen = make_contribution(window, window, key=DOOR, label="person")
            await WindowWriter(it.database, VERSION).write(make_result(window, seen, key=DOOR))
            assert await EventFaceStore(it.database).save_face(
                DOOR, seen.event_id, "known", anna.id
            )
        assert (await it.move("far")).state == "succeeded"
        assert await people.load_photo("acme", anna.id, anna.photos[0]) == SAMPLE.jpeg
        assert [each.vector for each in await people.load_vectors("acme")] == [SAMPLE.vector]

        rules = {DOOR: RetentionRule(keep_us=HOUR_US)}
        await EnrichmentExpiry(it.control).run_once(rules, DAY_US, T0 + HOUR_US + 5 * S)
        for table in ("event", "contribution"):
            named = f"select count(*) from {table} where face <> '' or person_id <> ''"
            assert await it.value("far", named) == 1

        await TenantErasure(it.control).delete_rows("acme", "far")
        assert await it.value("far", "select count(*) from document where tenant = 'acme'") == 0
