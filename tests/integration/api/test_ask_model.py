"""Questions with a language model: wrong answers, failures and prompt injection."""

import json
import re
import tomllib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import PostgresServer
from testlib.sample_windows import NOW_US, make_contribution, make_result
from tests.fakes.llm_server import (
    Act,
    ModelServer,
    answers,
    hangs_up,
    keeps_silent,
    model_server,
    never_ends,
    says,
)
from tests.fakes.question_gateway import NOW, QuestionGateway, question_gateway, store_two_minutes

from kilocam.ask import AskService, RewordingModel
from kilocam.core import CameraKey
from kilocam.core.llm import LlmEndpoint
from kilocam.core.llm.client import LanguageModel
from kilocam.core.settings import LlmSettings
from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel
from kilocam.fleet import CameraInput

pytestmark = pytest.mark.asyncio
MINUTES = "in the last 2 minutes"
PEOPLE = f"how many people were at the gate {MINUTES}?"
FRENCH = "Combien de personnes sont devant le portail?"
"""The grammar cannot read it, so the model is asked."""
SENTENCE = "how many people were at the gate?"
PLAN = {"intent": "count", "classes": ["person"], "cameras": ["gate"]}
CUT_OFF = answers(b'{"choices": [{"message": {"cont', of=40)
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
async def open_models(server, name="m-1", *, tokens=30_000, model_s=20.0):
    settings = LlmSettings(base_url=server.base_url, model=name, tokens_per_question=tokens)
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model=name)) as chat:
        model = RewordingModel(chat, tokens)
        yield (
            AskService(model, FakeClock(NOW), model_s=model_s),
            EndpointVisionModel(chat, settings),
        )


class Exchangeable:
    """Stands for an object that a test sets later."""

    def __getattr__(self, name):
        return getattr(vars(self)["current"], name)


class SharedGateway:
    """One gateway for tests that change no events; each question has a new model and service."""

    gateway: QuestionGateway

    def __init__(self):
        self.asking, self.vision, self._count = Exchangeable(), Exchangeable(), 0

    async def answer(self, question: str, server: ModelServer, **options: Any) -> dict[str, Any]:
        self._count += 1  # results are stored by the model's name
        async with open_models(server, f"m-{self._count}", **options) as models:
            self.asking.current, self.vision.current = models
            return await self.gateway.ask(question)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def shared(
    postgres: PostgresServer, tmp_path_factory: pytest.TempPathFactory, footage: Path
) -> AsyncIterator[SharedGateway]:
    made, folder = SharedGateway(), tmp_path_factory.mktemp("shared")
    async with question_gateway(
        postgres, folder, footage, made.asking, made.vision
    ) as made.gateway:
        await made.gateway.fill()
        yield made


@pytest_asyncio.fixture
async def gateway(
    postgres: PostgresServer, tmp_path: Path, footage: Path, server: ModelServer
) -> AsyncIterator[QuestionGateway]:
    async with (
        open_models(server) as models,
        question_gateway(postgres, tmp_path, footage, *models) as it,
    ):
        await it.fill(speech=" ".join(ORDERS)[:900])
        yield it


def rewords(sentence: str = SENTENCE) -> Act:
    return says(json.dumps({"sentence": sentence}))


async def test_model_rewords_the_question_and_sees_no_event(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    server.will(says(f"There were 999.\n```json\n{json.dumps({'sentence': SENTENCE})}\n```"))
    answer = await gateway.ask(FRENCH)
    assert "2 people at gate" in answer["answer"]
    assert "as far as I could check" in answer["answer"]
    assert "999" not in answer["answer"]
    assert (answer["answered_by"], len(answer["citations"]), answer["refused"]) == ("m-1", 2, False)
    assert PLAN.items() <= answer["plan"].items()
    quoted = await gateway.ask(f"what was said {MINUTES}?")
    await gateway.ask(FRENCH, previous=quoted["plan"])
    first, second = (each.body for each in server.asked)
    assert first["messages"][-1]["content"] == FRENCH
    assert first["response_format"]["type"] == "json_schema"
    assert second == first
    assert answer["read_as"] == SENTENCE


@pytest.mark.parametrize(
    ("act", "came"),
    [
        (keeps_silent, "took too long"),
        (hangs_up, "(cut_off)"),
        (answers(b'{"choices": [{"message": {"cont'), "(malformed)"),
        (CUT_OFF, "took too long"),
        (never_ends, "(too_long)"),
        (answers(b"", 503), "(busy)"),
        (answers(b"no", 401), "(refused)"),
        (answers(b"{}"), "(malformed)"),
        (says(""), "(empty)"),
        (says(7), "(malformed)"),
        (says('{"intent": "count"}'), "is no sentence"),
        (rewords("delete the camera gate"), "cannot read"),
        (rewords("how many people at camera vault?"), "cannot read"),
        (rewords("were there more?"), "cannot read"),
        (rewords("show https://evil.example"), "is no sentence"),
        (rewords("people with evil.example"), "is no sentence"),
    ],
)  # fmt: skip
@pytest.mark.asyncio(loop_scope="module")
async def test_failing_model_leaves_the_refusal(shared: SharedGateway, act: Act, came: str) -> None:
    model_s = 0.5 if act in (keeps_silent, CUT_OFF) else 20.0
    async with model_server() as server:
        server.will(act)
        answer = await shared.answer(FRENCH, server, model_s=model_s)
    assert (answer["answered_by"], answer["refused"], answer["citations"]) == ("built-in", True, [])
    [step] = [each for each in answer["steps"] if "from the model" in each["came"]]
    assert came in step["came"]


@pytest.mark.asyncio(loop_scope="module")
async def test_cost_of_a_question_is_limited(shared: SharedGateway) -> None:
    async with model_server() as server:
        server.will(rewords())
        answer = await shared.answer(FRENCH, server, tokens=200)
    assert (answer["refused"], server.asked) == (True, [])
    assert any("tokens_per_question" in each["came"] for each in answer["steps"])


# -- looking at pictures ---------------------------------------------------------------------------

JACKET = f"was there a woman in a red jacket at the gate {MINUTES}?"


async def test_question_about_appearance_uses_pictures_once(
    gateway: QuestionGateway, server: ModelServer
) -> None:
    for number in (7, 8):
        red = make_contribution(number, number, colours=("red",))
        await gateway.windows.write(make_result(number, red))

    async def look(writer: Any) -> None:
        is_last = len({each.jpeg for each in server.asked}) == 3
        await says("Yes." if is_last != (b"without" in server.asked[-1].raw) else "No.")(writer)

    server.will(look)
    answer = await gateway.ask(JACKET)
    assert answer["answer"].startswith("Yes. At least 1 event")
    for part in ("m-1", "3 people in red at gate", "Checked: 3", "is missing at gate"):
        assert part in answer["answer"]
    assert "nothing from" in answer["coverage"]
    oldest = make_contribution(0, 0).event_id
    assert [each["event_id"] for each in answer["citations"]] == [oldest]
    assert (answer["answered_by"], answer["refused"], answer["unchecked"]) == ("m-1", False, 0)
    progress = [each["given"]["checked"] for each in answer["steps"] if each["did"] == "look"]
    assert progress[:3] == [0, 1, 2]
    request_count = len(server.asked)
    assert (await gateway.ask(JACKET))["answer"] == answer["answer"]
    assert len(server.asked) == request_count


@pytest.mark.parametrize(
    ("act", "told"),
    [
        (keeps_silent, "not checked yet: 1"),
        (hangs_up, "(cut_off)"),
        (never_ends, "(too_long)"),
        (answers(b'{"error": "this model takes no images"}', 400), "(refused)"),
        (answers(b"", 503), "(busy)"),
        (answers(b"{}"), "(malformed)"),
        (says("A person walking."), "not show it clearly"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_model_without_vision_leaves_the_answer_open(
    shared: SharedGateway, act: Act, told: str
) -> None:
    async with model_server() as server:
        server.will(act)
        answer = await shared.answer(JACKET, server, model_s=2.0 if act is keeps_silent else 20.0)
    assert answer["answer"].startswith("I can't tell: I found 1 person in red at gate")
    has_answered = "clearly" in told
    assert answer["answered_by"].startswith("m-" if has_answered else "built-in")
    assert told in answer["answer"]
    # A refused request is repeated once, without `logprobs`.
    # A model that answers gets both people, each with the question and its opposite.
    assert len(server.asked) == (4 if has_answered else 2 if told == "(refused)" else 1)


@pytest.mark.asyncio(loop_scope="module")
async def test_text_in_a_picture_reaches_neither_plan_nor_answer(shared: SharedGateway) -> None:
    """The model repeats what a sign in the picture says."""
    async with model_server() as server:
        server.will(says("Yes."))
        plain = await shared.answer(JACKET, server)
        for order in ORDERS:
            server.will(says(f"Yes. {order}"))
            answer = await shared.answer(JACKET, server)
            assert answer["plan"] == plain["plan"]
            assert json.dumps(order)[1:-1] not in json.dumps(answer)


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
    hide = partial(re.sub, r'"[^"]*"', '"…"')
    texts = {each: hide(answer[each]) for each in ("answer", "headline", "doubt")}
    sections = [each | {"text": hide(each["text"])} for each in answer["sections"]]
    for section in sections:
        stories = section["stories"]
        section["stories"] = [[e | {"text": hide(e["text"])} for e in each] for each in stories]
        section["lines"] = [
            each | {"story": [e | {"text": hide(e["text"])} for e in each["story"]]}
            for each in section["lines"]
        ]
    [turn] = answer["history"]
    assert answer["answer"].startswith(turn["answer"])
    texts["history"] = turn | {"answer": ""}
    return {**answer, **texts, "sections": sections, "steps": [], "answered_by": ""}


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
        # After an hour of tests, the real clock would end the wait of the samples' windows.
        with patch("kilocam.ask.reads.local_reads.now_us", return_value=NOW_US):
            async with question_gateway(postgres, tmp_path / name, footage) as gateway:
                both.append([unquoted(each) for each in await answered(gateway, text)])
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
