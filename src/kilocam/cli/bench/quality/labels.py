"""Labels of footage: the objects in each picture, model-labelled (`bench/labels/README.md`)."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from kilocam.core import ConfigError
from kilocam.core.files import decode_text
from kilocam.core.types.geometry import Box


@dataclass(frozen=True, slots=True, kw_only=True)
class LabelledObject:
    """An object in one picture."""

    id: str
    """ID of the object in all pictures."""
    kind: str
    box: Box


@dataclass(frozen=True, slots=True, kw_only=True)
class IgnoredArea:
    """An area in which detections of a kind count neither as right nor as wrong."""

    kind: str
    box: Box
    region: bool
    """True: a region, for all objects that are mostly inside. False: a single object that is more
    than half hidden."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LabelledPicture:
    """All labels of one picture."""

    number: int
    seen: tuple[LabelledObject, ...]
    unclear: tuple[IgnoredArea, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class LabelledSpan:
    """Consecutive labelled pictures."""

    use: str
    """`tuning`: parameters may be chosen with these pictures; `judging`: they may not."""
    pictures: tuple[LabelledPicture, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Labels:
    """All labels of one film."""

    film: str
    fps: int
    kinds: frozenset[str]
    """Completely labelled kinds; detections of other kinds are ignored."""
    identities: bool
    """Whether objects keep their ID between pictures, as tracking needs it."""
    covers: tuple[Box, ...]
    """Areas that hide objects, such as a sign."""
    spans: tuple[LabelledSpan, ...]


def read_labels(file: Path) -> Labels:
    """Read a label file of `bench/labels`.

    Raises:
        ConfigError: the file is missing or invalid.
    """
    try:
        return _labels(json.loads(decode_text(file.read_bytes())))
    except OSError as error:
        raise ConfigError(
            f"labels {file}: {error.strerror}; they come with the source, in bench/labels: "
            "run this from a checkout or give --labels"
        ) from None
    except (ValueError, KeyError, TypeError) as error:
        raise ConfigError(f"labels {file} cannot be read: {error!r}; take them out again") from None


def _labels(raw: Mapping[str, Any]) -> Labels:  # `Any`: JSON
    size = (raw["width"], raw["height"])
    spans = tuple(
        LabelledSpan(use=span["use"], pictures=tuple(_pictures(raw, span, size)))
        for span in raw["spans"]
    )
    return Labels(
        film=raw["film"],
        fps=raw["fps"],
        kinds=frozenset(raw["kinds"]),
        identities=raw["identities"],
        covers=tuple(_fractions(box, size) for box in raw["covers"]),
        spans=spans,
    )


def _pictures(
    raw: Mapping[str, Any], span: Mapping[str, Any], size: tuple[int, int]
) -> Iterator[LabelledPicture]:
    for number in range(span["first"], span["last"] + 1, span["every"]):
        seen: list[LabelledObject] = []
        unclear = [
            IgnoredArea(kind=each["kind"], box=_fractions(each["box"], size), region=True)
            for each in raw["ignored"]
            if each["first"] <= number <= each["last"]
        ]
        for track in raw["tracks"]:
            pixels = track["boxes"].get(str(number))
            if pixels is None:
                continue
            box, kind = _fractions(pixels, size), track["kind"]
            if number in track["hidden"]:
                unclear.append(IgnoredArea(kind=kind, box=box, region=False))
            else:
                seen.append(LabelledObject(id=track["id"], kind=kind, box=box))
        yield LabelledPicture(number=number, seen=tuple(seen), unclear=tuple(unclear))


def _fractions(pixels: list[int], size: tuple[int, int]) -> Box:
    (x, y, w, h), (width, height) = pixels, size
    if w <= 0 or h <= 0 or x < 0 or y < 0 or x + w > width or y + h > height:
        raise ValueError(f"box {pixels} does not lie in the picture")
    return (x / width, y / height, w / width, h / height)
