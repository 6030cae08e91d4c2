"""Erasures that the machine knows, and that a restored database has lost."""

import asyncio
from dataclasses import replace
from uuid import uuid4

import pytest
from testlib.sample_windows import T0
from tests.fakes.disk_erasures import erasure
from tests.fakes.erasing import all_rows, erase, plant, span, tables_with
from tests.fakes.linked_sites import until
from tests.fakes.whole_api import ok

from kilocam.core.failures import current_failures
from kilocam.fleet.accounts.user import RemovedUser
from kilocam.fleet.people.store import PeopleStore
from kilocam.recording.types.erasures import Removal

pytestmark = pytest.mark.asyncio


async def repeat(api) -> list[str]:
    """The ids of the operations that are open afterwards."""
    for _ in range(2):  # as by two API servers
        await api.application.erasures.repeat_lost(api.stores.fleet.tenant_ids)
    return [e.id for e in await api.stores.operations.store.newest("default") if e.is_open]


async def test_lost_erasure_is_repeated_once_and_a_case_shows_in_health(api):
    admin, lost = api.admin(), replace(erasure(2, 6, T0), id=str(uuid4()))
    await plant(api)
    case = ok(await admin.post("/v1/cases", json={"name": "Old", "cameras": ["gate"], **span()}))
    ok(await erase(api, camera="yard"))
    api.installation.erasures.add([lost, replace(lost, tenant="gone")])

    def problems() -> list[str]:
        return [each.detail for each in current_failures() if lost.id in each.subject]

    [id_] = await repeat(api)
    erasing = asyncio.create_task(api.stores.operations.worker.finish("default", id_))
    await until(problems)
    assert "“Old”" in problems()[0]
    assert not await tables_with(api)
    [entry] = await api.audit("after a restore")
    assert (entry["actor_name"], entry["camera"]) == ("Kilocam", "gate")

    ok(await admin.delete(f"/v1/cases/{case['id']}"))
    assert (await erasing).result["events"]["car"] == 1
    assert (problems(), await repeat(api)) == ([], [])
    assert len(api.installation.erasures.current().erasures) == 3


async def test_lost_removals_are_repeated_once(api):
    admin, people = api.admin(), PeopleStore(api.stores.database, api.installation.keyring)
    viewer = await api.user("Vera", role="viewer")
    [user] = ok(await admin.get("/v1/users"))["items"]
    token = ok(await admin.post("/v1/tokens", json={"name": "till", "role": "viewer"}))
    ann, bob = [await people.enrol("default", name, [1.0], b"") for name in ("Ann", "Bob")]
    lost = [
        ("user", user["id"]), ("user", "oidc-later"), ("token", token["id"]), ("token", "later"),
        ("person", ann.id), ("photo", ann.photos[0]), ("photo", bob.photos[0]),
    ]  # fmt: skip
    removals = [Removal(id=f"{k}{s}", tenant="default", kind=k, subject=s) for k, s in lost]
    api.installation.erasures.add([], removals)
    await repeat(api)
    assert (await viewer.get("/v1/cameras")).status_code == 401
    assert ok(await admin.get("/v1/tokens"))["items"][-1]["revoked"]
    assert (await api.stores.fleet.documents.get("default", RemovedUser, "oidc-later")).is_kept_out
    assert [each["id"] for each in ok(await admin.get("/v1/people"))["items"]] == [bob.id]
    assert not await people.load_vectors("default")
    async with all_rows(api) as transaction:
        noted = await transaction.fetch("select kind, subject from removal where id !~ subject")
    assert {(e["kind"], e["subject"]) for e in noted} == {e for e in lost if "later" not in e[1]}


async def test_catching_up_ends_when_the_rows_are_gone_although_a_case_stays(api):
    await plant(api)
    ok(await api.admin().post("/v1/cases", json={"name": "Old", "cameras": ["gate"], **span()}))
    api.installation.erasures.add([replace(erasure(2, 6, T0), id=str(uuid4()))])
    await api.application.erasures.catch_up(api.stores.fleet.tenant_ids)
    assert ok(await api.admin().get("/v1/events"))["items"] == []
    assert await tables_with(api) <= {"outbox"}

    [case], [id_] = ok(await api.admin().get("/v1/cases"))["items"], await repeat(api)
    ok(await api.admin().delete(f"/v1/cases/{case['id']}"))
    assert (await api.stores.operations.worker.finish("default", id_)).result
