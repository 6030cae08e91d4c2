"""Reads numbers with units as people type them: `2 Mbit/s`, `256k`, `2,5`, `10,000`, `2 weeks`."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass

from kilocam.core import ConfigError

_QUANTITY = re.compile(r"(\d[\d.,' _]{0,24}|[.,]\d{1,12})\s*(\D{0,20})", re.ASCII)
_GROUPED = re.compile(r"[1-9]\d{0,2}([.,' _])\d{3}(\1\d{3})*")
_DECIMAL = re.compile(r"\d*[.,]?\d+")
_BYTES_PER_SECOND = re.compile(r"\d\s*[kKmMgG]?i?(B(/s|ps)?|[bB]ytes?(/s)?)$")
_PREFIXES = {"k": 1e3, "m": 1e6, "g": 1e9}
_BIT_RATES = {
    prefix + unit: factor
    for prefix, factor in {"": 1.0, **_PREFIXES}.items()
    for unit in ("", "b", "b/s", "bps", "bit", "bit/s", "bits", "bits/s")
    if prefix + unit
}
_WIDTH_AND_HEIGHT = re.compile(r"(\d{2,5})[x\u00d7*](\d{2,5})", re.ASCII)
_LINES = re.compile(r"(\d{3,4})p", re.ASCII)
_MEGAPIXELS = re.compile(r"(\d{1,2}(?:[.,]\d{1,2})?)(?:mp|mpx|megapixels?)", re.ASCII)
_NAMED_SIZES = {
    "hd": (1280, 720),
    **dict.fromkeys(("fullhd", "fhd"), (1920, 1080)),
    **dict.fromkeys(("2k", "qhd"), (2560, 1440)),
    **dict.fromkeys(("4k", "uhd"), (3840, 2160)),
}
_SOLD_MEGAPIXELS: dict[float, tuple[int, int]] = {
    1: (1280, 720),
    2: (1920, 1080),
    3: (2304, 1296),
    4: (2560, 1440),
    5: (2592, 1944),
    8: (3840, 2160),
}
_MIN_SIDE, _MAX_SIDE = 90, 16_384
_CODECS = {"h264": "h264", "avc": "h264", "h265": "h265", "hevc": "h265"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Quantity:
    """How one kind of value is written.

    Attributes:
        units: The factor of each unit, in small letters; `""` is a number alone.
        least, most: The range, after the factor.
        advice: How to write it, for errors.
        whole: It counts things, so `1,500` means 1500.
    """

    units: Mapping[str, float]
    least: float
    most: float
    advice: str
    whole: bool = False

    def parse(self, text: str) -> float:
        """The value of a text.

        Raises:
            ConfigError: it is no such value, has two meanings, or is out of range.
        """
        found = _QUANTITY.fullmatch(" ".join(text.split()))
        unit = found[2].replace(" ", "").lower() if found else ""
        if found is None or unit not in self.units:
            raise self._error(text, "is not understood")
        number = self._number(found[1].strip(), text)
        value = round(number * self._factor(number, unit), 6)
        if not self.least <= value <= self.most:
            raise self._error(text, f"is too {'small' if value < self.least else 'large'}")
        if self.whole and not value.is_integer():
            raise self._error(text, "is no whole number")
        return value

    def _factor(self, number: float, unit: str) -> float:  # noqa: ARG002 - subclasses use it
        return self.units[unit]

    def _number(self, digits: str, text: str) -> float:
        if grouped := _GROUPED.fullmatch(digits):
            together = digits.replace(grouped[1], "")
            is_alone = digits == text.strip()
            if grouped[2] or grouped[1] not in ".," or (self.whole and is_alone):
                return float(together)
            raise self._error(text, f"can mean {together} or a thousandth of it")
        if not _DECIMAL.fullmatch(digits):
            raise self._error(text, "is not understood")
        return float(digits.replace(",", "."))

    def _error(self, text: str, problem: str) -> ConfigError:
        return ConfigError(f"{text[:40]!r} {problem}: write {self.advice}")


class _CameraBitRate(Quantity):
    """Settings pages of cameras show `2`, `2048` or `2048000`, and mean about the same."""

    def parse(self, text: str) -> float:
        if _BYTES_PER_SECOND.search(text.strip()):
            raise self._error(text, "is in bytes, and a byte has 8 bits")
        return super().parse(text)

    def _factor(self, number: float, unit: str) -> float:
        if unit:
            return self.units[unit]
        return 1e6 if number < 64 else 1e3 if number < 64_000 else 1.0


def parse_codec(text: str) -> str:
    """`h264` or `h265`, from a name such as `H.265` or `HEVC`.

    Raises:
        ConfigError: it is another codec, or none.
    """
    if codec := _CODECS.get(re.sub(r"[\s.-]", "", text).lower()):
        return codec
    raise ConfigError(f"{text[:40]!r} has no measured costs: write h264 or h265")


def parse_picture_size(text: str) -> tuple[int, int]:
    """Width and height, from `1920x1080`, `1080p`, `4MP` or `4K`.

    Raises:
        ConfigError: it is no size of a camera's picture.
    """
    size = _read_picture_size(re.sub(r"[\s-]", "", text).lower())
    if size and min(size) >= _MIN_SIDE and max(size) <= _MAX_SIDE:
        return size
    raise ConfigError(
        f"{text[:40]!r} is no size of a picture: write it like 1920x1080, 1080p or 4MP"
    )


def _read_picture_size(word: str) -> tuple[int, int] | None:
    if found := _WIDTH_AND_HEIGHT.fullmatch(word):
        return int(found[1]), int(found[2])
    if found := _LINES.fullmatch(word):
        return _wide_size(int(found[1]))
    if found := _MEGAPIXELS.fullmatch(word):
        megapixels = float(found[1].replace(",", "."))
        return _SOLD_MEGAPIXELS.get(megapixels) or _wide_size(math.sqrt(megapixels * 1e6 * 9 / 16))
    return _NAMED_SIZES.get(word)


def _wide_size(height: float) -> tuple[int, int]:
    return round(height * 16 / 9), round(height)


CAMERAS = Quantity(
    units={"": 1, "k": 1e3}, least=1, most=1e5, whole=True, advice="a number from 1 to 100000"
)
VIEWERS = Quantity(
    units={"": 1, "k": 1e3, "m": 1e6},
    least=0,
    most=2e6,
    whole=True,
    advice="a number from 0 to 2000000",
)
BIT_RATE = _CameraBitRate(
    units={"": 1, **_BIT_RATES},
    least=16e3,
    most=1e8,
    advice="the bit rate of one camera, from 16k to 100M, such as 2M or 256 kbit/s",
)
DAYS = Quantity(
    units={
        **dict.fromkeys(("h", "hour", "hours"), 1 / 24),
        **dict.fromkeys(("", "d", "day", "days"), 1),
        **dict.fromkeys(("w", "week", "weeks"), 7),
        **dict.fromkeys(("month", "months"), 30),
        **dict.fromkeys(("y", "year", "years"), 365),
    },
    least=0.04,
    most=36_525,
    advice="a time from 1h to 100y, such as 30, 36h or 2 weeks",
)
PERCENT = Quantity(units={"": 1, "%": 1}, least=0, most=100, advice="per cent, from 0 to 100")
PRICE = Quantity(
    units={"": 1}, least=0, most=1e7, advice="a number without a currency, such as 6.50"
)
CORES = Quantity(units={"": 1}, least=4, most=512, whole=True, advice="a number from 4 to 512")
SLOTS = Quantity(units={"": 1}, least=1, most=200, whole=True, advice="a number from 1 to 200")
TERABYTES = Quantity(
    units={"": 1, "t": 1, "tb": 1, "tib": 1.0995, "g": 1e-3, "gb": 1e-3},
    least=0.1,
    most=1000,
    advice="a size from 100GB to 1000TB, such as 16TB",
)
LINK = Quantity(
    units={"": 1e9, "gbe": 1e9, **_BIT_RATES},
    least=1e9,
    most=8e11,
    advice="a bit rate from 1G to 800G, such as 10G",
)
