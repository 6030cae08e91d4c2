"""Questions over HTTP: citations, coverage, refusals and streamed steps."""

import asyncio
import json
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import pytest_asyncio
from click.testing import CliRunner
from testlib.clock import FakeClock
from testlib.postgres import PostgresServer
from testlib.sample_windows import T0, S, make_result, make_skipped_window
from tests.fakes.chart_days import store_crowd, store_walks
from tests.fakes.question_gateway import (
    NOW,
    YARD,
    QuestionGateway,
    question_gateway,
    store_two_minutes,
    text_event,
)
from tests.integration.api.test_events import served
from tests.integration.events.rules.test_hits import LINE

from kilocam.analysis import SkipReason
from kilocam.api.endpoints.ask.ask import MAX_QUESTIONS_PER_CALLER
from kilocam.ask import AskService, OpenData, Question, Reply, ReportStep
from kilocam.ask.text_format import format_clock
from kilocam.cli.commands.ask import ask
from kilocam.core import format_time, parse_time
from kilocam.fleet import Role

pytestmark = pytest.mark.asyncio
MINUTES = "in the last 2 minutes"
DARK = f"{format_clock(T0 + 40 * S)[11:]} to "


@pytest.fixture(scope="module")
def footage(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return store_two_minutes(tmp_path_factory.mktemp("log"))


@pytest_asyncio.fixture
async def gateway(
    postgres: PostgresServer, tmp_path: Path, footage: Path
) -> AsyncIterator[QuestionGateway]:
    async with question_gateway(postgres, tmp_path, footage) as made:
        await made.fill()
        yield made


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def shared(
    postgres: PostgresServer, tmp_path_factory: pytest.TempPathFactory, footage: Path
) -> AsyncIterator[QuestionGateway]:
    """One gateway for the tests that change nothing."""
    async with question_gateway(postgres, tmp_path_factory.mktemp("shared"), footage) as made:
        await made.fill()
        yield made


def cited(answer: dict[str, Any]) -> list[tuple[str, int]]:
    """Camera and second of each citation."""
    return [(c["camera"], (parse_time(c["start"]) - T0) // S) for c in answer["citations"]]


@pytest.mark.asyncio(loop_scope="module")
async def test_answer_has_the_documented_shape(shared: QuestionGateway) -> None:
    answer = await shared.ask(f"how many people were at the gate {MINUTES}?")
    async with shared.client() as client:
        [_, blue] = answer["citations"]
        event = (await client.get(f"/v1/events/{blue['event_id']}")).json()
    assert {key: event[key] for key in ("camera", "start", "end", "clip_url")} == {
        key: blue[key] for key in ("camera", "start", "end", "clip_url")
    }
    assert set(answer) == {
        "silent_regions",
        "statements",
        "results",
        "history",
        "answer",
        "citations",
        "coverage",
        "steps",
        "cameras",
        "refused",
        "answered_by",
        "timezone",
        "plan",
        "plan_words",
        "language",
        "unchecked",
        "missing_model",
        "sections",
        "pictures",
        "unknown_things",
        "condition",
        "headline",
        "doubt",
        "verdict",
        "read_as",
        "suggestions",
    }
    assert (answer["refused"], answer["answered_by"]) == (False, "built-in")
    assert {step["did"] for step in answer["steps"]} == {
        "read",
        "list_cameras",
        "show_analysis",
        "list_events",
        "get_footage",
    }


@pytest.mark.parametrize(
    ("question", "said", "cites"),
    [
        ("how many people were at the gate {m}?", "2 people at gate",
         [("gate", 0), ("gate", 20)]),
        ("how many people were in the yard {m}?", "1 person at yard", [("yard", 10)]),
        ("how many red cars {m}", "At least 1 red car", [("gate", 30)]),
        ("how many vehicles {m}", "2 vehicles", [("gate", 30), ("gate", 70)]),
        ("how many blue or red people {m}", "2 people in blue or red",
         [("gate", 0), ("gate", 20)]),
        ("find dogs {m}", "1 dog", [("yard", 80)]),
        ("was there a dog in the yard {m}?", "Yes. A dog was at yard", [("yard", 80)]),
        ("was there a dog at the gate {m}?", "is missing at gate", []),
        ("was there a bus in the yard {m}?", "No bus was seen at yard", []),
        ("did anyone say fire {m}?", "Yes. A spoken sentence with", [("yard", 16)]),
        ("what was said {m}?", '"there is a fire"', [("yard", 16)]),
        ("what does the sign say {m}?", '"ABC 123"', [("yard", 24)]),
        ('was "ABC 123" seen {m}?', 'Yes. An event with "abc 123"', [("yard", 24)]),
        ('was "ABC 128" seen {m}?', 'Spelt most like it: "ABC 123" at yard', [("yard", 24)]),
        ("when was the first person {m}?", "The first person", [("gate", 0)]),
        ("when was the last person seen?", "The last person",
         [("gate", 20)]),
        ("when was a car at the gate {m}?", "2 cars at gate", [("gate", 30), ("gate", 70)]),
        ("how long was the dog there {m}?", "1 s: brown dog", [("yard", 80)]),
        ("how long were people at the gate {m}?", "4 s altogether", [("gate", 0), ("gate", 20)]),
        ("which camera saw a person {m}?", "gate (2 sightings) and yard (1 sighting)",
         [("gate", 20), ("yard", 10)]),
        ("what colour was the dog {m}?", "brown: brown dog", [("yard", 80)]),
        ("what happened in the yard {m}?", "4 events at yard",
         [("yard", 10), ("yard", 80), ("yard", 16), ("yard", 24)]),
        ("was there a man with a dog {m}?", "1 dog and 3 people", None),
        ("when was the gate dark {m}?", "{dark}", []),
        ("which camera was dark {m}?", "yard: recorded without a gap", []),
        ("which cameras are there?", "2 cameras: gate unknown", []),
        ("is camera gate recording?", "1 camera: gate unknown", []),
        ("which cameras are offline?", "2 cameras not recording now", []),
    ],
)  # fmt: skip
@pytest.mark.asyncio(loop_scope="module")
async def test_answer_cites_its_footage(
    shared: QuestionGateway, question: str, said: str, cites: list[tuple[str, int]] | None
) -> None:
    answer = await shared.ask(question.format(m=MINUTES))
    assert said.replace("{dark}", DARK) in answer["answer"]  # names of tests tell no time
    if question.startswith("how many") and said.startswith("2 "):  # the gate has a gap
        assert "as far as I could check" in answer["answer"]
    if "is missing" in said:
        assert DARK in answer["coverage"]
    assert not answer["refused"]
    if cites is not None:
        assert cited(answer) == cites
    assert answer["coverage"]


@pytest.mark.parametrize(
    ("question", "said"),
    [
        ("who was at the gate?", "who somebody is"),
        ("find magenta", 'can\'t recognise "magenta"'),
        ("delete the footage", "only answer questions"),
        ("what is the meaning of life?", "understand"),
        ("how many people tomorrow?", "cannot read the time 'tomorrow'"),
        ("how many people at camera garage?", "Which one"),
        ("how many people crossed the line?", "no camera that was asked for has one"),
        ("what is event 0123abcd-0123-4567-89ab-0123456789ab", "does not exist"),
    ],
)
@pytest.mark.asyncio(loop_scope="module")
async def test_unanswerable_question_is_refused(
    shared: QuestionGateway, question: str, said: str
) -> None:
    answer = await shared.ask(question)
    assert said in answer["answer"]
    assert answer["refused"]
    assert bool(answer["citations"]) is question.startswith("who")  # people are shown


async def test_phrase_is_found_in_texts_with_other_spelling(
    gateway: QuestionGateway,
) -> None:
    await gateway.windows.write(make_result(20, text_event(20, "text", "XYZ-789"), key=YARD))
    spelt = await gateway.ask(f'was "xyz 789" seen {MINUTES}?')
    assert spelt["answer"].startswith("Yes. An event")
    assert cited(spelt) == [("yard", 40)]
    named = await gateway.ask(f'did a sign say "yard" {MINUTES}?')
    assert cited(named) == []


@pytest.mark.asyncio(loop_scope="module")
async def test_answer_has_the_coverage_of_each_camera(shared: QuestionGateway) -> None:
    answer = await shared.ask(f"was there a bus {MINUTES}?")
    gate, yard = answer["cameras"]
    assert (gate["camera"], yard["camera"]) == ("gate", "yard")
    assert gate["gaps"] == [
        {"start": format_time(T0 + 40 * S), "end": format_time(T0 + 60 * S), "cause": "timed_out"}
    ]
    assert yard["gaps"] == []
    assert gate["skipped"] == {"quiet": 1, "overload": 1}
    assert gate["looked"] == 6
    assert DARK in answer["coverage"]
    assert "not analysed: overload 1" in answer["coverage"]
    assert "yard: 100.0 % recorded" in answer["coverage"]
    assert "last minutes" in answer["coverage"]


@pytest.mark.asyncio(loop_scope="module")
async def test_no_is_definite_with_full_coverage(
    shared: QuestionGateway,
) -> None:
    answer = await shared.ask(f"was there a bus in the yard {MINUTES}?")
    assert "not proven" not in answer["answer"]
    counted = await shared.ask(f"how many dogs were in the yard {MINUTES}?")
    assert counted["answer"].startswith("1 dog at yard")


async def test_no_is_qualified_if_a_window_was_not_analysed(
    gateway: QuestionGateway,
) -> None:
    await gateway.windows.skip([make_skipped_window(3, SkipReason.OVERLOAD, key=YARD)])
    answer = await gateway.ask(f"was there a bus in the yard {MINUTES}?")
    assert "1 short piece of footage of yard not analysed" in answer["answer"]


async def test_no_is_qualified_if_newer_footage_is_not_analysed(gateway: QuestionGateway) -> None:
    async with gateway.database.for_tenant("default") as transaction:
        await transaction.execute("update window_count set last = $1 where camera = 'yard'", T0)
    answer = await gateway.ask(f"was there a bus in the yard {MINUTES}?")
    assert re.search("Yard: footage from .* is not analysed yet", answer["answer"])


async def test_last_speech_is_answered_after_all_audio_is_analysed(
    postgres: PostgresServer, tmp_path: Path, footage: Path
) -> None:
    asking = AskService(clock=FakeClock(NOW), hearing_s=0.001)
    async with question_gateway(postgres, tmp_path, footage, asking) as gateway:
        await gateway.fill()
        await gateway.enrichments.start_live_audio(YARD, T0 + 20 * S)
        early = await gateway.ask("what was the last thing said in the yard?")
        said = await gateway.ask(f"what was said {MINUTES}?")
        shouted = await gateway.ask(f"did anyone shout for help in the yard {MINUTES}?")
        await gateway.enrichments.save_silence([(YARD, T0 + 20 * S, NOW - 40 * S)])
        known = await gateway.ask("what was the last thing said in the yard?")
        await gateway.enrichments.end_live_audio([(YARD, T0 + 20 * S)])
        silent = await gateway.ask("what was the last thing said in the yard?")
    unheard = "Yard: the sound from .* is not analysed yet"
    assert re.search(f"is not known yet. {unheard}. Ask again", early["answer"])
    assert early["refused"]
    assert cited(early) == []
    assert cited(said) == [("yard", 16)]
    assert re.search(unheard, shouted["answer"])
    assert cited(known) == cited(silent) == [("yard", 16)]
    assert re.search(unheard, known["answer"])
    assert "not analysed" not in silent["answer"]


async def test_answer_counts_line_crossings(gateway: QuestionGateway) -> None:
    async with gateway.client(role=Role.OPERATOR) as client:
        put = await client.put("/v1/cameras/gate/rules/door", json=LINE)
    assert put.status_code == 200
    answer = await gateway.ask(f"how many people crossed the door line at the gate {MINUTES}?")
    assert 'person (found by the rule "door")' in answer["answer"]
    assert [s["did"] for s in answer["steps"] if s["did"] == "count_hits"] == ["count_hits"]
    assert "larger detector" not in answer["answer"]
    gate = YARD._replace(camera="gate")
    await store_crowd(gateway.database, gate, T0 + 81 * S, 8)
    await store_walks(gateway.database, gate, T0 + 101 * S, [[(0.1, 0.5), (0.9, 0.5)]])
    answer = await gateway.ask(f"how many people crossed the door line at the gate {MINUTES}?")
    assert re.search('^At least 1 person .* across "door" .* larger detector', answer["answer"])
    assert "larger detector" in answer["doubt"]


@pytest.mark.asyncio(loop_scope="module")
async def test_answer_has_events_of_the_tenant_only(shared: QuestionGateway) -> None:
    theirs = await shared.ask(f"how many people {MINUTES}?", tenant="other")
    assert cited(theirs) == [("vault", 8)]
    ours = await shared.ask(f"how many people {MINUTES}?")
    assert {camera for camera, _ in cited(ours)} == {"gate", "yard"}
    named = await shared.ask("when was camera vault dark?")
    assert "Which one: gate or yard?" in named["answer"]


async def test_answer_hides_text_behind_masks_from_viewers(gateway: QuestionGateway) -> None:
    everything = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    questions = [
        f"what does the sign say {MINUTES}?",
        f'was "ABC 123" seen {MINUTES}?',
        f'was "ABC 128" seen {MINUTES}?',
        f"what happened in the yard {MINUTES}?",
    ]
    async with gateway.client(role=Role.OPERATOR) as client:
        put = await client.put("/v1/cameras/yard/rules/sign", json=everything)
        [sign] = (await client.get("/v1/events?class=text")).json()["items"]
        seen = [
            (await client.post("/v1/ask", json={"question": each})).json() for each in questions
        ]
    assert put.status_code == 200
    assert all(("yard", 24) in cited(each) for each in seen)
    for question in (*questions, f"what is event {sign['id']}"):
        answer = await gateway.ask(question)
        assert ("yard", 24) not in cited(answer)
        assert '"ABC 123"' not in answer["answer"]


@pytest.mark.asyncio(loop_scope="module")
async def test_steps_are_streamed_before_the_answer(shared: QuestionGateway) -> None:
    body = {"question": f"how many dogs {MINUTES}?"}
    async with shared.client() as client:
        answer = await client.post("/v1/ask", json=body, headers={"Accept": "text/event-stream"})
        plain = (await client.post("/v1/ask", json=body)).json()
    assert answer.headers["content-type"].startswith("text/event-stream")
    events = [_event(block) for block in answer.text.strip().split("\n\n")]
    assert [name for name, _ in events] == ["step"] * (len(events) - 1) + ["answer"]
    assert [data for name, data in events if name == "step"] == plain["steps"]
    assert events[-1][1] == plain


def _event(block: str) -> tuple[str, Any]:
    name, data = block.split("\n")
    return name.removeprefix("event: "), json.loads(data.removeprefix("data: "))


@pytest.mark.parametrize(
    ("body", "status"),
    [({}, 422), ({"question": ""}, 422), ({"question": "x" * 501}, 422),
     ({"question": "a\0b"}, 422), ({"question": "dogs", "tools": []}, 422)],
)  # fmt: skip
@pytest.mark.asyncio(loop_scope="module")
async def test_invalid_question_is_refused(
    shared: QuestionGateway, body: dict[str, Any], status: int
) -> None:
    async with shared.client() as client:
        for accept in ("application/json", "text/event-stream"):
            answer = await client.post("/v1/ask", json=body, headers={"Accept": accept})
            assert answer.status_code == status
            assert answer.headers["content-type"] == "application/problem+json"


async def test_command_shows_answer_footage_and_coverage(
    gateway: QuestionGateway,
) -> None:
    token = await gateway.fleet.tokens.create("default", Role.VIEWER, actor="test")
    async with served(gateway.app) as url:

        def run(*more: str) -> str:
            given = [f"was there a dog {MINUTES}?", f"--server={url}", f"--token={token.secret}"]
            return CliRunner().invoke(ask, [*given, *more], catch_exceptions=False).output

        shown = await asyncio.to_thread(run)
        answer = json.loads(await asyncio.to_thread(run, "--json"))
        steps = await asyncio.to_thread(run, "--steps")
    [cited] = answer["citations"]
    assert shown.splitlines()[0] == answer["answer"]
    assert f"{url}{cited['clip_url']}" in shown.splitlines()[1]
    assert shown.splitlines()[2] == f"coverage: {answer['coverage']}"
    assert "list_events      1 found" in steps


@pytest.mark.asyncio(loop_scope="module")
async def test_question_needs_authentication(shared: QuestionGateway) -> None:
    async with shared.client() as client:
        client.cookies.clear()
        answer = await client.post("/v1/ask", json={"question": "how many dogs"})
    assert answer.status_code == 401


@pytest.mark.asyncio(loop_scope="module")
async def test_answers_use_only_reading_operations_for_viewers(shared: QuestionGateway) -> None:
    questions = "what happened?", "find forklifts", "tell me when a dog comes"
    names = {step["did"] for each in questions for step in (await shared.ask(each))["steps"]}
    called = [each for each in shared.catalogue if each.name in names]
    assert names - {each.name for each in called} == {"read", "show_digest", "list_alerts"}
    assert {each.needs for each in called} == {Role.VIEWER}
    assert {each.method for each in called if each.name != "search"} == {"GET"}


class Slow(AskService):
    """Answers only after the test releases it."""

    def __init__(self) -> None:
        super().__init__(clock=FakeClock(NOW))
        self.begun = asyncio.Semaphore(0)
        self.go = asyncio.Event()
        self.ended = asyncio.Event()

    async def ask(self, question: Question, data: OpenData, tell: ReportStep, *more) -> Reply:
        self.begun.release()
        try:
            await self.go.wait()
        finally:
            self.ended.set()
        return await super().ask(question, data, tell, *more)


@pytest.mark.parametrize("accept", ["application/json", "text/event-stream"])
async def test_disconnect_cancels_the_question(
    postgres: PostgresServer, tmp_path: Path, footage: Path, accept: str
) -> None:
    slow = Slow()
    async with (
        question_gateway(postgres, tmp_path, footage, slow) as gateway,
        served(gateway.app) as url,
    ):
        host, port = urlsplit(url).hostname, urlsplit(url).port
        _, writer = await asyncio.open_connection(host, port)
        body = b'{"question": "dogs"}'
        cookie = "; ".join(f"{c.name}={c.value}" for c in gateway.client().cookies.jar)
        head = (
            f"POST /v1/ask HTTP/1.1\r\nHost: {host}\r\nCookie: {cookie}\r\nAccept: {accept}\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        )
        writer.write(head.encode() + body)
        async with asyncio.timeout(20):
            await slow.begun.acquire()
            writer.close()
            await slow.ended.wait()


async def test_questions_at_once_are_limited(
    postgres: PostgresServer, tmp_path: Path, footage: Path
) -> None:
    slow, body = Slow(), {"question": "how many dogs"}
    async with (
        question_gateway(postgres, tmp_path, footage, slow) as gateway,
        gateway.client() as client,
    ):
        waiting = [
            asyncio.create_task(client.post("/v1/ask", json=body))
            for _ in range(MAX_QUESTIONS_PER_CALLER)
        ]
        async with asyncio.timeout(20):
            for _ in waiting:
                await slow.begun.acquire()
        refused = await client.post("/v1/ask", json=body)
        slow.go.set()
        answers = [await each for each in waiting]
        again = await client.post("/v1/ask", json=body)
    assert (refused.status_code, refused.headers["retry-after"]) == (429, "1")
    assert [each.status_code for each in answers] == [200] * MAX_QUESTIONS_PER_CALLER
    assert again.status_code == 200


async def test_slow_question_times_out(
    postgres: PostgresServer, tmp_path: Path, footage: Path
) -> None:
    asking = AskService(clock=FakeClock(NOW), limit_s=0)
    async with question_gateway(postgres, tmp_path, footage, asking) as gateway:
        answer = await gateway.ask("how many dogs")
    assert answer["refused"]
    assert "longer" in answer["answer"]


@pytest.mark.asyncio(loop_scope="module")
async def test_count_has_only_events_of_the_time(shared: QuestionGateway) -> None:
    answer = await shared.ask("how many people in the last 110 seconds?")
    assert cited(answer) == [("yard", 10), ("gate", 20)]
