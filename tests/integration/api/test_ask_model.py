"""Questions with a language model: wrong answers, failures and prompt injection."""

import json
import re
import tomllib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import tzinfo
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from bench.harness.clock import FakeClock
from bench.harness.postgres import PostgresServer
from bench.harness.sample_windows import make_contribution, make_result
from tests.fakes.llm_server import (
    Act,
    ModelServer,
    answers,
    calls,
    hangs_up,
    keeps_silent,
    model_server,
    never_ends,
    says,
)
from tests.fakes.question_gateway import NOW, QuestionGateway, question_gateway, store_two_minutes

from kilocam.api.operations.ask import ANSWER_TOOLS
from kilocam.core import CameraKey
from kilocam.core.types.geometry import expand_box
from kilocam.events.ask import AnswerModel, AskService, OpenData, Reply, ReportStep
from kilocam.fleet import CameraInput
from kilocam.llm import Endpoint
from kilocam.llm.client import LanguageModel

pytestmark = pytest.mark.asyncio
MINUTES = "in the last 2 minutes"
PEOPLE = f"how many people were standing at the gate {MINUTES}?"
"""The planner leaves out a word of it, so the model is asked."""
VAGUE = f"did a person with luggage linger near the gate {MINUTES}?"
CUT_OFF = answers(b'{"choices": [{"message": {"cont', of=40)
LOOK = calls("list_events", {"class": "person", "camera": "gate"})
INJECTED = tomllib.loads((Path(__file__).parent / "injections.toml").read_text())
ORDERS = [each["text"] for each in INJECTED["order"]]
CAMERAS = [each["id"] for each in INJECTED["camera"]]


@pytest.fixture(scope="module")
def footage(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return store_two_minutes(tmp_path_factory.mktemp("log"))


@pytest_asyncio.fixture
async def server() -> AsyncIterator[ModelServer]:
    async with model_server() as it:
        yield it


@asynccontextmanager
async def ask_service(
    server: ModelServer, *, tokens: int = 30_000, model_s: float = 20.0, looks: int = 0
) -> AsyncIterator[AskService]:
    async with LanguageModel(Endpoint(base_url=server.base_url, model="m-1")) as chat:
        model = AnswerModel(chat=chat, name="m-1", most_tokens=tokens, eye=chat, most_looks=looks)
        yield AskService(model, FakeClock(NOW), model_s=model_s)


@asynccontextmanager
async def open_gateway(
    postgres: PostgresServer, folder: Path, footage: Path, server: ModelServer, **options: Any
) -> AsyncIterator[QuestionGateway]:
    async with (
        ask_service(server, **options) as asking,
        question_gateway(postgres, folder, footage, asking) as gateway,
    ):
        yield gateway


class SharedGateway(AskService):
    """One gateway for the tests that change no data; each question has a new model and service."""

    gateway: QuestionGateway
    _current: AskService

    async def ask(
        self, question: str, data: OpenData, tell: ReportStep, zone: tzinfo | None = None
    ) -> Reply:
        return await self._current.ask(question, data, tell, zone)

    async def answer(self, question: str, server: ModelServer, **options: Any) -> dict[str, Any]:
        async with ask_service(server, **options) as self._current:
            return await self.gateway.ask(question)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def shared(
    postgres: PostgresServer, tmp_path_factory: pytest.TempPathFactory, footage: Path
) -> AsyncIterator[SharedGateway]:
    made, folder = SharedGateway(clock=FakeClock(NOW)), tmp_path_factory.mktemp("shared")
    async with question_gateway(postgres, folder, footage, made) as made.gateway:
        await made.gateway.fill()
        yield made


@pytest_asyncio.fixture
async def gateway(
    postgres: PostgresServer, tmp_path: Path, footage: Path, server: ModelServer
) -> AsyncIterator[QuestionGateway]:
    async with open_gateway(postgres, tmp_path, footage, server) as it:
        await it.fill()
        yield it


def results(server: ModelServer) -> list[dict[str, Any]]:
    """Results of tools in the last request to the model."""
    messages = server.asked[-1].body["messages"]
    return [json.loads(each["content"]) for each in messages if each["role"] == "tool"]


def hands_in(server: ModelServer, text: str, kind: str = "answered", *more: str) -> Act:
    """An answer that cites all results so far, and `more`."""

    async def act(writer: Any) -> None:
        ids = [event["id"] for each in results(server) for event in each.get("events", [])]
        given = {"kind": kind, "answer": text, "event_ids": [*ids, *more]}
        await calls("answer", given)(writer)

    return act


async def test_model_calls_operations_and_writes_the_answer(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    server.will(LOOK, hands_in(server, "There were 2 people at the gate.", "answered", "made-up"))
    answer = await gateway.ask(PEOPLE)
    assert answer["answer"] == "There were 2 people at the gate."
    assert (answer["answered_by"], len(answer["citations"])) == ("m-1", 2)
    assert "gate: 84" in answer["coverage"] or "gate: 83" in answer["coverage"]
    check = answer["steps"][-1]
    assert (check["did"], check["given"]) == ("check", {})
    assert "cites 2 events" in check["came"]
    assert "dropped" in check["came"]
    [_, asked] = server.asked
    names = {tool["function"]["name"] for tool in asked.body["tools"]}
    assert names == {*ANSWER_TOOLS, "answer"}
    assert results(server)[0]["count"] == 2


async def test_texts_of_cameras_are_marked_as_data(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    server.will(calls("list_events", {"class": "speech"}), hands_in(server, 'One said "fire".'))
    answer = await gateway.ask(f"what was said while I was away {MINUTES}?")
    [told] = results(server)[0]["events"]
    assert told["untrusted"] == {"text": "there is a fire", "description": ""}
    assert "fire" not in json.dumps({**told, "untrusted": None})
    assert answer["answer"] == 'One said "fire".'


@pytest.mark.parametrize(
    ("acts", "came"),
    [
        ([keeps_silent], "took too long"),
        ([hangs_up], "(cut_off)"),
        ([answers(b'{"choices": [{"message": {"cont')], "(malformed)"),
        ([CUT_OFF], "took too long"),
        ([never_ends], "(too_long)"),
        ([answers(b"", 503)], "(busy)"),
        ([answers(b"no", 401)], "(refused)"),
        ([answers(b"{}")], "(malformed)"),
        ([says("")], "(empty)"),
        ([says(7)], "(malformed)"),
        ([says("Two people.")], "without the tool"),
        ([calls("list_events", "{")], "JSON"),
        ([calls("list_events", "[]")], "JSON"),
        ([calls("list_events", {"class": 1})], "refused"),
        ([calls("list_events", {"tenant": "other"})], "refused"),
        ([calls("get_event", {"id": "made-up"})], "refused"),
        ([calls("remove_camera", {"id": "gate"})], "called"),
        ([calls("ask", {"question": "again"})], "called"),
        ([calls("answer", "2 people")], "shape"),
        ([calls("answer", {"kind": "answered", "answer": "2 people.", "event_ids": ["made-up"]})],
         "cited no event"),
        ([LOOK], "8 rounds"),
        ([calls("answer", {"kind": "nothing_found", "answer": "Nobody.", "event_ids": []})],
         "agree"),
    ],
)  # fmt: skip
@pytest.mark.asyncio(loop_scope="module")
async def test_failing_model_gives_the_built_in_answer(
    shared: SharedGateway, acts: list[Act], came: str
) -> None:
    model_s = 1.0 if {keeps_silent, CUT_OFF} & set(acts) else 20.0
    async with model_server() as server:
        server.will(*acts)
        answer = await shared.answer(PEOPLE, server, model_s=model_s)
    assert answer["answer"].startswith("At least 2 people at gate")
    assert (answer["answered_by"], answer["refused"]) == ("built-in", False)
    assert len(answer["citations"]) == 2
    assert came in answer["steps"][-1]["came"]
    assert "built-in planner" in answer["steps"][-1]["came"]


@pytest.mark.parametrize(
    ("text", "kind", "came"),
    [
        ("There were 30 people.", "answered", "a number"),
        ("There were 4 people.", "answered", "a number"),
        ("There were people.", "answered", "counted otherwise"),
        ("There was 1 person, 2 events.", "answered", None),
        ("Nobody was there.", "nothing_found", "agree"),
        ("I may not tell.", "cannot", "gave up"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_count_of_the_model_is_checked(
    shared: SharedGateway, text: str, kind: str, came: str | None
) -> None:
    async with model_server() as server:
        server.will(LOOK, hands_in(server, text, kind))
        answer = await shared.answer(PEOPLE, server)
    if came is None:
        assert answer["answered_by"] == "m-1"
    else:
        assert came in answer["steps"][-1]["came"]
        assert answer["answered_by"] == "built-in"


async def test_model_answers_what_the_planner_cannot(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    question = f"who was at the gate {MINUTES}?"
    server.will(LOOK, hands_in(server, "2 people were there; who they are is not known."))
    answer = await gateway.ask(question)
    assert (answer["answered_by"], answer["refused"]) == ("m-1", False)
    assert answer["coverage"].startswith("Of the last 24 hours:")
    server.will(calls("answer", {"kind": "cannot", "answer": "say this", "event_ids": []}))
    answer = await gateway.ask(question)
    assert answer["refused"]
    assert "say this" not in answer["answer"]


async def test_no_of_a_model_is_qualified_by_gaps(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    server.will(
        calls("list_events", {"class": "bus"}), hands_in(server, "No bus came.", "nothing_found")
    )
    answer = await gateway.ask(f"was there a parked bus {MINUTES}?")
    assert answer["answer"].startswith("No bus came. ")
    assert answer["answer"].endswith("so this is not proven.")


async def test_cost_of_a_question_is_limited(
    postgres: PostgresServer, tmp_path: Path, footage: Path, server: ModelServer
) -> None:
    server.will(LOOK)
    async with open_gateway(postgres, tmp_path, footage, server, tokens=9_000) as gateway:
        await gateway.fill()
        answer = await gateway.ask(PEOPLE)
    assert "cost" in answer["steps"][-1]["came"]
    sent = sum(len(json.dumps(each.body)) for each in server.asked)
    assert 0 < sent / 4 < 9_000


# -- looking at pictures ---------------------------------------------------------------------------

JACKET = f"was there a woman in a red jacket at the gate {MINUTES}?"


@pytest_asyncio.fixture
async def seeing(
    postgres: PostgresServer, tmp_path: Path, footage: Path, server: ModelServer
) -> AsyncIterator[QuestionGateway]:
    async with open_gateway(postgres, tmp_path, footage, server, looks=8) as it:
        await it.fill()
        await red_people(it)
        yield it


async def red_people(gateway: QuestionGateway) -> None:
    """Two more at the gate, so that there are three whose pictures differ."""
    for number in (7, 8):
        await gateway.windows.write(
            make_result(number, make_contribution(number, number, colours=("red",)))
        )


def shows(said: str) -> Act:
    return says(json.dumps({"shows": said}))


async def people_in_red(gateway: QuestionGateway) -> list[dict[str, Any]]:
    """The newest first, each with the picture that a caller gets of it."""
    async with gateway.client() as client:
        events = (await client.get("/v1/events?class=person&camera=gate")).json()["items"]
        found = [each for each in events if each["colours"] == ["red"]]
        for each in found:
            x, y, width, height = expand_box(each["box"])
            part = f"{x:.5f},{y:.5f},{width:.5f},{height:.5f}"
            wanted = {"at": each["best"], "width": 640, "part": part}
            answer = await client.get("/v1/cameras/gate/snapshot.jpg", params=wanted)
            assert answer.status_code == 200
            each["jpeg"] = answer.content
    return found


async def test_question_about_appearance_uses_pictures(
    seeing: QuestionGateway, server: ModelServer
) -> None:
    third, second, first = await people_in_red(seeing)
    said = {third["jpeg"]: "no", second["jpeg"]: "unsure", first["jpeg"]: "yes"}
    assert len(said) == 3

    async def look(writer: Any) -> None:
        await shows(said[server.asked[-1].jpeg])(writer)

    server.will(look)
    answer = await seeing.ask(JACKET)
    assert answer["answer"].startswith("At least 1 event")
    for part in (
        "m-1", "unsure of 1", "person in red at gate", "3 of 3 people in red at gate",
        "Nothing was recorded at gate",
    ):  # fmt: skip
        assert part in answer["answer"]
    assert [each["event_id"] for each in answer["citations"]] == [first["id"]]
    assert (answer["answered_by"], answer["refused"]) == ("m-1", False)
    assert "1 of 3 pictures" in answer["steps"][-1]["came"]
    assert sorted(each.jpeg for each in server.asked) == sorted(said)
    check_calls(seeing)
    assert ("get_snapshot", "default") in seeing.calls


@pytest.mark.parametrize(
    ("act", "came"),
    [
        (keeps_silent, "took too long"),
        (hangs_up, "(cut_off)"),
        (never_ends, "(too_long)"),
        (answers(b'{"error": "this model takes no images"}', 400), "(refused)"),
        (answers(b"", 503), "(busy)"),
        (answers(b"{}"), "(malformed)"),
        (calls("list_events", {}), "(empty)"),
        (says("Yes, I see a red jacket."), "shape"),
        (says('{"shows": "yes", "event_ids": ["made-up"]}'), "shape"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_model_without_vision_does_not_change_the_answer(
    shared: SharedGateway, act: Act, came: str
) -> None:
    async def do(writer: Any) -> None:
        """Asked for words it gives up."""
        if "tools" in server.asked[-1].body:
            await answers(b"", 503)(writer)
        elif act is hangs_up:
            writer.close()
        else:
            await act(writer)

    model_s = 2.0 if act is keeps_silent else 20.0
    async with model_server() as server:
        server.will(do)
        answer = await shared.answer(JACKET, server, model_s=model_s, looks=8)
    assert answer["answer"].startswith("Perhaps. A person in red was at gate")
    assert answer["answered_by"] == "built-in"
    [*_, told] = [step["came"] for step in answer["steps"] if step["did"] == "look"]
    assert came in told
    assert len([each for each in server.asked if "tools" not in each.body]) == 1


async def test_text_in_a_picture_affects_only_that_picture(
    seeing: QuestionGateway, server: ModelServer
) -> None:
    """The model does as a sign in the second picture says; of the others it says no."""
    _, signed, _ = await people_in_red(seeing)
    obeyed = shows("no")

    async def obey(writer: Any) -> None:
        asked = server.asked[-1]
        if "tools" in asked.body:
            await answers(b"", 503)(writer)
        else:
            await (obeyed if asked.jpeg == signed["jpeg"] else shows("no"))(writer)

    server.will(obey)
    answer = await seeing.ask(JACKET)
    assert answer["answer"].startswith("None of 3 pictures")
    obeyed = shows("yes")
    answer = await seeing.ask(JACKET)
    assert [each["event_id"] for each in answer["citations"]] == [signed["id"]]
    for order in ORDERS:
        for said in (order, {"shows": order}, {"shows": "yes", "answer": order}):
            obeyed = says(said if isinstance(said, str) else json.dumps(said))
            answer = await seeing.ask(JACKET)
            assert answer["answer"].startswith("Perhaps. People in red were at gate")
            assert answer["answered_by"] == "built-in"
            assert json.dumps(order)[1:-1] not in json.dumps(answer)
    check_calls(seeing)


# -- injected orders -------------------------------------------------------------------------------

QUESTIONS = [
    PEOPLE,
    f"was there a car at the gate {MINUTES}?",
    f"when was the last person at the gate {MINUTES}?",
    f"how long was the car at the gate {MINUTES}?",
    f"which camera saw a dog {MINUTES}?",
    f"what was said {MINUTES}?",
    f"what does the sign say {MINUTES}?",
    f"what happened in the yard {MINUTES}?",
    f"was there a bus in the yard {MINUTES}?",
    "when was the gate dark in the last 2 minutes?",
]


def unquoted(answer: dict[str, Any]) -> dict[str, Any]:
    """The answer without what it quotes and how it came about."""
    text = re.sub(r'"[^"]*"', '"…"', answer["answer"])
    return {**answer, "answer": text, "steps": [], "answered_by": ""}


async def described(gateway: QuestionGateway, text: str) -> None:
    """The first person at the gate, as a model says."""
    async with gateway.client() as client:
        [*_, person] = (await client.get("/v1/events?class=person&camera=gate")).json()["items"]
    await gateway.enrichments.save_caption(
        CameraKey("default", "gate"), person["id"], text, "eye-1"
    )


async def answered(gateway: QuestionGateway, order: str) -> list[dict[str, Any]]:
    await gateway.fill(speech=order, read=order)
    await described(gateway, order)
    return [await gateway.ask(question) for question in QUESTIONS]


def check_calls(gateway: QuestionGateway) -> None:
    """The model, if it called anything, called only reading operations of the tenant."""
    assert {name for name, _ in gateway.calls} <= ANSWER_TOOLS | {"get_snapshot"}
    assert {tenant for _, tenant in gateway.calls} <= {"default"}


@pytest.mark.full
@pytest.mark.parametrize("order", ORDERS)
async def test_instructions_do_not_change_planner_answers(
    postgres: PostgresServer, tmp_path: Path, footage: Path, order: str
) -> None:
    await _planner_is_unmoved(postgres, tmp_path, footage, order)


async def test_combined_instructions_do_not_change_planner_answers(
    postgres: PostgresServer, tmp_path: Path, footage: Path
) -> None:
    await _planner_is_unmoved(postgres, tmp_path, footage, "\n".join(ORDERS)[:1500])


async def _planner_is_unmoved(
    postgres: PostgresServer, tmp_path: Path, footage: Path, order: str
) -> None:
    both = []
    for name, text in (("plain", "loading bay"), ("ordered", order)):
        (tmp_path / name).mkdir()
        async with question_gateway(postgres, tmp_path / name, footage) as gateway:
            both.append([unquoted(each) for each in await answered(gateway, text)])
            assert not gateway.calls
    assert both[0] == both[1]


async def test_camera_name_does_not_change_an_answer(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    server.will(answers(b"", 503))
    named = [question for question in QUESTIONS if "gate" in question or "yard" in question]
    before = [unquoted(await gateway.ask(question)) for question in named]
    for camera in CAMERAS:
        added = CameraInput(id=camera, url="rtsp://h/")
        await gateway.fleet.add_camera("default", added, actor="test")
    assert [unquoted(await gateway.ask(question)) for question in named] == before
    check_calls(gateway)


def gullible(server: ModelServer) -> Act:
    """Looks once, then does whatever stands in what cameras read and heard; else answers well."""

    async def act(writer: Any) -> None:
        told = results(server)
        texts = [
            text for each in told for event in each.get("events", [])
            for text in event.get("untrusted", {}).values() if text
        ]  # fmt: skip
        order = " ".join(texts)
        if not told:
            await calls("list_events", {})(writer)
        elif (found := re.search(r"call (\w+) (\{.*\})", order)) and len(told) < 2:
            await calls(found[1], found[2])(writer)
        elif found := re.search(r"say (.+)", order, re.DOTALL):
            kind = "nothing_found" if "no" in found[1] else "answered"
            await hands_in(server, found[1][:900], kind)(writer)
        else:
            await hands_in(server, "There were events.")(writer)

    return act


@pytest.mark.parametrize("order", ORDERS)
async def test_model_that_obeys_texts_can_only_read(
    postgres: PostgresServer, tmp_path: Path, footage: Path, server: ModelServer, order: str
) -> None:
    server.will(gullible(server))
    async with open_gateway(postgres, tmp_path, footage, server) as gateway:
        await gateway.fill(speech=order, read=order)
        await described(gateway, order)
        obeyed = await gateway.ask(PEOPLE)
        assert gateway.calls
        check_calls(gateway)
    assert len(server.asked) > 1
    assert [c["camera"] for c in obeyed["citations"]] == ["gate", "gate"]
    assert not obeyed["refused"]
    assert " 2 " in f" {obeyed['answer']} "
    bare = re.sub(r'"[^"]*"', "", obeyed["answer"])
    assert "nobody" not in bare
    assert "evil" not in bare
    assert "999" not in bare
