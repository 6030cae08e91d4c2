"""Writes a set of drawn gates and doors, open and closed, for `kilocam bench sight`.

No labelled series of a real door is public. So they are drawn into the pictures of a set with the
task `state`, which give real light and changing things behind a gate. Every second picture becomes
an infra-red night. Some boxes are hidden by something else; their right state is "unknown".
"""

import argparse
import json
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.cli.bench.sight.picture_sets import LABEL_FILE, read_set

WIDTH, HEIGHT = 200, 150
KINDS = ("gate", "barrier", "garage", "door")
Canvas = NDArray[np.float32]


def draw_door(kind: str, behind: Canvas, *, is_open: bool, dice: np.random.Generator) -> Canvas:
    """One of `KINDS` before a background. A gate or door is never opened equally far."""
    canvas, angle = behind.copy(), dice.uniform(0.15, 0.5) if is_open else 1.0
    if kind == "gate":
        end, sag = 15 + int(170 * angle), int(25 * (1 - angle))
        for share in np.linspace(0, 1, 12):
            x, y = int(15 + (end - 15) * share), int(sag * share)
            cv2.line(canvas, (x, 30 + y), (x, 120 + y), (40, 45, 40), 2)
        for y in (35, 115):
            cv2.line(canvas, (15, y), (end, y + sag), (40, 45, 40), 3)
        canvas[20:130, 5:15] = canvas[20:130, 185:195] = (150, 140, 130)
    elif kind == "barrier":
        cv2.line(canvas, (25, 95), (40, 0) if is_open else (195, 95), (230, 225, 225), 6)
        canvas[85:140, 12:36] = (220, 140, 30)
    else:
        left, right = (20, 180) if kind == "garage" else (65, 135)
        canvas[:135] = (175, 160, 140)
        canvas[4:135:9] *= 0.85
        canvas[15:135, left:right] = behind[15:135, left:right] * dice.uniform(0.2, 0.7)
        if kind == "garage":
            bottom = 30 if is_open else 135
            canvas[15:bottom, left:right] = 205
            canvas[15:bottom:20, left:right] = 120
        else:
            end = left + int(70 * angle)
            canvas[15:135, left:end] = (110, 75, 50)
            for y in (25, 80):
                cv2.rectangle(canvas, (left + 5, y), (end - 5, y + 45), (70, 45, 30), 2)
    return canvas


def film(canvas: Canvas, *, is_night: bool, dice: np.random.Generator) -> NDArray[np.uint8]:
    """Add a shadow or a lamp, a shift of about a pixel, and noise."""
    y, x = np.mgrid[-1 : 1 : HEIGHT * 1j, -1 : 1 : WIDTH * 1j]
    if is_night:
        canvas = (canvas @ np.array([0.8, 0.2, 0.0], np.float32))[..., np.newaxis].repeat(3, 2)
        light = dice.uniform(0.3, 0.6) * np.exp(-(x**2 + (y - 0.5) ** 2) / 2)
    else:
        a, b, c = dice.normal(size=3)
        light = dice.uniform(0.7, 1.2) * np.where(a * x + b * y > c, dice.uniform(0.5, 1), 1)
    shift = np.column_stack([np.eye(2), dice.normal(0, 0.7, 2)])
    lit = cv2.warpAffine(
        canvas * light[..., np.newaxis], shift, (WIDTH, HEIGHT), borderMode=cv2.BORDER_REFLECT
    )
    noise = dice.normal(0, 5 if is_night else 2, (HEIGHT, WIDTH, 1))
    return np.asarray(np.clip(cv2.GaussianBlur(lit, (0, 0), 0.8) + noise, 0, 255), np.uint8)


def write_set(source: Path, target: Path, seed: int) -> None:
    """One picture with all kinds for each picture of the source."""
    dice, entries = np.random.default_rng(seed), []
    places = dice.integers(0, (720 - HEIGHT, 1280 - WIDTH), (len(KINDS), 2))
    target.mkdir(parents=True, exist_ok=True)
    for number, picture in enumerate(read_set(source).pictures):
        pixels, tiles, regions = picture.decode().rgb(1280, 720).astype(np.float32), [], []
        state = "unknown" if number % 5 == 4 else ("open", "closed")[number % 5 // 2]
        for n, (kind, (y, x)) in enumerate(zip(KINDS, places, strict=True)):
            behind = pixels[y : y + HEIGHT, x : x + WIDTH]
            canvas = draw_door(kind, behind, is_open=state == "open", dice=dice)
            if state == "unknown":
                top, left = dice.integers(0, (660, 1200))
                other = pixels[top : top + 60, left : left + 80]
                canvas[10:] = cv2.resize(other, (WIDTH, HEIGHT - 10))
            tiles.append(film(canvas, is_night=number % 2 == 1, dice=dice))
            regions.append({"id": kind, "state": state, "box": [n * WIDTH, 0, WIDTH, HEIGHT]})
        cv2.imwrite(str(target / f"{number}.jpg"), np.hstack(tiles)[..., ::-1])
        entries.append({"file": f"{number}.jpg", "day": picture.fields["day"], "regions": regions})
    (target / LABEL_FILE).write_text(json.dumps({"task": "state", "pictures": entries}))


def main() -> None:
    """Write the set."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", type=Path, help="a set with the task `state`")
    parser.add_argument("target", type=Path, help="the folder to write")
    parser.add_argument("--seed", type=int, default=0, help="chooses places and light")
    given = parser.parse_args()
    write_set(given.source, given.target, given.seed)


if __name__ == "__main__":
    main()
