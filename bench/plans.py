"""Measures how many sentences get the right plan, without a language model.

    python -m bench.plans [FILE ...] [--verbose]

Without a file, those of `bench/labels/plans` are read; its README has the formats. A sentence is:

- right: intent, classes, cameras, time and words are the expected ones, or it is rightly refused.
- refused: it has a reading, but gets no plan. That includes languages that Kilocam lacks.
- wrong: it gets another plan.
"""

import argparse
import json
import re
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from bench.harness.report import Check, at_least, at_most, print_checks

from kilocam.ask.plan import QuestionPlan, UnsupportedQuestion
from kilocam.ask.public_plan import Plan, from_public, to_public
from kilocam.ask.question_language import translate_question
from kilocam.ask.question_parser import parse_question
from kilocam.core import format_time, parse_time
from kilocam.core.names import NamedCamera
from kilocam.core.units import HOUR_US
from kilocam.events.errors import InvalidEventRequest

FILES = sorted((Path(__file__).parent / "labels" / "plans").glob("*.txt"))
MIN_RIGHT = 0.83
_NOW_US = parse_time("2026-12-26T12:30:00Z")
_CITED = "0123abcd-0123-4567-89ab-0123456789ab"
_TIMES = {
    "today": "26..", "yesterday": "25..26", "night": "25T18..26T06", "morning": "26T06..26T12",
    "week": "21..", "now": "26T12:29:30..",
}  # fmt: skip
_ALWAYS_CHECKED = {"hours": "", "min_seconds": "0", "zones": ""}


@dataclass(frozen=True, slots=True, kw_only=True)
class LabelledSentence:
    """A sentence with its expected reading."""

    texts: Sequence[str]
    """Earlier sentences, and then this one."""
    intent: str
    classes: Sequence[str]
    cameras: Sequence[str]
    span: tuple[int, int] | None
    words: Sequence[str]
    """`*` allows any words, and `+` asks for at least one."""
    fields: Mapping[str, str] = field(default_factory=dict)
    slack_us: int = 0
    all_cameras: Sequence[str] = ("front-door", "driveway", "back-yard", "loading-dock")
    zone_names: Sequence[str] = ()
    now_us: int = _NOW_US
    zone: tzinfo = UTC


def read_file(path: Path) -> Iterator[LabelledSentence]:
    text = path.read_text("utf-8-sig")
    return _read_json(json.loads(text)) if path.suffix == ".json" else _read_lines(text)


def _read_lines(text: str) -> Iterator[LabelledSentence]:
    site: dict[str, Any] = {}
    for line in text.splitlines():
        if line.startswith("@"):
            cameras, _, zones = line[1:].partition("|")
            site = {"all_cameras": cameras.split(), "zone_names": zones.split()}
        elif line.strip() and not line.startswith("#"):
            columns = [each.strip() for each in f"{line}||||||".split("|")]
            texts, intent, classes, cameras, time, words, fields = columns[:7]
            named = dict(each.strip().split("=") for each in fields.split(";") if each)
            yield LabelledSentence(
                texts=texts.split(" >> "), intent=intent, classes=classes.split(),
                cameras=cameras.split(), span=_read_span(time), words=words.split(),
                fields=_ALWAYS_CHECKED | named, **site,
            )  # fmt: skip


def _read_span(text: str) -> tuple[int, int] | None:
    if not text:
        return None
    if text.endswith("h"):
        return _NOW_US - round(float(text[:-1]) * HOUR_US), _NOW_US
    start, end = (
        parse_time(f"2026-12-{each}{'00T00:00:00'[len(each) :]}Z") if each else _NOW_US
        for each in _TIMES.get(text, text).split("..")
    )
    return start, end


def _read_json(file: Mapping[str, Any]) -> Iterator[LabelledSentence]:
    for question in file["questions"]:
        expected, time = question["expected"], question["expected"]["time"]
        fields = {"min_seconds": str(expected.get("min_seconds", 0))}
        is_rough = time and re.search("morning|afternoon|evening|night", time["words"])
        yield LabelledSentence(
            texts=[each for each in (question.get("after"), question["text"]) if each],
            intent=expected["intent"], classes=expected["classes"], cameras=expected["cameras"],
            span=time and (parse_time(time["start"]), parse_time(time["end"])),
            words=["+"] if expected["free_text"] else [],
            fields=fields | ({"event": "cited"} if "of" in expected else {}),
            slack_us=2 * HOUR_US if is_rough else 0, all_cameras=file["cameras"],
            now_us=parse_time(file["now"]), zone=ZoneInfo(file["timezone"]),
        )  # fmt: skip


def make_plan(sentence: LabelledSentence) -> QuestionPlan:
    """Ask the sentences in turn; each plan goes to the client as JSON, and comes back."""
    cameras, now_us = [NamedCamera(id=each) for each in sentence.all_cameras], sentence.now_us
    previous, language = None, "en"
    for text in sentence.texts:
        translated = translate_question(text, cameras, language, sentence.zone_names)
        language = translated.language
        if translated.refusal or not language:
            raise UnsupportedQuestion(translated.refusal or "Kilocam lacks this language")
        plan = parse_question(
            translated.english, cameras=cameras, now_us=now_us, zone=sentence.zone,
            previous=previous, zone_names=sentence.zone_names,
        )  # fmt: skip
        sent = to_public(replace(plan, cited=_CITED)).model_dump_json(by_alias=True)
        previous = from_public(Plan.model_validate_json(sent), cameras=cameras, now_us=now_us)
    return plan


def judge(sentence: LabelledSentence) -> tuple[str, str]:
    """Return `right`, `refused` or `wrong`, and the details."""
    try:
        plan = make_plan(sentence)
    except InvalidEventRequest as error:
        return "right" if sentence.intent == "refused" else "refused", str(error)[:70]
    faults = "; ".join(_find_faults(sentence, plan))
    details = f"{faults} {list(plan.remainder)} {plan.description!r} {plan.unseen!r}"
    return "wrong" if faults else "right", details


def _find_faults(expected: LabelledSentence, plan: QuestionPlan) -> Iterator[str]:
    public = to_public(plan)
    if public.intent != expected.intent:
        yield f"intent {public.intent}"
    for name in ("classes", "cameras"):
        if set(getattr(public, name)) != set(getattr(expected, name)):
            yield f"{name} {getattr(public, name)}"
    if not _has_span(plan, expected.span, expected.slack_us):
        yield f"time {[format_time(each) for each in (plan.from_us, plan.to_us) if each]}"
    words = {*public.words, "*", *(["+"] if public.words or plan.unusual else [])}
    if not words.issuperset(expected.words) or (public.words and not expected.words):
        yield "words"
    for name, value in expected.fields.items():
        if name == "versus":
            if not _is_other_side(plan.versus, value):
                yield f"versus {public.versus}"
        elif _field_text(plan, name).lower() != value.lower():
            yield f"{name}={_field_text(plan, name)}"


def _has_span(plan: QuestionPlan, span: tuple[int, int] | None, slack_us: int = 0) -> bool:
    if span is None or plan.from_us is None or plan.to_us is None:
        return span is None and plan.from_us is None
    return max(abs(plan.from_us - span[0]), abs(plan.to_us - span[1])) <= slack_us


def _is_other_side(other: QuestionPlan | None, value: str) -> bool:
    if other and (value in _TIMES or value[0].isdigit()):
        return _has_span(other, _read_span(value))
    return other is not None and (value,) in (other.class_names, other.cameras)


def _field_text(plan: QuestionPlan, name: str) -> str:
    value = getattr(plan, name)
    if name == "hours":
        days = "".join(map(str, value.days)) if value and len(value.days) < 7 else ""
        return f"{value.start}-{value.end} {days}".strip() if value else ""
    return " ".join(value) if isinstance(value, tuple) else str(value).replace(_CITED, "cited")


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("files", nargs="*", type=Path, default=FILES)
    parser.add_argument("--verbose", action="store_true", help="show right plans too")
    options, checks = parser.parse_args(), []
    for path in options.files:
        counts = Counter[str]()
        for sentence in read_file(path):
            verdict, details = judge(sentence)
            counts[verdict] += 1
            if options.verbose or verdict != "right":
                print(f"{verdict}: {' >> '.join(sentence.texts)}: {details}", file=sys.stderr)
        total = counts.total()
        checks += [
            at_least(f"{path.name}: right, of {total}", counts["right"], round(MIN_RIGHT * total)),
            Check(f"{path.name}: refused", counts["refused"]),
            at_most(f"{path.name}: wrong", counts["wrong"], 0),
        ]
    return print_checks(checks)


if __name__ == "__main__":
    sys.exit(main())
