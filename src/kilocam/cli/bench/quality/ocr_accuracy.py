"""Accuracy of OCR on signs that are drawn into a real scene and encoded as by a camera.

Drawn signs lack perspective, dirt and uneven light. So photographs would give worse results.
"""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from itertools import islice
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFilter, ImageFont

from kilocam.analysis.enrichments.ocr.engine import OcrEngine
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.picture_reader import PictureReader, StoredPicture
from kilocam.cli.bench.quality.edit_distance import edit_distance, normalise_text
from kilocam.cli.bench.quality.labelled_clips import clip_pictures, decode_track
from kilocam.cli.bench.quality.result_table import Measure, MeasureSection
from kilocam.core import ConfigError
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.media.codecs import PictureArray, VideoEncoding, encode_media

WIDTH, HEIGHT, FPS = 640, 360, 15
SIGNS = (
    "LOADING BAY 7", "KX-29 TLC", "No parking", "Miller & Sons", "EXIT", "Mind the step",
    "B 1203 YZ", "Deliveries only", "Tel 555 0172", "PRIVATE PROPERTY", "Gate 4", "SLOW",
)  # fmt: skip
SIZES = (5, 8, 12)
"""Letter heights in pixels, in a picture of 640x360."""
WAYS = ("plain", "tilted by 12 degrees", "blurred by 1.5 pixels")
_EACH = 2 * FPS
"""Pictures per sign: a key frame and the pictures up to the next one."""
_NOISE = 2.0


def ocr_section(model: Model, cache: Path, signs: Sequence[str] = SIGNS) -> MeasureSection:
    """Character error rate by letter size and by distortion of the sign.

    Raises:
        ConfigError: the footage is missing.
    """
    reader = OcrEngine(model, PictureReader())
    drawn = list(_drawn(cache, signs))
    coded = _coded(cache, drawn)
    wrong: dict[tuple[int, str], list[tuple[int, int]]] = {}
    raw: dict[tuple[int, str], list[tuple[int, int]]] = {}
    for (size, way, sign, picture), shown in zip(drawn, coded, strict=True):
        for judged, seen in ((wrong, shown), (raw, _Drawn(picture))):
            lines = reader.read_lines(seen, WHOLE_PICTURE)
            read = normalise_text(" ".join(line.text for line in lines)).replace(" ", "")
            want = normalise_text(sign).replace(" ", "")
            judged.setdefault((size, way), []).append((edit_distance(want, read), len(want)))
    return MeasureSection(
        name="OCR",
        model=f"{model.manifest.name} {model.manifest.version}, from confidence .8 up",
        figures=tuple(
            Measure(
                name=f"letters of {size} pixels, {way}: character error",
                value=_share(wrong[size, way]),
                of=sum(of for _, of in wrong[size, way]),
                reference=_share(raw[size, way]),
                reference_is="the same, not encoded",
            )
            for size in SIZES
            for way in WAYS
        ),
        notes=("drawn signs, encoded at 256 kbit/s with noise of sigma 2; photographs are harder",),
    )


class _Drawn:
    """A drawn picture with the interface of a decoded one."""

    def __init__(self, pixels: PictureArray) -> None:
        self._image = Image.fromarray(pixels)
        self.at_us, (self.width, self.height) = 0, self._image.size

    def rgb(self, width: int, height: int) -> PictureArray:
        """The whole picture, scaled to this size."""
        return np.asarray(self._image.resize((width, height), Image.Resampling.BICUBIC))

    def grey(self, width: int, height: int) -> PictureArray:
        """The whole picture in grey, scaled to this size."""
        return np.asarray(self._image.convert("L").resize((width, height)))


def _share(judged: list[tuple[int, int]]) -> float:
    return sum(wrong for wrong, _ in judged) / sum(of for _, of in judged)


def _drawn(cache: Path, signs: Sequence[str]) -> Iterator[tuple[int, str, str, PictureArray]]:
    scene = next(clip_pictures("vtest.avi", cache))
    ground = Image.fromarray(scene.rgb(WIDTH, HEIGHT))
    for number, sign in enumerate(signs):
        for size in SIZES:
            for way in WAYS:
                board = _board(sign, size, way)
                image = ground.copy()
                at = (60 + 35 * number % (WIDTH - board.width - 60), 40 + 20 * number)
                image.paste(board, at, board)
                yield size, way, sign, np.asarray(image)


def _board(sign: str, size: int, way: str) -> Image.Image:
    font = ImageFont.load_default(size * 1.4)  # capitals have .7 of the font size
    left, top, right, bottom = font.getbbox(sign)
    board = Image.new("RGBA", (int(right - left) + 16, int(bottom - top) + 12), "white")
    ImageDraw.Draw(board).text((8 - left, 6 - top), sign, fill="black", font=font)
    if way == WAYS[1]:
        board = board.rotate(12, Image.Resampling.BICUBIC, expand=True)
    if way == WAYS[2]:
        board = board.filter(ImageFilter.GaussianBlur(1.5))
    return board


def _coded(cache: Path, drawn: list[tuple[int, str, str, PictureArray]]) -> Iterator[StoredPicture]:
    """Encode the pictures like a camera's stream, and decode the key frame of each."""

    def shown() -> Iterator[PictureArray]:
        random = np.random.default_rng(3)
        for *_, picture in drawn:
            for _ in range(_EACH):
                noise = random.normal(0, _NOISE, (HEIGHT, WIDTH, 1))
                yield np.clip(picture + noise, 0, 255).astype(np.uint8)

    what = [each[:3] for each in drawn]
    film = encode_media(
        "signs",
        shown(),
        cache=cache / "footage",
        cache_key=f"signs 1 {what}",
        encoding=VideoEncoding(
            width=WIDTH, height=HEIGHT, fps=Fraction(FPS), bitrate_kbps=256, key_interval_s=2.0
        ),
    )
    if film.video is None:
        raise ConfigError("the drawn signs have no pictures; run it again")
    for picture in islice(decode_track(film.video), 0, None, _EACH):
        yield StoredPicture(picture.pts, picture)
