"""A drawn porch with parcels and other things."""

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from kilocam.analysis import Contribution, TimedBox
from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Grey
from kilocam.core.types.geometry import Box

SIZE = 640, 360
FLOOR = ((0.0, 0.5), (1.0, 0.5), (1.0, 1.0), (0.0, 1.0))


def box_at(left: int, top: int = 240) -> Box:
    return left / SIZE[0], top / SIZE[1], 90 / SIZE[0], 75 / SIZE[1]


def porch(*parcels: int, ball: int | None = None, top: int = 240) -> Image.Image:
    """With things whose left edges are given in pixels."""
    stains = np.random.default_rng(0).integers(70, 100, (18, 32), np.uint8)
    picture = Image.fromarray(stains).resize(SIZE, Image.Resampling.BICUBIC).convert("RGB")
    draw = ImageDraw.Draw(picture)
    draw.rectangle((0, 0, 640, 150), fill=(200, 195, 185))
    draw.rectangle((260, 0, 380, 150), fill=(30, 50, 90))
    for left in parcels:
        picture.paste(parcel := _parcel(), (left, top), parcel)
    if ball is not None:
        draw.ellipse((ball, top, ball + 70, top + 70), fill=(250, 220, 40), outline="black")
    return picture


def _parcel() -> Image.Image:
    picture = Image.new("RGBA", (360, 300))
    draw = ImageDraw.Draw(picture)
    draw.rectangle((0, 80, 270, 300), fill=(196, 154, 104))
    draw.polygon([(0, 80), (90, 0), (360, 0), (270, 80)], fill=(218, 180, 130))
    draw.polygon([(270, 80), (360, 0), (360, 220), (270, 300)], fill=(160, 120, 78))
    tape = [(115, 140), (115, 80), (205, 0), (245, 0), (155, 80), (155, 140)]
    draw.polygon(tape, fill=(236, 212, 166))
    draw.rectangle((150, 190, 255, 275), fill="white")
    for x in range(160, 245, 12):
        draw.line((x, 230, x, 265), fill="black", width=5)
    draw.text((15, 240), "FRAGILE", fill="black", font=ImageFont.load_default(28))
    return picture.resize((90, 75), Image.Resampling.LANCZOS)


def grey_of(picture: Image.Image) -> Grey:
    return np.asarray(picture.convert("L").resize((WIDTH, HEIGHT), Image.Resampling.BOX))


def seen(
    box: Box, at_us: int, label: str = "person", *, still: bool = False, event_id: str = "one"
) -> Contribution:
    boxes = [TimedBox(at_us=at_us, box=box, score=0.9)]
    return Contribution(event_id=event_id, opens=True, label=label, still=still, boxes=boxes)
