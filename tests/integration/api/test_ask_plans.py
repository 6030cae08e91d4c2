"""Plans over HTTP, and summaries and comparisons on a real database."""

import pytest
import pytest_asyncio
from tests.fakes.question_gateway import question_gateway, store_two_minutes

from kilocam.ask import caller_data

pytestmark = pytest.mark.asyncio(loop_scope="module")


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def gateway(postgres, tmp_path_factory):
    footage = store_two_minutes(tmp_path_factory.mktemp("log"))
    async with question_gateway(postgres, tmp_path_factory.mktemp("plans"), footage) as it:
        await it.fill()
        yield it


async def test_follow_up_keeps_the_plan_and_the_language(gateway):
    first = await gateway.ask("Wie viele Personen waren in den letzten 2 Minuten am gate?")
    second = await gateway.ask("und yard?", previous=first["plan"])
    assert {"intent", "classes", "cameras", "from", "to", "words"} <= set(first["plan"])
    assert (first["plan"]["cameras"], second["plan"]["cameras"]) == (["gate"], ["yard"])
    assert second["plan"]["from"] == first["plan"]["from"]
    assert (second["language"], len(second["citations"])) == ("de", 1)
    assert "1 Person" in second["answer"]


async def test_plan_reaches_nothing_of_another_tenant(gateway):
    theirs = (await gateway.ask("when was the last person?", "other"))["plan"]
    assert theirs["cited"]
    for answer in (
        await gateway.ask("", plan={"intent": "find", "cameras": ["vault"]}),
        await gateway.ask("what colour was it?", previous=theirs),
    ):
        assert (answer["refused"], answer["citations"]) == (True, [])


@pytest.mark.parametrize(
    "body", [{}, {"question": "cars", "plan": {"intent": "find"}}, {"plan": {"intent": "erase"}}]
)
async def test_request_needs_a_question_or_a_plan(gateway, body):
    async with gateway.client() as client:
        assert (await client.post("/v1/ask", json=body)).status_code == 422


@pytest.mark.parametrize(
    ("question", "part"),
    [
        ("which camera had the most people in the last 2 minutes?", "gate (2)."),
        ("which camera had the most people in the last 2 minutes?", "Next: yard (1)"),
        ("were there more people than cars in the last 2 minutes?", "3 people"),
        ("what happened in the last 2 minutes?", "person 3, car 2"),
    ],
)
async def test_database_counts_what_is_too_much_to_read(gateway, monkeypatch, question, part):
    assert part in (await gateway.ask(question))["answer"]
    monkeypatch.setattr(caller_data, "_MAX_EVENTS", 1)
    monkeypatch.setattr(caller_data, "PAGE_SIZE", 1)
    answer = await gateway.ask(question)
    assert part in answer["answer"]
    assert answer["citations"]


async def test_summary_has_pictures_for_its_sections(gateway):
    answer = await gateway.ask("what happened in the last 2 minutes?")
    kinds = [each["kind"] for each in answer["sections"]]
    assert kinds == ["important", "incidents", "speech", "totals", "gaps"]
    urls = {each["event_id"]: each["snapshot_url"] for each in answer["citations"]}
    async with gateway.client() as client:
        picture = await client.get(urls[answer["sections"][0]["event_ids"][0]])
    assert picture.headers["content-type"] == "image/jpeg"
