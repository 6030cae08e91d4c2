"""Converts zones and masks to rules of a camera, and object filters to its least scores and sizes.

Frigate's masks hide nothing. Object masks reject a box by the middle of its lower edge, as ignored
areas do. Motion masks reject no object, so they only become the zone of all the rest of the
picture, to which alerts can be limited.
"""

from collections.abc import Sequence
from itertools import product
from typing import cast

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.cameras.setup.frigate.picture_changes import PictureChange
from kilocam.cameras.setup.frigate.settings_file import Setting
from kilocam.core import ConfigError
from kilocam.core.types.camera_rules import MAX_SECONDS, parse_rule
from kilocam.core.types.geometry import Point
from kilocam.core.types.object_classes import DETECTOR_LABELS, OBJECT_GROUPS
from kilocam.fleet.camera_details import convert_id

Rules = dict[str, dict[str, object]]
"""Bodies of `put_rule` by name."""
_Polygon = list[Point]
_UNMASKED = "unmasked"
_UNKNOWN_PART = (
    "the place of Frigate's picture depends on the size of the stream: begin its filters with "
    "scale=WIDTH:HEIGHT of that stream, and import the file again"
)
_GRID = 1000
_MAX_OVERHANG = 0.05
"""Corners that are drawn this far outside the picture mean its border."""
_MIN_WIDTH = 15
"""On the grid. Masks drawn by hand leave thinner strips at the border."""


def convert_classes(objects: Setting, notes: list[str]) -> list[str]:
    """The objects that Kilocam detects, too."""
    if unknown := [each for each in objects.texts() if each not in OBJECT_GROUPS]:
        notes.append(f"these objects are left out: {', '.join(unknown)}")
    return [each for each in objects.texts() if each in OBJECT_GROUPS]


def _tracked(classes: Sequence[str]) -> Sequence[str]:
    return [label for each in classes for label in OBJECT_GROUPS[each]] or DETECTOR_LABELS


def convert_filters(
    camera: Setting, classes: Sequence[str], picture: PictureChange, notes: list[str]
) -> dict[str, dict[str, float]]:
    """The fields `min_score` and `min_area`, as far as the file sets them.

    Frigate drops each box below `min_score`, and opens an event when the median score reaches
    `threshold`. So an event needs a box with both. Its defaults suit only its own detectors.
    """
    fields: dict[str, dict[str, float]] = {}
    for label, name in product(_tracked(classes), ("min_score", "min_area")):
        try:
            if limit := _read_limit(camera, label, name):
                if name == "min_area":
                    limit = float(f"{limit * _seen_share(picture):.3g}")
                fields.setdefault(name, {})[label] = limit
        except ConfigError as error:
            notes.append(f"{name} of {label} is left out: {error}")
    return fields


def _seen_share(picture: PictureChange) -> float:
    if picture.to_stream is None:
        raise ConfigError(_UNKNOWN_PART)
    return abs(float(np.linalg.det(picture.to_stream)))


def _read_limit(camera: Setting, label: str, name: str) -> float:
    """An area below 1 is a share of the picture already."""
    own = camera["objects"]["filters"][label]
    limit = max(own[name].number(), own["threshold"].number() if name == "min_score" else 0)
    if name == "min_area" and limit >= 1:
        width, height = _detect_size(camera, "its boxes")
        limit = float(f"{limit / width / height:.3g}")
    if limit > 1 or (limit and label not in DETECTOR_LABELS):
        raise ConfigError("no object can reach it")
    return limit


def _detect_size(camera: Setting, what: str) -> list[float]:
    size = [camera[e].number() or camera["detect"][e].number() for e in ("width", "height")]
    if not all(size):
        raise ConfigError(
            f"{what} are pixels: set detect.width and detect.height to the size that they were "
            "drawn for"
        )
    return size


def place_rules(rules: Rules, picture: PictureChange, notes: list[str]) -> Rules:
    """Move rules from Frigate's picture to the camera's whole, upright picture."""
    if picture.to_stream is None:
        if rules:
            notes.append(f"{', '.join(rules)}: left out, because {_UNKNOWN_PART}")
        return {}
    placed: Rules = {}
    for name, rule in rules.items():
        if "polygon" not in rule:
            if rule["zone"] in placed:
                placed[name] = rule
        elif _is_valid(polygon := picture.place(cast("_Polygon", rule["polygon"]))):
            placed[name] = {**rule, "polygon": polygon}
        else:
            notes.append(f"{name} is left out: it is too small in the whole picture")
    return placed


def convert_zones(camera: Setting, notes: list[str]) -> Rules:
    """Zones and their loitering rules."""
    rules: Rules = {}
    for name, zone in camera["zones"].items().items():
        try:
            found = _zone_rules(name, zone, camera, notes)
            if found.keys() & rules.keys():
                raise ConfigError("its name is too close to another one: rename it")
            rules |= found
        except ConfigError as error:
            zone.mark_used()
            notes.append(f"zone {name} is left out: {error}")
    return rules


def _zone_rules(name: str, zone: Setting, camera: Setting, notes: list[str]) -> Rules:
    if not zone["enabled"].switch(default=True):
        raise ConfigError("it is switched off")
    id_, classes = convert_id(name), convert_classes(zone["objects"], notes)
    if zone["objects"].texts() and not classes:
        raise ConfigError("Kilocam detects none of its objects")
    polygon = _read_polygon(zone["coordinates"].text(), camera, f"zone {name}", notes)
    if not polygon:
        raise ConfigError("it is outside the picture")
    if not _is_valid(polygon):
        outlines = _outlines(_draw([polygon]), min_width=3)
        if len(outlines) != 1:
            raise ConfigError("it is not one area: draw it again")
        polygon = outlines[0]
        notes.append(f"zone {name} was simplified: check it")
    title = zone["friendly_name"].text() or name.replace("_", " ")
    rules: Rules = {id_: {"kind": "zone", "polygon": polygon, "classes": classes, "title": title}}
    if seconds := min(zone["loitering_time"].number(), MAX_SECONDS):
        loitering = {"kind": "loitering", "zone": id_, "seconds": seconds, "classes": classes}
        rules[f"{id_[:53]}-loitering"] = loitering
    return rules


def convert_masks(camera: Setting, classes: Sequence[str], notes: list[str]) -> Rules:
    """Ignored areas such as `ignored` and `ignored-car-2`, and the zone `unmasked`."""
    objects = camera["objects"]
    rules = _ignored_areas(objects["mask"], [], camera, notes)
    for label in _tracked(classes):
        rules |= _ignored_areas(objects["filters"][label]["mask"], [label], camera, notes)
    return rules | _unmasked_zones(camera, notes)


def _ignored_areas(masks: Setting, classes: list[str], camera: Setting, notes: list[str]) -> Rules:
    name, areas = "-".join(["ignored", *classes]), list[_Polygon]()
    try:
        for each in _read_masks(masks, camera, notes):
            areas += [each] if _is_valid(each) else _outlines(_draw([each]), min_width=3)
    except ConfigError as error:
        notes.append(f"the masks of {', '.join(classes) or 'all objects'} are left out: {error}")
        return {}
    return _numbered(name, [{"kind": "ignore", "polygon": e, "classes": classes} for e in areas])


def _unmasked_zones(camera: Setting, notes: list[str]) -> Rules:
    try:
        masks = _read_masks(camera["motion"]["mask"], camera, notes)
        areas = _outlines(1 - _draw(masks), _MIN_WIDTH) if masks else []
    except ConfigError as error:
        notes.append(f"the motion masks are left out: {error}")
        return {}
    rules = _numbered(_UNMASKED, [{"kind": "zone", "polygon": e, "classes": []} for e in areas])
    if rules:
        notes.append(f"to ignore what its motion masks cover, limit alerts to: {', '.join(rules)}")
    elif masks:
        notes.append("the motion masks are left out: they cover the whole picture")
    return rules


def _numbered(name: str, rules: Sequence[dict[str, object]]) -> Rules:
    return {name if n == 1 else f"{name}-{n}": rule for n, rule in enumerate(rules, 1)}


def _read_masks(masks: Setting, camera: Setting, notes: list[str]) -> list[_Polygon]:
    if isinstance(masks.effective.value, dict):  # since 0.18
        active = [each for each in masks.items().values() if each["enabled"].switch(default=True)]
        texts = [each["coordinates"].text() for each in active]
    else:
        texts = masks.texts()
    return [polygon for each in texts if (polygon := _read_polygon(each, camera, "a mask", notes))]


def _read_polygon(text: str, camera: Setting, what: str, notes: list[str]) -> _Polygon:
    """Coordinates are shares of the picture since 0.14, and were pixels of the detect stream.

    The result is the part within the picture, and empty if there is none.
    """
    try:
        points = np.array(text.split(","), dtype=float).reshape(-1, 2)
    except ValueError:
        points = np.empty((0, 2))
    if len(points) < 3 or not np.isfinite(points).all():
        raise ConfigError("write the coordinates as x,y of at least three corners")
    advice = "check it"
    if points.max() >= 2:
        size = _detect_size(camera, "the coordinates")
        points /= np.maximum(size, 1)
        advice = (
            f"if it was not drawn for {size[0]:.0f}x{size[1]:.0f}, change detect.width and "
            "detect.height"
        )
    if np.abs(points - 0.5).max() > 0.5 + _MAX_OVERHANG:
        notes.append(f"{what} reaches beyond the picture, and is cut at its border: {advice}")
        points = _cut_at_border(points.clip(-_GRID, _GRID))
    corners = [(x, y) for x, y in points.clip(0, 1).round(4).tolist()]
    return [each for at, each in enumerate(corners) if each != corners[at - 1]] or corners


def _cut_at_border(points: NDArray[np.float64]) -> NDArray[np.float64]:
    """By Sutherland and Hodgman. Moving the corners inside would turn the sloping edges."""
    for axis, border, inwards in ((0, 0, 1), (0, 1, -1), (1, 0, 1), (1, 1, -1)):
        kept = []
        for before, point in zip(np.roll(points, 1, axis=0), points, strict=True):
            was, now = ((each[axis] - border) * inwards for each in (before, point))
            if was * now < 0:
                kept.append(before + (point - before) * was / (was - now))
            if now >= 0:
                kept.append(point)
        points = np.array(kept).reshape(-1, 2)
    return points


def _is_valid(polygon: _Polygon) -> bool:
    try:
        parse_rule("zone", {"kind": "zone", "polygon": polygon})
    except ConfigError:
        return False
    return True


def _draw(polygons: Sequence[_Polygon]) -> NDArray[np.uint8]:
    picture = np.zeros((_GRID + 1, _GRID + 1), np.uint8)
    for each in polygons:
        cv2.fillPoly(picture, [(np.array(each) * _GRID).round().astype(np.int32)], (1,))
    return picture


def _outlines(picture: NDArray[np.uint8], min_width: int) -> list[_Polygon]:
    """The areas of a picture, the largest first. A zone has no holes, so a slit leads to each."""
    kernel = np.ones((min_width, min_width), np.uint8)
    area = cv2.morphologyEx(picture, cv2.MORPH_OPEN, kernel, borderValue=(0,))
    contours, tree = cv2.findContours(area, cv2.RETR_CCOMP, cv2.CHAIN_APPROX_SIMPLE)
    for hole in (each for at, each in enumerate(contours) if tree[0][at][3] >= 0):
        x, y = min(hole[:, 0].tolist(), key=lambda point: point[1])
        top = max(np.flatnonzero(area[:y, x] == 0).tolist(), default=0)
        area[top : y + 2, x - 1 : x + 2] = 0
    contours, _ = cv2.findContours(area, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    large = [each for each in contours if cv2.contourArea(each) > _GRID]
    return [_simplify(each) for each in sorted(large, key=cv2.contourArea, reverse=True)]


def _simplify(contour: cv2.typing.MatLike) -> _Polygon:
    for tolerance in (1.5, 1, 2, 3, 4, 6, 8):
        corners = cv2.approxPolyDP(contour, tolerance, closed=True)[:, 0]
        corners[corners >= _GRID - 2] = _GRID  # whoever is cut off by the border stands on it
        if _is_valid(polygon := [(x / _GRID, y / _GRID) for x, y in corners.tolist()]):
            return polygon
    raise ConfigError("the shape has too many corners: draw a simpler zone")
