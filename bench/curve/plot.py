"""Draws the curve as SVG: three panels over one axis of cameras."""

import math
from collections.abc import Callable, Iterator, Sequence
from itertools import cycle

from bench.curve.fleets import FLEETS
from bench.curve.points import DESIGNS, KEPT_SHARE, MAX_DELAY_S, Point, lines_of
from testlib.line_plot import svg_document, svg_text

_LEFT, _RIGHT, _TOP, _PANEL, _GAP = 60, 690, 80, 130, 45
_COLOURS = ("#0072b2", "#777777", "#d55e00", "#56b4e9", "#009e73", "#cc79a7", "#e69f00")
_TICK = 50
_Lines = Sequence[tuple[Sequence[Point], str]]


def draw_curve(points: Sequence[Point]) -> str:
    """Dashes mark the limits of capacity. A hollow point has lost footage."""
    named = lines_of(points)
    lines = list(zip(named.values(), cycle(_COLOURS)))
    most = max(point.cameras for point in points)

    def x(cameras: int) -> int:
        return round(_LEFT + (_RIGHT - _LEFT) * cameras / most)

    parts = [
        svg_text(210 + 320 * (n % 2), 22 + 20 * (n // 2), f"● {DESIGNS[d]}, {FLEETS[f]}", colour)
        for n, ((d, f), colour) in enumerate(zip(named, cycle(_COLOURS)))
    ]
    first = lines[0][0][0]
    panels = [
        (f"visits found, of {first.visits}", "found", KEPT_SHARE * first.found),
        ("median delay, seconds", "delay_median_s", MAX_DELAY_S),
        ("false events", "false_events", 0),
    ]
    top = _TOP
    for title, figure, limit in panels:
        parts += [svg_text(375, top - 12, title, size=15), *_panel(lines, figure, limit, x, top)]
        top += _PANEL + _GAP
    parts += [svg_text(x(n), top - _GAP + 20, str(n)) for n in range(0, most + 1, _TICK)]
    return svg_document([*parts, svg_text(375, top, "cameras")], top + 14)


def _panel(
    lines: _Lines, figure: str, limit: float, x: Callable[[int], int], top: int
) -> Iterator[str]:
    highest = max(1, limit, *(getattr(point, figure) or 0 for line, _ in lines for point in line))
    step = math.ceil(highest / 4) if highest < 20 else 5 * math.ceil(highest / 20)

    def y(value: float) -> int:
        return round(top + _PANEL * (1 - value / (4 * step)))

    for value in range(0, 4 * step + 1, step):
        yield f'<path d="M{_LEFT} {y(value)}H{_RIGHT}" stroke="#e4e4e4"/>'
        yield svg_text(_LEFT - 20, y(value) + 4, str(value))
    if limit:
        yield f'<path d="M{_LEFT} {y(limit)}H{_RIGHT}" stroke="#222" stroke-dasharray="4 4"/>'
    for line, colour in reversed(lines):
        known = [(p, x(p.cameras), y(v)) for p in line if (v := getattr(p, figure)) is not None]
        path = " ".join(f"{across},{down}" for _, across, down in known)
        yield f'<polyline points="{path}" fill="none" stroke="{colour}" stroke-width="2"/>'
        for point, across, down in known:
            fill = colour if point.is_recorded else "#fff"
            yield f'<circle cx="{across}" cy="{down}" r="4" fill="{fill}" stroke="{colour}"/>'
