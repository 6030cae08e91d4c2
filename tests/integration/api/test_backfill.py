"""Back-fills over HTTP, and answers about classes that were not detected."""

import json
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.postgres import PostgresServer
from testlib.sample_windows import GATE, T0, S, window_at
from tests.fakes.question_gateway import QuestionGateway, question_gateway, store_two_minutes

from kilocam.core import format_time
from kilocam.events import DisabledClassLog
from kilocam.fleet import Role

pytestmark = pytest.mark.asyncio
CATS = {"classes": ["cat"], "from": format_time(T0), "to": format_time(T0 + 120 * S)}


@pytest_asyncio.fixture
async def gateway(
    postgres: PostgresServer, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[QuestionGateway]:
    footage = store_two_minutes(tmp_path_factory.mktemp("log"))
    async with question_gateway(postgres, tmp_path, footage) as made:
        await made.fill()
        await DisabledClassLog(made.database, lambda _: {"cat"}).save(
            [window_at(n, GATE) for n in range(60)]
        )
        yield made


async def test_backfill_is_planned_started_once_followed_and_cancelled(
    gateway: QuestionGateway,
) -> None:
    async with gateway.client(role=Role.OPERATOR) as client:
        plan = (await client.post("/v1/operations/plan", json=CATS)).json()
        assert plan["stretches"] >= 1
        assert plan["looks"] == 6
        answers = [
            await client.post("/v1/operations", json=CATS, headers={"Idempotency-Key": "a"})
            for _ in range(2)
        ]
        assert [each.status_code for each in answers] == [202, 202]
        begun, again = (each.json() for each in answers)
        assert begun == again
        assert (begun["state"], begun["plan"], begun["progress"]) == ("queued", plan, 0)
        place = answers[0].headers["location"]
        assert place == f"/v1/operations/{begun['id']}"
        assert (await client.get(place)).json() == begun
        assert (await client.get("/v1/operations")).json()["items"] == [begun]
        assert (await client.delete(place)).json()["state"] == "cancelled"
        told = await client.get(f"{place}/stream", headers={"Accept": "text/event-stream"})
        name, data = told.text.strip().split("\n")
        assert name == "event: operation"
        assert json.loads(data.removeprefix("data: "))["state"] == "cancelled"
        unknown = await client.post("/v1/operations", json={**CATS, "classes": ["dgo"]})
        assert unknown.status_code == 422
        assert "'dog'" in unknown.json()["detail"]
    async with gateway.client() as viewer:
        assert (await viewer.post("/v1/operations", json=CATS)).status_code == 403
    async with gateway.client("other") as other:
        assert (await other.get(place)).status_code == 404


async def test_answer_says_that_a_class_was_not_detected(gateway: QuestionGateway) -> None:
    cats = await gateway.ask("was there a cat at the gate in the last 2 minutes?")
    assert "cat was not looked for" in cats["answer"]
    assert "look_again" in cats["answer"]  # the operation that does it now
    dogs = await gateway.ask("was there a dog at the gate in the last 2 minutes?")
    assert "not looked for" not in dogs["answer"]
