"""Measures how many questions for yes or no about labelled films get the true answer.

    python -m bench.film_questions FOLDER [--verbose] [--plain]

FOLDER has the films and labels of `kilocam bench visits`. A camera plays the first take of each
film once, between loops of its empty scene. Then the questions of `labels/film_questions.toml` go
to `POST /v1/ask`. SigLIP2, DETR and SmolVLM are installed, unless `--plain` is given.

The field `verdict` of each answer counts. "Cannot tell" and a refusal are neither right nor wrong.
"""

import sys
import time
import tomllib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from testlib.measurements import recording_kilocam
from testlib.model_cache import added_models
from testlib.report import Check, at_least, at_most, parse_options, percentile, print_checks
from testlib.running_kilocam import RunningKilocam

from kilocam.analysis.models.manifest import STRONG_MODEL
from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import Pace, cut_film, plan_takes
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL, VISION_MODEL

QUESTIONS = Path(__file__).parent / "labels" / "film_questions.toml"
MODELS = DESCRIPTION_MODEL, STRONG_MODEL, VISION_MODEL
MIN_RIGHT, MAX_WRONG = 48, 2
PACE = Pace(lead_s=100, tail_s=45)
"""The lead includes Kilocam's start."""
_FOOTAGE_S = 480
"""Then it repeats, which changes no true answer. The simulator holds all of it in memory."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """One question and its answer."""

    kind: str
    question: str
    truth: str
    reply: Mapping[str, Any]
    seconds: float

    @property
    def grade(self) -> str:
        """`right`, `WRONG` or `open`."""
        if (verdict := self.reply.get("verdict")) not in ("yes", "no"):
            return "open"
        return "right" if verdict == self.truth else "WRONG"


@contextmanager
def recorded_films(folder: Path, cameras: Mapping[str, str]) -> Iterator[RunningKilocam]:
    """A Kilocam that has seen each film, at the camera that `cameras` names for it."""
    films = [cut_film(folder, each) for each in read_film_set(folder).select(list(cameras))]
    films = [replace(each, takes=each.takes[:1]) for each in films]
    due_s = plan_takes([each.take_lengths_s for each in films], PACE)
    groups, end_s = [], 0.0
    for number, film in enumerate(films):
        footage, [start_s] = film.compose(due_s[number], _FOOTAGE_S)
        groups.append(CameraGroup(source=footage, phase_s=2 * number / len(films)))
        end_s = max(end_s, start_s + film.take_lengths_s[0])
    with recording_kilocam(groups=groups, names=[cameras[e.labels.name] for e in films]) as it:
        begun_s = it.config.stat().st_mtime  # it is written when the cameras play
        if time.time() > begun_s + PACE.lead_s:
            raise TimeoutError("recording began after the first take; use a less busy machine")
        time.sleep(begun_s + end_s + PACE.tail_s - time.time())
        yield it


def ask_all(
    questions: Mapping[str, Mapping[str, Sequence[str]]],
    ask: Callable[[str], Any],
    *,
    verbose: bool,
) -> Iterator[Outcome]:
    """Ask the questions of each kind and true answer; print those that are not answered right."""
    for kind, by_truth in questions.items():
        for truth, texts in by_truth.items():
            for text in texts:
                begun_s, reply = time.monotonic(), ask(text)
                outcome = Outcome(kind, text, truth, reply, time.monotonic() - begun_s)
                if verbose or outcome.grade != "right":
                    line = f"{outcome.grade} {text} ({truth}, {outcome.seconds:.0f} s)"
                    print(f"{line}\n      {reply['answer']}", file=sys.stderr)
                yield outcome


def checks_of(outcomes: Sequence[Outcome]) -> list[Check]:
    """The result table."""
    grades, seconds = [each.grade for each in outcomes], [each.seconds for each in outcomes]
    by_kind = {e.kind: [each.grade for each in outcomes if each.kind == e.kind] for e in outcomes}
    return [
        *(Check(kind, f"{some.count('right')} of {len(some)}") for kind, some in by_kind.items()),
        at_least(f"right, of {len(grades)}", grades.count("right"), MIN_RIGHT),
        at_most("wrong yes or no", grades.count("WRONG"), MAX_WRONG),
        Check("cannot tell, or refused", grades.count("open")),
        Check("median, s", percentile(seconds, 0.5)),
        Check("slowest, s", percentile(seconds, 1)),
    ]


def main() -> int:
    """Returns the exit status."""
    options = parse_options(
        __doc__,
        "folder",
        verbose=(False, "show right answers too"),
        plain=(False, "without large models"),
    )
    labels = tomllib.loads(QUESTIONS.read_text())
    with (
        added_models(*(() if options.plain else MODELS)),
        recorded_films(Path(options.folder), labels["cameras"]) as it,
    ):

        def ask(text: str) -> Any:
            return it.post_json("/v1/ask", {"question": text})

        outcomes = list(ask_all(labels["questions"], ask, verbose=options.verbose))
    return print_checks(checks_of(outcomes))


if __name__ == "__main__":
    sys.exit(main())
