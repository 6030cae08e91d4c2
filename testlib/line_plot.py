"""Draws a few lines as SVG for the manual. Both axes are logarithmic; each point has its value."""

from collections.abc import Callable, Sequence
from html import escape
from math import log
from typing import NamedTuple

_WIDTH, _HEIGHT = 720, 400
_LEFT, _RIGHT, _TOP, _BOTTOM = 50, 670, 100, 320


class Line(NamedTuple):
    """One line of a plot, with a positive value for each position."""

    name: str
    colour: str
    values: Sequence[float]


def draw_plot(title: str, unit: str, positions: Sequence[int], lines: Sequence[Line]) -> str:
    """The values of the last line stand below it, those of the others above them."""
    x = _scale(positions, _LEFT, _RIGHT)
    y = _scale([value for line in lines for value in line.values], _BOTTOM, _TOP)
    parts = [svg_text(_WIDTH / 2, 24, title, size=16), svg_text(_WIDTH / 2, _HEIGHT - 10, unit)]
    for position in positions:
        parts.append(f'<path d="M{x(position)} {_TOP - 30}V{_BOTTOM + 30}" stroke="#e4e4e4"/>')
        parts.append(svg_text(x(position), _BOTTOM + 48, str(position)))
    for number, (name, colour, values) in enumerate(lines):
        parts.append(svg_text(_WIDTH * (number + 0.5) / len(lines), 52, f"● {name}", colour))
        points = [
            (x(position), y(value)) for position, value in zip(positions, values, strict=True)
        ]
        path = "L".join(f"{across} {down}" for across, down in points)
        parts.append(f'<path d="M{path}" fill="none" stroke="{colour}" stroke-width="2"/>')
        offset = 20 if number == len(lines) - 1 else -10
        for (across, down), value in zip(points, values, strict=True):
            parts.append(f'<circle cx="{across}" cy="{down}" r="3.5" fill="{colour}"/>')
            parts.append(svg_text(across, down + offset, f"{value:.3g}", colour))
    return svg_document(parts, _HEIGHT)


def svg_document(parts: Sequence[str], height: int) -> str:
    """Elements on a white ground; text is centred on its position."""
    head = (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {_WIDTH} {height}" '
        f'width="{_WIDTH}" font-family="sans-serif" text-anchor="middle">'
    )
    return "\n".join([head, '<rect width="100%" height="100%" fill="#fff"/>', *parts, "</svg>\n"])


def _scale(values: Sequence[float], start: int, end: int) -> Callable[[float], int]:
    low, span = min(values), log(max(values) / min(values)) or 1.0
    return lambda value: round(start + (end - start) * log(value / low) / span)


def svg_text(x: float, y: float, text: str, colour: str = "#222", size: int = 13) -> str:
    return f'<text x="{x:g}" y="{y:g}" fill="{colour}" font-size="{size}">{escape(text)}</text>'
