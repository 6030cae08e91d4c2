"""The rotation of a camera, and masks that stay on what they cover when it changes.

Each session of footage keeps the rotation with which it was recorded, and each event has the
coordinates of its footage. Rules have those of the present picture. So a mask is turned back for
earlier footage.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Any, Literal, Self

from kilocam.core.types.geometry import Box, Point

if TYPE_CHECKING:  # workers of the analysis get masks, and start sooner without pydantic
    from pydantic import GetCoreSchemaHandler
    from pydantic_core import CoreSchema

_DIGITS = 12
"""A coordinate that is turned and turned back is the same number again."""
_POINT_FIELDS = ("polygon", "line", "image")
SWITCH_US = 15_000_000
"""A recorder takes a changed rotation within this time."""


def _read_degrees(value: object) -> object:
    """Forms and spreadsheets give text, and a quarter turn to the left is written as -90, too."""
    if isinstance(value, str):
        with suppress(ValueError):
            value = float(value.strip().removesuffix("°").replace(",", "."))
    return int(value) % 360 if isinstance(value, int | float) and value % 90 == 0 else value


class _AnyDegrees:
    """Pydantic's `BeforeValidator` with `_read_degrees`."""

    def __get_pydantic_core_schema__(self, kind: object, inner: GetCoreSchemaHandler) -> CoreSchema:
        from pydantic_core import core_schema

        return core_schema.no_info_before_validator_function(_read_degrees, inner(kind))


Rotation = Annotated[Literal[0, 90, 180, 270], _AnyDegrees()]
"""Degrees, clockwise."""


def rotate_points(points: Iterable[Point], degrees: int) -> tuple[Point, ...]:
    """Where points lie after their picture is turned clockwise by a multiple of 90 degrees."""
    for _ in range(degrees // 90 % 4):
        points = [(round(1 - y, _DIGITS), x) for x, y in points]
    return tuple(points)


def rotate_box(box: Box, degrees: int) -> Box:
    """Where a box lies after its picture is turned clockwise."""
    x, y, width, height = box
    for _ in range(degrees // 90 % 4):
        x, y, width, height = max(0.0, round(1 - y - height, _DIGITS)), x, height, width
    return x, y, width, height


def rotate_rule(definition: Mapping[str, Any], degrees: int) -> dict[str, Any]:
    """The definition of a rule for the turned picture. `Any` is JSON."""
    return dict(definition) | {
        name: [list(each) for each in rotate_points(definition[name], degrees)]
        for name in _POINT_FIELDS
        if name in definition
    }


@dataclass(frozen=True, slots=True)
class RotationHistory:
    """The present rotation of a camera, its earlier ones, and when it was last changed."""

    present: int = 0
    earlier: tuple[int, ...] = ()
    changed_us: int = 0


class RotatedMask(tuple[Point, ...]):
    """The corners of a mask in the present picture of a camera that has or had a rotation.

    The masks of other cameras are plain tuples. In JSON it is an object, so that no reader takes
    it for one of them.
    """

    history: RotationHistory

    @classmethod
    def create(cls, corners: Iterable[Point], history: RotationHistory) -> Self:
        """A mask of the camera with this history."""
        mask = cls(corners)
        mask.history = history
        return mask

    @classmethod
    def __get_pydantic_core_schema__(cls, *_: object) -> CoreSchema:
        """Pydantic would read and write a plain tuple, without the history."""
        from pydantic_core import core_schema

        return core_schema.no_info_plain_validator_function(
            cls._from_json,
            serialization=core_schema.plain_serializer_function_ser_schema(cls._to_json),
        )

    @classmethod
    def _from_json(cls, value: object) -> Self:
        match value:
            case cls():
                return value
            case {"corners": corners, "rotations": [present, *earlier], "changed_us": changed_us}:
                history = RotationHistory(int(present), tuple(map(int, earlier)), int(changed_us))
                return cls.create(((float(x), float(y)) for x, y in corners), history)
        raise ValueError("it is no mask of a rotated camera")

    @classmethod
    def _to_json(cls, mask: object) -> dict[str, object]:
        from pydantic_core import PydanticSerializationUnexpectedValue

        if not isinstance(mask, cls):
            raise PydanticSerializationUnexpectedValue("the next type of the union fits")
        rotations = [mask.history.present, *mask.history.earlier]
        return {"corners": [*mask], "rotations": rotations, "changed_us": mask.history.changed_us}


type _Redactions = tuple[tuple[Point, ...] | str, ...]
_NEVER_ROTATED = RotationHistory()


def masks_for_rotation(hidden: _Redactions, rotation: int | None) -> _Redactions:
    """The redactions for footage that was recorded with this rotation of its camera.

    None is for imported files, which the camera's rotation does not turn. A mask may have been
    drawn on them at any time, so it covers each place where it has been.
    """
    return tuple(each for mask in hidden for each in _places(mask, rotation))


def masks_at(hidden: _Redactions, at_us: int) -> _Redactions:
    """The redactions to compare with the boxes of an event that began at a time.

    An event does not name its rotation. So before the last change, a mask covers each place where
    it has been.
    """
    return tuple(
        each
        for mask in hidden
        for each in (_places(mask, None) if _is_changed_since(mask, at_us) else (mask,))
    )


def _covers_picture(mask: tuple[Point, ...]) -> bool:
    """Whether a mask has the picture's corners, so that no rotation changes it."""
    return all(x in (0, 1) and y in (0, 1) for x, y in mask) and len({*mask}) == 4


def _is_changed_since(mask: tuple[Point, ...] | str, at_us: int) -> bool:
    return isinstance(mask, RotatedMask) and at_us < mask.history.changed_us + SWITCH_US


def _places(
    mask: tuple[Point, ...] | str, rotation: int | None
) -> Iterator[tuple[Point, ...] | str]:
    if isinstance(mask, str) or _covers_picture(mask):
        yield mask
        return
    history = mask.history if isinstance(mask, RotatedMask) else _NEVER_ROTATED
    for each in (history.present, *history.earlier) if rotation is None else (rotation,):
        yield rotate_points(mask, each - history.present)
