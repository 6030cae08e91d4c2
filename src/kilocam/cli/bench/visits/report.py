"""The figures of a run, as JSON and as text."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass

from kilocam.cli.bench.visits.line_counts import LineCount
from kilocam.cli.bench.visits.scoring import SOON_S, ReceivedEvent, VisitResult, VisitScore


@dataclass(frozen=True, slots=True, kw_only=True)
class VisitReport:
    """The score of a run, and how it came about."""

    score: VisitScore
    labels: str
    """Who made them."""
    detector: str
    film_count: int
    seconds: float
    cpu_s: float
    """Of all processes of Kilocam in those seconds."""
    counts: Sequence[LineCount] = ()

    def figures(self) -> dict[str, object]:
        """The totals by name."""
        score, delays = self.score, self.score.delays_s
        visits = Counter(each.kind for each in score.visits)
        found = Counter(each.kind for each in score.visits if each.event_count)
        noticed_count = sum(each.has_unknown_event for each in score.visits)
        return {
            "labels": self.labels,
            "detector": self.detector,
            "films": self.film_count,
            "visits": visits.total(),
            "found": found.total(),
            "by_class": {kind: [found[kind], visits[kind]] for kind in sorted(visits)},
            "false_events": len(score.false_events),
            "found_within_3s_share": _divide(
                sum(delay <= SOON_S for delay in delays), visits.total()
            ),
            "delay_median_s": score.delay_s(0.5),
            "delay_p95_s": score.delay_s(0.95),
            "events_per_visit": _divide(
                sum(each.event_count for each in score.visits), found.total()
            ),
            "found_with_unknown": found.total() + noticed_count,
            "unknown_outside_visits": len(score.stray_unknown_events),
            **self._count_figures(),
            "other_events": score.other_events,
            "seconds": round(self.seconds),
            "cpu_s": round(self.cpu_s, 1),
        }

    def _count_figures(self) -> dict[str, object]:
        exact = [each for each in self.counts if not each.is_uncountable]
        figures: dict[str, object] = {
            "crossings": sum(each.labelled for each in exact),
            "count_error": sum(abs(each.counted - each.labelled) for each in exact),
            "uncountable_lines": len({(e.film, e.line) for e in self.counts if e.is_uncountable}),
        }
        return figures if self.counts else {}

    def as_json(self) -> dict[str, object]:
        """The totals, with each visit and each event that is wrong."""
        return self.figures() | {
            "visit_list": [asdict(each) for each in self.score.visits],
            "false_list": [asdict(each) for each in self.score.false_events],
            "unknown_list": [asdict(each) for each in self.score.stray_unknown_events],
            "count_list": [asdict(each) for each in self.counts],
        }

    def as_text(self) -> str:
        """A line for each visit, each event that is wrong, and each total."""
        score = self.score
        return "\n".join(
            [
                *map(_format_visit, score.visits),
                *map(_format_event, (*score.false_events, *score.stray_unknown_events)),
                *map(_format_count, self.counts),
                "",
                *(f"{name:24}{_format_figure(value)}" for name, value in self.figures().items()),
            ]
        )


def _divide(count: int, total: int) -> float | None:
    return round(count / total, 3) if total else None


def _format_visit(visit: VisitResult) -> str:
    if visit.delay_s is None:
        outcome = "unknown thing" if visit.has_unknown_event else "missed"
    else:
        outcome = f"found after {visit.delay_s:.1f} s"
        outcome += f", {visit.event_count} events" if visit.event_count > 1 else ""
    return f"{visit.film}, take {visit.take}, {visit.kind} at {visit.first_s:g} s: {outcome}"


def _format_event(event: ReceivedEvent) -> str:
    box = ", ".join(f"{each:.2f}" for each in event.box)
    return f"{event.film}: {event.label} without a visit, box {box}"


def _format_count(count: LineCount) -> str:
    counted = f"{'at least ' * count.is_uncountable}{count.counted} of {count.labelled}"
    return f"{count.film}, line {count.line}, {count.direction}: {counted}"


def _format_figure(value: object) -> str:
    if isinstance(value, dict):
        parts = [
            f"{name} {each[0]} of {each[1]}" if isinstance(each, list) else f"{name} {each}"
            for name, each in value.items()
        ]
        return ", ".join(parts) or "none"
    return "none" if value is None else str(value)
