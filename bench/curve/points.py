"""A point of the curve, and the capacity that a line of points shows."""

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import takewhile

from kilocam.cli.bench.visits.run import FilmRun

DESIGNS = {
    "kilocam": "Kilocam",
    "release": "earlier release",
    "ffmpeg": "one ffmpeg each",
}
"""With their titles in the picture."""
KEPT_SHARE = 0.95
"""Of the visits that are found without quiet cameras."""
MAX_DELAY_S = 2.5
MIN_STORED_SHARE = 0.97
"""Of the bytes that the cameras should have sent; files are measured while they grow."""


@dataclass(kw_only=True)
class Point:
    """One run of the films among quiet cameras."""

    design: str
    fleet: str
    quiet_count: int
    film_count: int = 0
    visits: int = 0
    found: int = 0
    missed: dict[str, int] = field(default_factory=dict)
    """Visits, by film."""
    false_events: int = 0
    delay_median_s: float | None = None
    delay_p95_s: float | None = None
    text_events: int = 0
    speech_s: int = 0
    """Transcribed during the films."""
    check_interval_s: float = 0.0
    """Between two analysed windows of a camera, on average."""
    stored_share: float = 1.0
    dropped_pieces: int = 0
    """Footage that the disk did not take in time."""
    key_frames_only_share: float = 0.0
    """Of the time. Text, plates and embeddings get almost no CPU time then."""
    percent_of_core: dict[str, float] = field(default_factory=dict)
    """By process, and by stage of analysis."""

    @property
    def name(self) -> str:
        """As in `--runs`."""
        return f"{self.design} {self.fleet} {self.quiet_count}"

    @property
    def delay_s(self) -> float:
        """The median; endless if no visit was found."""
        return math.inf if self.delay_median_s is None else self.delay_median_s

    @property
    def cameras(self) -> int:
        """Those of the films count too."""
        return self.quiet_count + self.film_count

    @property
    def is_recorded(self) -> bool:
        """Whether the simulator sent all footage and the disk took it."""
        return self.stored_share >= MIN_STORED_SHARE and not self.dropped_pieces

    def add_run(self, run: FilmRun) -> None:
        """Score the visits. An object that notifies at a quiet camera is false, too."""
        score, events, since_s = run.report("").score, run.events(), run.since_s
        self.film_count = len(run.played)
        self.missed = dict(Counter(each.film for each in score.visits if each.delay_s is None))
        self.visits, self.found = len(score.visits), len(score.delays_s)
        self.false_events = len(score.false_events) + sum(
            1 for e in events if not e.film and e.kind and e.received_s and e.end_s >= since_s
        )
        self.delay_median_s, self.delay_p95_s = score.delay_s(0.5), score.delay_s(0.95)
        self.text_events = score.other_events.get("text", 0)
        spoken = (e for e in events if e.label == "speech" and not e.film and e.start_s >= since_s)
        self.speech_s = round(sum(each.end_s - each.start_s for each in spoken))

    def keeps_quality_of(self, idle: Point) -> bool:
        """Whether its number of cameras is within the capacity."""
        return (
            self.is_recorded
            and self.found >= KEPT_SHARE * idle.found
            and self.delay_s <= MAX_DELAY_S
        )


def lines_of(points: Sequence[Point]) -> dict[tuple[str, str], list[Point]]:
    """By design and fleet. The run without quiet cameras belongs to every fleet of its design."""
    rising = sorted(points, key=lambda point: point.quiet_count)
    return {
        (design, fleet): [
            p for p in rising if p.design == design and (p.fleet == fleet or not p.quiet_count)
        ]
        for design, fleet in ((point.design, point.fleet) for point in points)
    }


def capacity(line: Sequence[Point]) -> int:
    """The cameras of the last point before the first that fails; the line begins idle."""
    good = takewhile(lambda point: point.keeps_quality_of(line[0]), line)
    return max((point.cameras for point in good), default=0)
