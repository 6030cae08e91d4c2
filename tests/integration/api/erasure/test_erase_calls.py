"""The calls that preview and order an erasure."""

import asyncio
import logging

import pytest
from tests.fakes.erasing import ASYNC, erase, span
from tests.fakes.linked_sites import until
from tests.fakes.whole_api import ok, refused_field

from kilocam.core.bus.errors import BusUnavailable
from kilocam.core.machine_list import KnownMachine

pytestmark = pytest.mark.asyncio


async def finish(api, begun):
    return await api.stores.operations.worker.finish("default", ok(begun)["id"])


async def test_event_is_erased_with_a_reason_and_answers_say_so(api, caplog):
    caplog.set_level(logging.DEBUG, "kilocam")
    admin, event, reason = api.admin(), await api.see(window=2), 'Ann\'s wish name="x" {who}'
    hook = {
        "name": "till",
        "kind": "webhook",
        "url": "http://127.0.0.1:9/",
        "secret": "whsec_" + "a" * 32,
    }
    ok(await api.owner().post("/v1/outputs?tenant=default", json=hook))
    path = f"/v1/events/{event}"
    preview = ok(await admin.get(f"{path}/erasure"))
    assert (preview["events"], preview["footage_seconds"]) == ({"person": 1}, 1.0)
    for given in ({}, {"reason": " "}, {"reason": "a" * 501}):
        assert refused_field(await admin.delete(path, params=given)).endswith("reason")
    assert (await admin.delete(path, params={"reason": "\0"})).status_code == 422
    assert refused_field(await erase(api, 3, 3)) == "to"
    assert refused_field(await erase(api, 10**6, 10**7)) == "from"
    assert (await erase(api, camera="none")).status_code == 404

    for _ in range(2):
        key = {"Idempotency-Key": "1"}
        result = ok(await admin.delete(path, params={"reason": reason}, headers=key))
    places = [each["name"] or each["kind"] for each in result["unreachable"]]
    assert places == ["backups", "downloads", "notifications", "till"]
    assert (await admin.get(path)).status_code == 404
    [entry] = await api.audit("erase_event")
    assert f"Reason: {reason}" in entry["facts"]
    assert not [e for e in caplog.records if e.name != "httpx" and "wish" in e.getMessage()]
    for question in (
        "Was anybody at the gate",
        "How many people came",
        "What happened",
        "When was the last person at the gate",
        "Was anything unusual",
        "Show me people",
        "Did anyone say hello",
        "Were there more people or cars",
    ):
        asked = {"question": f"{question} in the last 6 hours?"}
        answer = ok(await admin.post("/v1/ask", json=asked))
        assert "was erased" in answer["answer"]
        assert answer["verdict"] != "no"

    notes = api.application.catalogue["get_review_notes"].path
    assert '"erased"' in (await admin.get(notes, params={"days": 2})).text

    ok(await admin.delete("/v1/cameras/yard"))
    ok(await erase(api, -(10**9), 10**9, camera="yard"))
    assert ok(await admin.get("/v1/cameras/yard/erasure", params=span()))["footage_seconds"] == 0


async def test_case_blocks_by_name_and_exports_go(api):
    admin, case = api.admin(), {"name": "Theft", "cameras": ["gate"], **span(1, 3)}
    erasing = await erase(api, headers=ASYNC)
    keeping = await admin.post("/v1/cases", json=case, headers=ASYNC)
    assert "Theft" in (await finish(api, erasing)).error["detail"]
    id_ = (await finish(api, keeping)).result["id"]
    refusal = await erase(api)
    assert (refusal.status_code, refusal.json()["cases"]) == (409, [{"id": id_, "name": "Theft"}])
    assert await api.audit("Request 17") == []

    async def export(path, params=None):
        return (await finish(api, await admin.get(path, params=params, headers=ASYNC))).result[
            "url"
        ]

    clip = "/v1/cameras/gate/clip.mp4"
    urls = [await export(clip, each) for each in (span(8, 9), span(1, 3))]
    urls.append(await export(f"/v1/cases/{id_}/export"))
    ok(await admin.delete(f"/v1/cases/{id_}"))
    ok(await erase(api))
    assert [(await admin.get(each)).status_code for each in urls] == [200, 404, 404]
    assert len(list(api.installation.data.evidence.glob("default.*"))) == 1


async def test_erasure_waits_for_a_living_machine_and_names_one_that_is_away(api, machines):
    admin, case = api.admin(), {"name": "Late", "cameras": ["gate"], **span(0, 9)}
    machines.append(KnownMachine(name="m2", address=""))
    begun = await erase(api, headers=ASYNC)
    erasing = asyncio.create_task(finish(api, begun))
    await until(api.installation.data.erasures.exists)
    assert (await admin.delete(begun.headers["Location"])).status_code == 409
    assert "being erased" in (await admin.post("/v1/cases", json=case)).text
    assert not erasing.done()
    machines[0] = KnownMachine(name="m2", address="", is_away=True)
    [pending] = (await erasing).result["pending"]
    assert (pending["kind"], pending["name"]) == ("machine", "m2")
    ok(await admin.post("/v1/cases", json=case))


async def test_call_answers_while_the_queue_is_away(api, monkeypatch):
    async def fail(*_):
        raise BusUnavailable("the queue is away")

    monkeypatch.setattr("kilocam.core.operations.run._FIRST_RETRY_S", 0.01)
    monkeypatch.setattr("kilocam.events.retention.erased_rows.tables.erase_messages", fail)
    answer = await erase(api)
    assert (answer.is_server_error, "goes on by itself" in answer.text) == (True, True)
