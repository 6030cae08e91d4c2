"""Reads questions, asks them, and writes the answers down."""

import json
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
from bench.answers.relay import Json, Relay
from bench.answers.week import Server, Week

_MAX_REPEATS = 4
_MAX_CITATIONS = 12


@dataclass(frozen=True, slots=True, kw_only=True)
class Question:
    """A question, and what a right answer does."""

    id: str
    text: str
    after: str = ""
    """The question that is asked just before."""
    must: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """A question with the answers of `POST /v1/ask`."""

    question: Question
    earlier_reply: Json | None
    reply: Json
    seconds: float


def read_questions(file: Path, only: Sequence[str]) -> list[Question]:
    """The `questions` of a JSON file, or the lines of any other."""
    text = file.read_text()
    lines = ({"text": line} for line in text.splitlines() if line.strip())
    entries: Any = json.loads(text)["questions"] if file.suffix == ".json" else lines
    questions = [
        Question(
            id=each.get("id", str(number)),
            text=each["text"],
            after=each.get("after", ""),
            must=each.get("expected", each).get("must", ""),
        )
        for number, each in enumerate(entries, 1)
    ]
    if unknown := set(only) - {each.id for each in questions}:
        raise SystemExit(f"{file} has no question {min(unknown)}")
    return [each for each in questions if not only or each.id in only]


def ask_question(server: Server, relay: Relay | None, question: Question) -> Outcome:
    """Each question has its own token, because the limits of a caller would join them."""
    with server.connect() as http:
        created = http.post("/v1/tokens", json={"role": "admin", "name": question.id})
    with server.connect(created.raise_for_status().json()["token"]) as http:
        earlier, context = None, {}
        if question.after:
            earlier = _ask(http, relay, {"question": question.after})
            context = {"previous": earlier.get("plan"), "history": earlier.get("history", [])}
        begun_s = time.monotonic()
        reply = _ask(http, relay, {"question": question.text} | context)
    seconds = round(time.monotonic() - begun_s, 1)
    return Outcome(question=question, earlier_reply=earlier, reply=reply, seconds=seconds)


def _ask(http: httpx.Client, relay: Relay | None, body: Json) -> Json:
    """Ask again if pictures stayed unchecked because the relay was too slow."""
    for _ in range(1 + _MAX_REPEATS):
        late_count = len(relay.late) if relay else 0
        response = http.post("/v1/ask", json=body)
        if response.is_error:
            return {"answer": response.text, "answered_by": f"HTTP {response.status_code}"}
        reply: Json = response.json()
        if not (relay and reply["unchecked"] and relay.has_late_since(late_count)):
            break
        relay.wait_for_late_answers()
    return reply


def describe_outcome(week: Week, outcome: Outcome) -> str:
    """A paragraph of the sheet."""
    question, reply = outcome.question, outcome.reply
    lines = [f"## {question.id} {question.text}"]
    if outcome.earlier_reply:
        lines += [f"after: {question.after}", f"earlier answer: {outcome.earlier_reply['answer']}"]
    notes = [reply["answered_by"], f"{outcome.seconds:g} s"]
    notes += ["refused"] * reply.get("refused", False)
    notes += ["no statement"] * bool(reply.get("results") and not reply["statements"])
    notes += [
        f"{key}: {reply[key]}" for key in ("verdict", "read_as", "unchecked") if reply.get(key)
    ]
    lines += [f"must: {question.must}", f"by: {', '.join(notes)}", f"answer: {reply['answer']}"]
    return "\n".join([*lines, *_describe_evidence(week, reply), "", ""])


def _describe_evidence(week: Week, reply: Json) -> Iterator[str]:
    for result in reply.get("results", ()):
        chips = "".join(f"[{chip['text']}]" for chip in result["chips"])
        yield f"{result['handle']} {result['tool']} {chips}: {result['text']}"
        if counts := result["counts"]:
            yield "  counts: " + ", ".join(f"{row['label']} {row['count']}" for row in counts)
        if result["proposal"]:
            yield f"  proposal: {_show_set_fields(result['proposal'])}"
    for key in ("plan", "condition"):
        if reply.get(key):
            yield f"{key}: {_show_set_fields(reply[key])}"
    if cited := [f"{e['camera']} {week.show(e['start'])}" for e in reply.get("citations", ())]:
        yield f"cites {len(cited)}: {'; '.join(cited[:_MAX_CITATIONS])}"


def _show_set_fields(value: object) -> str:
    if isinstance(value, dict):
        fields = ((key, _show_set_fields(each)) for key, each in value.items() if each)
        return " ".join(f"{key}={text}" for key, text in fields if text)
    return ",".join(map(_show_set_fields, value)) if isinstance(value, list) else str(value)
