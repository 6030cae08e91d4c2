"""Draws a car with a readable plate, and a road on which it drives by."""

from functools import cache

import numpy as np
from PIL import Image, ImageDraw, ImageFilter, ImageFont

SCENE_SIZE = (1280, 720)
_CAR_SIZE = (500, 212)


def draw_road() -> Image.Image:
    """An empty road, with the grain of asphalt."""
    return _draw_road().copy()


@cache
def _draw_road() -> Image.Image:
    scene = Image.new("RGB", SCENE_SIZE, (112, 112, 114))
    pen = ImageDraw.Draw(scene)
    pen.rectangle((0, 0, 1280, 120), fill=(165, 195, 225))
    pen.rectangle((0, 120, 1280, 200), fill=(70, 105, 60))
    for side in (-1, 1):
        pen.line((640 + side * 200, 200, 640 + side * 750, 720), fill=(225, 225, 225), width=7)
    grain = np.random.default_rng(1).normal(0, 8, (*SCENE_SIZE[::-1], 1))
    return Image.fromarray((np.asarray(scene) + grain).clip(0, 255).astype(np.uint8))


def draw_car(plate: str, colour: tuple[int, int, int]) -> Image.Image:
    """A car from its side and back, on a transparent ground."""
    car = Image.new("RGBA", _CAR_SIZE)
    pen = ImageDraw.Draw(car)
    dark = tuple(round(0.65 * each) for each in colour)
    light = tuple(min(255, each + 45) for each in colour)
    pen.ellipse((5, 160, 495, 208), fill=(25, 25, 25, 220))
    pen.ellipse((30, 135, 76, 196), fill=(14, 14, 14))
    roof = [(62, 16), (150, 8), (290, 10), (325, 20), (388, 68), (22, 76)]
    side = [(150, 70), (385, 66), (460, 82), (486, 102), (490, 150), (470, 164), (150, 172)]
    pen.polygon(roof, fill=light)
    pen.polygon(side, fill=colour)
    pen.rounded_rectangle((10, 70, 176, 170), 20, fill=dark)
    pen.rounded_rectangle((10, 148, 180, 172), 10, fill=(34, 34, 36))
    for window in (
        [(68, 24), (160, 20), (150, 66), (36, 68)],
        [(186, 22), (250, 20), (254, 68), (176, 68)],
        [(260, 20), (314, 26), (366, 68), (264, 68)],
    ):
        pen.polygon(window, fill=(30, 42, 54))
    pen.line((180, 86, 465, 90), fill=light, width=3)
    for x in (258, 366):
        pen.line((x, 72, x + 2, 160), fill=(30, 10, 10), width=2)
        pen.rounded_rectangle((x - 34, 94, x - 14, 99), 2, fill=(215, 215, 220))
    pen.rounded_rectangle((352, 58, 374, 72), 5, fill=dark)
    for x in (12, 136):
        pen.rounded_rectangle((x, 82, x + 44, 102), 7, fill=(240, 40, 25), outline=(40, 5, 5))
    for x, y in ((222, 162), (424, 156)):
        pen.ellipse((x - 39, y - 46, x + 39, y + 20), fill=(8, 8, 8))
        pen.ellipse((x - 33, y - 39, x + 33, y + 39), fill=(22, 22, 22))
        pen.ellipse((x - 20, y - 25, x + 22, y + 25), fill=(190, 192, 198))
        for angle in range(0, 360, 72):
            pen.pieslice((x - 17, y - 22, x + 19, y + 22), angle, angle + 40, fill=(45, 45, 48))
        pen.ellipse((x - 5, y - 7, x + 7, y + 7), fill=(190, 192, 198))
    pen.rounded_rectangle((36, 112, 150, 138), 3, fill=(245, 245, 245), outline=(10, 10, 10))
    pen.text((93, 125), plate, font=ImageFont.load_default(19), fill=(10, 10, 10), anchor="mm")
    # Without light from above and some grain, YOLOX takes the drawing for no vehicle.
    pixels = np.asarray(car.filter(ImageFilter.GaussianBlur(0.5))).astype(float)
    shade = np.interp(np.arange(car.height), [0, 70, 95, 140, 212], [1.1, 1.2, 1, 0.85, 0.6])
    pixels[..., :3] *= shade[:, None, None]
    pixels[..., :3] += np.random.default_rng(2).normal(0, 8, (car.height, car.width, 1))
    return Image.fromarray(pixels.clip(0, 255).astype(np.uint8))


def draw_passing(road: Image.Image, car: Image.Image, progress: float) -> Image.Image:
    """The road with a car that crosses it; `progress` goes from 0 to 1."""
    scene = road.copy()
    scene.paste(car, (round(20 + 740 * progress), 340), car)
    return scene
