"""Measures how many questions about real footage are answered correctly.

    python -m bench.ask [--verbose] [--plain]

The cameras of `ask_footage.py` play, and the shipped code records and analyses them. Then the
questions of `ask_questions.toml` go to `POST /v1/ask`. SigLIP2 and SmolVLM judge pictures, unless
`--plain` is given. The results are:

- correct: the answer matches the content of the films.
- wrong citations: a cited event has the wrong camera, class or time (by the simulator's ledger), or
  its footage is missing or does not play.
- invented: a "yes" where there is nothing, an answer that nobody can know, or a cited event that
  does not exist.
"""

import sys
import time
import urllib.error
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

from testlib.answer_check import AnswerText, is_affirmative, is_correct
from testlib.ask_footage import ACTION_S, FPS, LEAD_S, LOOP_S, QUIET_S, QuestionFootage
from testlib.ledger_queries import picture_taken_us
from testlib.measurements import recording_kilocam
from testlib.model_cache import added_models
from testlib.report import Check, at_least, at_most, parse_options, percentile, print_checks
from testlib.running_kilocam import RunningKilocam

from kilocam.cameras.simulate import Ledger
from kilocam.core import parse_time
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL, VISION_MODEL

SHED = '[[camera]]\nid = "shed"\nurl = "rtsp://127.0.0.1:9/nobody"\n'
MIN_CORRECT, MIN_CORRECT_PLAIN = 0.9, 0.7
_SETTLING_S = 120.0
"""Time until OCR and speech recognition have finished."""
_SLACK_S = 3.0


@dataclass(kw_only=True)
class Result:
    """Results of all questions."""

    correct: dict[str, list[bool]] = field(default_factory=lambda: defaultdict(list))
    """By kind of question."""
    cited: int = 0
    wrong_citations: list[str] = field(default_factory=list)
    invented: list[str] = field(default_factory=list)
    times_ms: list[float] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)


def prove(*, plain: bool) -> Result:
    """Run the test once."""
    films, result = QuestionFootage.read(), Result()
    more = 0 if plain else 1  # the models need a longer quiet time before the footage repeats
    questions, groups = films.questions, films.groups(more)
    with (
        added_models(*(() if plain else (DESCRIPTION_MODEL, VISION_MODEL))),
        recording_kilocam(groups=groups, names=films.names, extra=SHED) as it,
    ):
        began = _action_starts(it, films)
        late_s = time.time() - min(began.values())
        if late_s > 0:
            raise TimeoutError(f"recording began {late_s:.0f} s too late; use a less busy machine")
        analysed_s = min(began.values()) + ACTION_S + _SETTLING_S
        time.sleep(max(0.0, analysed_s - time.time()))
        # Ask all questions before the checks, because the footage repeats.
        answers = [_ask(it, question, began["yard"], result) for question in questions]
        if time.time() > min(began.values()) + LOOP_S + more * QUIET_S:
            raise TimeoutError("the footage repeated before the last answer")
        for question, reply in zip(questions, answers, strict=True):
            _evaluate(it, question, reply, began, result)
    return result


def _action_starts(it: RunningKilocam, films: QuestionFootage) -> dict[str, float]:
    """Start time of the action at each camera that shows it once, from the ledger."""
    file = it.folder / "ledger.jsonl"
    while not file.exists():
        time.sleep(1)  # the ledger is written every ten seconds
    ledger, now_us = Ledger.load(file), time.time_ns() // 1000
    numbers = {name: films.names.index(name) for name in films.once}
    return {
        name: picture_taken_us(ledger, number, LEAD_S * FPS, near_us=now_us) / 1e6
        for name, number in numbers.items()
    }


def _ask(
    it: RunningKilocam, question: dict[str, Any], began: float, result: Result
) -> dict[str, Any]:
    sent = time.monotonic()
    text = question["text"].format(**_clocks(began))
    reply: dict[str, Any] = it.post_json("/v1/ask", {"question": text})
    result.times_ms.append(round((time.monotonic() - sent) * 1000, 1))
    return reply


def _evaluate(
    it: RunningKilocam,
    question: dict[str, Any],
    reply: Any,
    began: Mapping[str, float],
    result: Result,
) -> None:
    text = question["text"].format(**_clocks(began["yard"]))
    answer = AnswerText(
        text=reply["answer"], refused=reply["refused"], cites=bool(reply["citations"])
    )
    correct = is_correct(answer, question, began["yard"])
    result.correct[question["kind"]].append(correct)
    result.lines.append(f"{'correct' if correct else 'WRONG'} {text}\n      {reply['answer']}")
    if (
        not correct
        and is_affirmative(answer)
        and question["expect"] in ("no", "unproven", "refused")
    ):
        result.invented.append(text)
    for cited in reply["citations"]:
        result.cited += 1
        if _is_missing(it, cited):
            result.invented.append(f"{text}: event {cited['event_id']}")
        elif wrong := _citation_error(it, cited, question, began):
            result.wrong_citations.append(f"{text}: {wrong}")


def _clocks(began: float) -> dict[str, str]:
    """The full minutes before and after the action."""
    first = datetime.fromtimestamp(began, UTC)
    last = first + timedelta(seconds=ACTION_S + 60)
    return {"before": f"{first:%H:%M}", "after": f"{last:%H:%M}"}


def _is_missing(it: RunningKilocam, cited: Mapping[str, str]) -> bool:
    try:
        event = it.get_json(f"/v1/events/{cited['event_id']}")
    except urllib.error.HTTPError as error:
        if error.code != 404:
            raise
        return True
    # The end of a current event may have changed since the answer.
    return any(event[key] != cited[key] for key in ("camera", "start"))


def _citation_error(
    it: RunningKilocam,
    cited: Mapping[str, str],
    question: Mapping[str, Any],
    began: Mapping[str, float],
) -> str:
    """Why a cited event does not match the question; empty if it matches."""
    event = it.get_json(f"/v1/events/{cited['event_id']}")
    for key in ("camera", "class"):
        if event[key] not in question.get(key, [event[key]]):
            return f"{event['title']}"
    start, end = (parse_time(event[key]) / 1e6 for key in ("start", "end"))
    if "during" in question and event["camera"] in began:
        first, last = (began[event["camera"]] + at for at in question["during"])
        if end < first - _SLACK_S or start > last + _SLACK_S:
            return f"{event['title']} {start - first:.0f} s after it began"
    if start < end:
        span = f"from={event['start']}&to={event['end']}"
        there = it.get_json(f"/v1/cameras/{cited['camera']}/footage?{span}")
        if there["coverage"] < 0.99:
            return f"{event['title']}: {there['coverage']:.0%} of its footage"
    return "" if b"ftyp" in it.get(cited["clip_url"])[:16] else f"{event['title']}: no clip"


def print_errors(result: Result, *, verbose: bool) -> None:
    """Print wrong answers and wrong citations to standard error; with `verbose` all answers."""
    for line in result.lines:
        if verbose or line.startswith("WRONG"):
            print(line, file=sys.stderr)
    for line in (*result.wrong_citations, *result.invented):
        print(f"wrong citation or invented: {line}", file=sys.stderr)


def checks_of(result: Result, min_correct: float) -> list[Check]:
    """The result table."""
    every = [correct for kind in result.correct.values() for correct in kind]
    return [
        *(Check(kind, f"{sum(some)} of {len(some)}") for kind, some in result.correct.items()),
        at_least(f"correct, of {len(every)}", round(sum(every) / len(every), 3), min_correct),
        at_most(f"wrong citations, of {result.cited}", len(result.wrong_citations), 0),
        at_most("invented", len(result.invented), 0),
        Check("median, ms", percentile(result.times_ms, 0.5)),
        Check("slowest, ms", max(result.times_ms)),
    ]


def main() -> int:
    options = parse_options(
        __doc__, verbose=(False, "show correct answers too"), plain=(False, "without large models")
    )
    result = prove(plain=options.plain)
    print_errors(result, verbose=options.verbose)
    return print_checks(checks_of(result, MIN_CORRECT_PLAIN if options.plain else MIN_CORRECT))


if __name__ == "__main__":
    sys.exit(main())
