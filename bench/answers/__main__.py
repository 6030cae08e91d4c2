"""Asks the running product about a week of imported films, and keeps the answers for judging.

    python -m bench.answers QUESTIONS.json FILMS --keep FOLDER [--out FOLDER] [--only ID ...]

FILMS is the folder of `kilocam bench visits`. QUESTIONS.json has `now`, `timezone`, `footage` and
`questions`. Each entry of `footage` has `camera`, `film`, `take` and `start`: the film's empty part
and that take are imported.
A question has `id`, `text` and `expected.must`; a follow-up has `after`.

The questions name days, so Kilocam and its database run with a shifted wall clock, which starts at
the file's `now`. This needs gcc, and the models of `./test --all`, with SigLIP2, DETR and SmolVLM.

The import takes many minutes. `--keep` stores its result, with the labels and events of each clip
in `events.txt`. Later runs start from a copy, so several can share it.

`--out` gets `answers.json`, Kilocam's log, and `answers.txt`. Judge each answer by its `must`.

With `--relay FOLDER`, a model without an HTTP API answers through the command `FOLDER/inbox`.
If its picture checks come too late, the question is asked again, and gets them at once.
"""

import argparse
import json
import os
import signal
import sys
import tempfile
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path

from bench.answers.questions import (
    Outcome,
    Question,
    ask_question,
    describe_outcome,
    read_questions,
)
from bench.answers.relay import Relay, running_relay
from bench.answers.week import Server, Week, running_week, store_week
from testlib.report import Check, at_most, percentile, print_checks
from testlib.requirements import cache_of_tests

from kilocam.api.endpoints.ask.ask import MAX_QUESTIONS
from kilocam.cli.bench.cpu_usage import UsageMeter

_LLM_DEFAULTS = {"descriptions_per_day": "0", "looks_per_question": "8"}
_RELAY_SETTINGS = ["seconds_per_question=3600"]


def read_options() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add, model = parser.add_argument, parser.add_mutually_exclusive_group()
    add("file", type=Path)
    add("films", type=Path)
    add("--keep", type=Path, help="folder of the analysed footage; it is filled if it is new")
    add("--out", type=Path, help="folder for the answers (default: a new temporary one)")
    add("--only", nargs="+", default=[], metavar="ID")
    add("--questions", type=Path, help="other questions: such a JSON file, or one on each line")
    add("--parallel", type=int, default=1, choices=range(1, MAX_QUESTIONS + 1))
    add("--models", nargs="+", default=[], help="further ones, such as smolvlm2-500m")
    add("--serve", action="store_true", help="print address and token, and wait for a signal")
    model.add_argument("--llm", metavar="URL", help="an OpenAI-compatible endpoint, up to /v1")
    model.add_argument("--relay", type=Path, metavar="FOLDER", help="a new folder for requests")
    add("--model", default="model", help="its name at the endpoint")
    add("--set", nargs="+", default=[], metavar="KEY=VALUE", help=f"of [llm], over {_LLM_DEFAULTS}")
    add("--server-pid", type=int, help="the model's server, whose CPU time is measured")
    return parser.parse_args()


def llm_settings(url: str, model: str, further: Sequence[str]) -> str:
    """The section `[llm]`; the values of `further` are TOML."""
    values = _LLM_DEFAULTS | {"base_url": json.dumps(url), "model": json.dumps(model)}
    values |= dict(each.split("=", 1) for each in further)
    return "[llm]\n" + "".join(f"{key} = {value}\n" for key, value in values.items())


def ask_all(
    week: Week,
    server: Server,
    relay: Relay | None,
    questions: Sequence[Question],
    options: argparse.Namespace,
) -> list[Outcome]:
    """The files are written after each answer, so a run that is ended leaves what it has."""
    outcomes, threads = [], ThreadPoolExecutor(options.parallel)
    try:
        for outcome in threads.map(partial(ask_question, server, relay), questions):
            outcomes.append(outcome)
            print(f"{outcome.question.id}: {outcome.seconds:g} s", file=sys.stderr)
            as_json = json.dumps([asdict(each) for each in outcomes], indent=1, ensure_ascii=False)
            (options.out / "answers.json").write_text(as_json)
            sheet = "".join(describe_outcome(week, each) for each in outcomes)
            (options.out / "answers.txt").write_text(sheet)
    finally:
        threads.shutdown(wait=False, cancel_futures=True)  # open questions end with Kilocam
    return outcomes


def checks_of(outcomes: Sequence[Outcome]) -> list[Check]:
    """What can be counted without a judge."""
    replies, seconds = [each.reply for each in outcomes], [each.seconds for each in outcomes]
    return [
        Check("questions", len(replies)),
        Check("refused", sum(each.get("refused", False) for each in replies)),
        Check("with statements of a model", sum(bool(each.get("statements")) for each in replies)),
        at_most("HTTP errors", sum("refused" not in each for each in replies), 0),
        Check("median, s", percentile(seconds, 0.5)),
        Check("slowest, s", percentile(seconds, 1)),
    ]


def main() -> int:
    """Returns the exit status."""
    options = read_options()
    week = Week.model_validate_json(options.file.read_text())
    questions = read_questions(options.questions or options.file, options.only)
    options.out = options.out or Path(tempfile.mkdtemp(prefix="kilocam-answers-"))
    options.out.mkdir(parents=True, exist_ok=True)
    log = options.out / "kilocam.log"
    os.environ.setdefault("KILOCAM_CACHE", str(cache_of_tests()))
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt), ExitStack() as stack:
        kept = options.keep or Path(stack.enter_context(tempfile.TemporaryDirectory()))
        store_week(week, options.films, kept, log)
        relay = stack.enter_context(running_relay(options.relay)) if options.relay else None
        url = relay.url if relay else options.llm
        further = _RELAY_SETTINGS + options.set if relay else options.set
        settings = llm_settings(url, options.model, further) if url else ""
        server = stack.enter_context(running_week(week, kept, settings, log, options.models))
        if options.serve:
            print(f"url {server.url}\ntoken {server.token}\npid {os.getpid()}", flush=True)
            signal.pause()
        pids = {"Kilocam": server.pid, "the model's server": options.server_pid}
        meters = {name: UsageMeter([pid]) for name, pid in pids.items() if pid}
        checks = checks_of(ask_all(week, server, relay, questions, options))
        checks += [Check(f"CPU of {name}, s", round(e.stop().cpu_s)) for name, e in meters.items()]
        print(f"The answers are in {options.out / 'answers.txt'}")
        return print_checks(checks)
    return 0 if options.serve else 1


if __name__ == "__main__":
    sys.exit(main())
