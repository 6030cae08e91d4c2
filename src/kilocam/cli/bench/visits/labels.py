"""Reads the `labels.json` of a folder of films. docs/how-to/measure-visits.md has the format."""

import json
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, ValidationError, model_validator

from kilocam.core import ConfigError, validator_message
from kilocam.core.files import decode_text
from kilocam.core.types.geometry import Box, Point
from kilocam.core.types.object_classes import KINDS, UNKNOWN

LABEL_FILE = "labels.json"
KIND_OF_CLASS = {label: kind for kind in KINDS if kind != UNKNOWN for label in (kind, *KINDS[kind])}
"""The classes that count as objects, in labels and in events."""
_MAX_PROBLEMS = 5

Area = tuple[float, float, float, float]
"""Left, top, right and bottom, as fractions of the picture."""


def _check_kind(name: str) -> str:
    if (kind := KIND_OF_CLASS.get(name.strip().lower())) is None:
        kinds = ", ".join(dict.fromkeys(KIND_OF_CLASS.values()))
        raise ValueError(f"{name!r} is no class: use one of {kinds}")
    return kind


def _check_area(area: Area) -> Area:
    left, top, right, bottom = area
    if not (0 <= left < right <= 1 and 0 <= top < bottom <= 1):
        raise ValueError("give left, top, right and bottom as fractions from 0 to 1")
    return area


def _check_range(pictures: tuple[int, int]) -> tuple[int, int]:
    if not 0 <= pictures[0] < pictures[1]:
        raise ValueError("give the number of the first picture, and the one after the last")
    return pictures


_Kind = Annotated[str, AfterValidator(_check_kind)]
_Area = Annotated[Area, AfterValidator(_check_area)]
_Pictures = Annotated[tuple[int, int], AfterValidator(_check_range)]
_Seconds = Annotated[float, Field(ge=0)]


class _Labels(BaseModel):
    """Further keys are notes of the user."""

    model_config = ConfigDict(frozen=True, allow_inf_nan=False)


class LabelledVisit(_Labels):
    """One person, vehicle or animal from coming to going. Times count from the take's start."""

    kind: _Kind = Field(alias="class")
    first: _Seconds
    last: _Seconds
    area: _Area = (0.0, 0.0, 1.0, 1.0)
    """Where the middle of the visitor is."""
    early: _Seconds = 0.0
    """Seconds before `first` in which the visitor is already partly visible."""
    also: tuple[_Kind, ...] = ()
    """Further kinds that are right, such as `cycle` for a cyclist."""
    optional: bool = False
    """It counts neither as missed nor as false."""

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        if self.last < self.first:
            raise ValueError("last is before first")
        return self


class LabelledLine(_Labels):
    """A counting line, and how many cross it in all takes."""

    line: tuple[Point, Point]
    classes: tuple[_Kind, ...] = ()
    left_to_right: int = Field(ge=0)
    right_to_left: int = Field(ge=0)


class LabelledTake(_Labels):
    """A part of a film that is played once."""

    pictures: _Pictures | None = None
    """None: the whole film."""
    visits: tuple[LabelledVisit, ...]


class LabelledFilm(_Labels):
    """The footage of one camera."""

    name: str
    file: str
    takes: tuple[LabelledTake, ...]
    empty: _Pictures | None = None
    """Pictures without a visitor, which are repeated between the takes. None: the first GOP."""
    fps: float | None = Field(None, ge=1, le=120)
    """Of a raw stream, which has no times."""
    ignore: tuple[_Area, ...] = ()
    """Events here are not scored."""
    scenery: tuple[Box, ...] = ()
    """Things that look like visitors. An event with such a box is false."""
    lines: tuple[LabelledLine, ...] = ()
    counts_only: bool = False
    """Its visits have no labels, so only its lines are scored."""

    @model_validator(mode="before")
    @classmethod
    def _expand_short_form(cls, given: Any) -> Any:  # `Any`: JSON
        if not isinstance(given, dict):
            return given
        given = (
            {"visits": []} | given if given.get("counts_only") and "takes" not in given else given
        )
        if ("visits" in given) == ("takes" in given):
            raise ValueError("give either visits or takes")
        name = Path(str(given.get("file"))).stem
        return {"name": name, "takes": [{"visits": given.get("visits")}]} | given


class FilmSet(_Labels):
    """The whole label file."""

    labels: str = "not stated"
    """Who made the labels."""
    films: tuple[LabelledFilm, ...]

    @model_validator(mode="after")
    def _check_names(self) -> Self:
        for name, count in Counter(film.name for film in self.films).items():
            if count > 1:
                raise ValueError(f"{count} films are named {name!r}: give each its own name")
        return self

    def select(self, names: Sequence[str] = ()) -> list[LabelledFilm]:
        """The films of these names, or all. Those without a take are left out.

        Raises:
            ConfigError: a name is unknown, or no film is left.
        """
        known = {film.name: film for film in self.films if film.takes}
        if not known:
            raise ConfigError(f"{LABEL_FILE} has no film with visits or takes; add one")
        if missing := [name for name in names if name not in known]:
            raise ConfigError(f"there is no film {missing[0]!r}; choose from {', '.join(known)}")
        return [film for name, film in known.items() if not names or name in names]


def read_film_set(folder: Path) -> FilmSet:
    """Read the labels of a folder.

    Raises:
        ConfigError: the label file is missing or invalid.
    """
    file = folder / LABEL_FILE
    try:
        return FilmSet.model_validate(json.loads(decode_text(file.read_bytes())))
    except OSError as error:
        raise ConfigError(f"{file} cannot be read: {error.strerror}") from None
    except ValidationError as error:
        raise ConfigError(f"{file} has mistakes: {_describe(error)}") from None
    except (ValueError, RecursionError) as error:
        raise ConfigError(f"{file} is not JSON: {error}") from None


def _describe(error: ValidationError) -> str:
    problems = []
    for each in error.errors()[:_MAX_PROBLEMS]:
        # "films", 0, "file" becomes "film 1, file".
        place = "".join(
            f" {part + 1}" if isinstance(part, int) else f", {part}" for part in each["loc"]
        )
        for plural in ("films", "takes", "visits"):
            place = place.replace(f"{plural} ", f"{plural[:-1]} ")
        message = validator_message(each)
        problems.append(f"{place[2:]}: {message}" if place else message)
    return "; ".join(problems)
