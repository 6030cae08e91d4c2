"""Draws the labelled lines of films, and compares what they have counted with the labels."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from kilocam.cli.bench.lost_packets import camera_id
from kilocam.cli.bench.visits.labels import LabelledFilm
from kilocam.cli.bench.visits.scoring import PlayedFilm
from kilocam.client import Client
from kilocam.core import format_time
from kilocam.events.rules.line_crossing import LEFT_TO_RIGHT, RIGHT_TO_LEFT


@dataclass(frozen=True, slots=True, kw_only=True)
class LineCount:
    """One direction of one line."""

    film: str
    line: int
    """Counts from 1."""
    direction: str
    labelled: int
    counted: int
    is_uncountable: bool
    """Kilocam says "at least"."""


def draw_lines(client: Client, films: Sequence[LabelledFilm]) -> None:
    """Give the camera of each film its lines."""
    for camera, film in enumerate(films):
        for number, each in enumerate(film.lines, 1):
            client.put_rule(
                id=camera_id(camera),
                name=f"line-{number}",
                kind="line",
                line=[list(point) for point in each.line],
                classes=list(each.classes),
            )


def count_lines(client: Client, films: Sequence[PlayedFilm]) -> Iterator[LineCount]:
    """The crossings during the takes; a line may have been drawn after them."""
    for camera, film in enumerate(films):
        for number, line in enumerate(film.labels.lines, 1):
            id_, name, is_uncountable = camera_id(camera), f"line-{number}", False
            counted = Counter[str | None]()
            for take in film.takes:
                start, end = (format_time(round(each * 1e6)) for each in take)
                client.evaluate_rule(id=id_, name=name, from_=start, to=end)
                counts = client.count_hits(id=id_, rule=name, from_=start, to=end)
                is_uncountable |= bool(counts.get("uncountable"))
                for each in counts["items"]:
                    counted[each["direction"]] += each["hits"]
            for direction in (LEFT_TO_RIGHT, RIGHT_TO_LEFT):
                yield LineCount(
                    film=film.labels.name,
                    line=number,
                    direction=direction,
                    labelled=getattr(line, direction),
                    counted=counted[direction],
                    is_uncountable=is_uncountable,
                )
