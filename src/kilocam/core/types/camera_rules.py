"""Rules of a camera, and the parser for their definitions.

A rule is stored as JSON (`definition`). `parse_rule` checks it when the rule is saved, and reads it
where the rule is applied. Zones are rules, too; other rules refer to them by name.
"""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from typing import Any, get_args
from zoneinfo import ZoneInfo

from kilocam.core.errors import ConfigError
from kilocam.core.ids import check_id
from kilocam.core.types.geometry import (
    Box,
    Homography,
    Point,
    area,
    edges,
    is_convex,
    overlaps,
    segments_touch,
    side_of_line,
)
from kilocam.core.types.rotation import RotatedMask

Redactions = tuple[RotatedMask | tuple[Point, ...] | str, ...]
"""Hidden parts of pictures: polygons, and names from `BLUR_TARGETS` for moving objects."""
REDACT_ALL: Redactions = (((0.0, 0.0), (1.0, 0.0), (1.0, 1.0), (0.0, 1.0)),)
"""Hides the whole picture, for cameras whose masks are unknown."""
MAX_CORNERS = 64
MAX_SECONDS = 86_400.0
MAX_LEFT_OBJECT_SECONDS = 600.0
"""Each change of an event searches this time for people near the object."""
_MIN_AREA = 1e-5
"""Share of the picture."""
_MIN_GROUND_M2 = 0.01
_MIN_GROUND_SIDE_M = 0.05
_MIN_LINE_LENGTH = 0.002
"""Share of the picture's sides."""
DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_DAY_MINUTES = 24 * 60


@dataclass(frozen=True, slots=True, kw_only=True)
class Zone:
    """A part of the picture."""

    polygon: tuple[Point, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Mask:
    """An area of the picture that is hidden from viewers."""

    polygon: tuple[Point, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Ignore:
    """An area of the picture in which objects are not detected."""

    polygon: tuple[Point, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Blur:
    """Moving objects that are hidden from viewers."""

    hides: tuple[str, ...]
    """Names from `BLUR_TARGETS`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Line:
    """Counts line crossings by direction; left and right are as seen from the first point."""

    first: Point
    second: Point


@dataclass(frozen=True, slots=True, kw_only=True)
class Loitering:
    """An object stays in a zone for some time."""

    zone: str
    seconds: float


@dataclass(frozen=True, slots=True, kw_only=True)
class LeftObject:
    """An object stays in a zone with no person near it."""

    zone: str
    seconds: float
    reach: float
    """Distance in widths of a person, about half a metre each."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Crowd:
    """At least `count` objects are in a zone at once."""

    zone: str
    count: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Speed:
    """An object is faster than a limit, measured in an area whose size on the ground is known."""

    image: tuple[Point, ...]
    plane: Homography
    above_kmh: float


RuleCondition = Zone | Mask | Ignore | Blur | Line | Loitering | LeftObject | Crowd | Speed
KINDS: Mapping[str, type[RuleCondition]] = {
    "zone": Zone, "line": Line, "loitering": Loitering, "left_object": LeftObject,
    "crowd": Crowd, "speed": Speed, "mask": Mask, "blur": Blur, "ignore": Ignore,
}  # fmt: skip
assert set(KINDS.values()) == set(get_args(RuleCondition))
_FIELDS: Mapping[str, tuple[str, ...]] = {
    "zone": ("polygon",),
    "mask": ("polygon",),
    "ignore": ("polygon",),
    "blur": ("hides",),
    "line": ("line",),
    "loitering": ("zone", "seconds"),
    "left_object": ("zone", "seconds", "reach"),
    "crowd": ("zone", "count"),
    "speed": ("image", "ground", "above_kmh"),
}
REDACTION_KINDS = ("mask", "blur")
"""Kinds that hide parts of pictures from viewers; they have no classes and no schedule."""
IGNORE_KIND = "ignore"
KINDS_WITHOUT_HITS = (*REDACTION_KINDS, IGNORE_KIND)
BLUR_TARGETS = ("heads", "people", "plates", "vehicles")
_DEFAULTS: Mapping[str, object] = {"reach": 3.0}
_LEFT_OBJECT_CLASSES = ("backpack", "suitcase", "handbag")


@dataclass(frozen=True, slots=True, kw_only=True)
class Hours:
    """Hours on some weekdays; if the end is before the start, it is on the next day."""

    days: frozenset[int]
    """0 is Monday."""
    from_minute: int
    to_minute: int

    def contain(self, moment: datetime) -> bool:
        """Whether a local time is within these hours."""
        minute, day = moment.hour * 60 + moment.minute, moment.weekday()
        if self.from_minute < self.to_minute:
            return day in self.days and self.from_minute <= minute < self.to_minute
        before = (day - 1) % 7 in self.days and minute < self.to_minute
        return before or (day in self.days and minute >= self.from_minute)


@dataclass(frozen=True, slots=True, kw_only=True)
class Schedule:
    """When a rule is active, in local time; always if there are no hours."""

    zone: tzinfo = UTC
    hours: tuple[Hours, ...] = ()

    def holds(self, at_us: int) -> bool:
        """Whether the rule is active at a time."""
        if not self.hours:
            return True
        moment = datetime.fromtimestamp(at_us // 1_000_000, self.zone)
        return any(each.contain(moment) for each in self.hours)


@dataclass(frozen=True, slots=True)
class ParcelArea:
    """A zone that names the class `package`, and so is watched for parcels."""

    polygon: tuple[Point, ...]
    schedule: Schedule = Schedule()
    since_us: int = 0
    """When it was drawn or last changed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    """One rule of a camera."""

    name: str
    version: int
    kind: str
    test: RuleCondition
    classes: frozenset[str]
    """Classes or groups of objects; empty for all."""
    schedule: Schedule

    @property
    def zone(self) -> str | None:
        """The name of the zone that the rule uses."""
        return self.test.zone if isinstance(self.test, Loitering | LeftObject | Crowd) else None


def parse_rule(name: str, definition: Mapping[str, Any], version: int = 0) -> Rule:
    """Parse and check the JSON definition of a rule.

    Raises:
        ConfigError: the definition is not valid; names the part and what to change.
    """
    check_id("rule", name)
    kind = str(definition.get("kind"))
    if kind not in KINDS:
        raise ConfigError(f"rule {name!r}: kind {kind!r} is not one of {', '.join(KINDS)}")
    allowed = {"kind", *_FIELDS[kind]} | (
        set() if kind in REDACTION_KINDS else {"classes", "schedule"}
    )
    for field in sorted(set(definition) - allowed):
        raise ConfigError(
            f"rule {name!r}: {field} does not belong to the kind {kind}: leave it out"
        )
    given = {**_DEFAULTS, **definition}
    for field in _FIELDS[kind]:
        if field not in given:
            raise ConfigError(f"rule {name!r}: the kind {kind} needs {field}")
    try:
        test = _test(kind, given)
        schedule = parse_schedule(given.get("schedule") or {})
        classes = frozenset(map(str, given.get("classes") or ()))
    except ConfigError as error:
        raise ConfigError(f"rule {name!r}: {error}") from None
    if kind == "left_object":
        classes = classes or frozenset(_LEFT_OBJECT_CLASSES)
    return Rule(
        name=name, version=version, kind=kind, test=test, classes=classes, schedule=schedule
    )


def parse_schedule(given: Mapping[str, Any]) -> Schedule:
    """`{"time_zone": "Europe/Berlin", "hours": [{"days": ["mon"], "from": "08:00", "to": …}]}`.

    Raises:
        ConfigError: a part is not valid.
    """
    hours = tuple(_hours(each) for each in given.get("hours") or ())
    return Schedule(zone=_time_zone(str(given.get("time_zone") or "UTC")), hours=hours)


def check_references(rule: Rule, others: Collection[Rule]) -> None:
    """Check that a rule's zone exists, and that no other rule uses the rule itself as a zone.

    Raises:
        ConfigError: names the missing zone, or the rules that use this one.
    """
    zones = sorted(o.name for o in others if isinstance(o.test, Zone) and o.name != rule.name)
    if rule.zone is not None and rule.zone not in zones:
        known = f"the camera has {', '.join(zones)}" if zones else "the camera has none yet"
        raise ConfigError(
            f"rule {rule.name!r}: zone {rule.zone!r} does not exist: {known}; draw it first as a "
            "rule of the kind zone"
        )
    if not isinstance(rule.test, Zone) and (users := rules_using_zone(rule.name, others)):
        raise ConfigError(
            f"rule {rule.name!r} is the zone of {', '.join(users)} and must stay a zone: remove "
            "those rules or give them another zone first"
        )


def touches_mask(box: Box, redactions: Redactions) -> bool:
    """Whether a mask overlaps a box; blurs have no area, and do not count."""
    return any(overlaps(each, box) for each in redactions if not isinstance(each, str))


def rules_using_zone(zone: str, rules: Collection[Rule]) -> list[str]:
    """Names of the rules that use a zone."""
    return sorted(rule.name for rule in rules if rule.zone == zone)


def _test(kind: str, given: Mapping[str, Any]) -> RuleCondition:
    match kind:
        case "zone":
            return Zone(polygon=_polygon("polygon", given["polygon"]))
        case "mask":
            return Mask(polygon=_polygon("polygon", given["polygon"]))
        case "ignore":
            return Ignore(polygon=_polygon("polygon", given["polygon"]))
        case "blur":
            return _blur(given["hides"])
        case "line":
            first, second = _points("line", given["line"], 2)
            if math.dist(first, second) < _MIN_LINE_LENGTH:
                raise ConfigError(
                    f"line: its points are less than {_MIN_LINE_LENGTH:.1%} of the picture apart: "
                    "draw a longer one"
                )
            return Line(first=first, second=second)
        case "loitering":
            seconds = _number("seconds", given["seconds"], 1, MAX_SECONDS)
            return Loitering(zone=str(given["zone"]), seconds=seconds)
        case "left_object":
            return LeftObject(
                zone=str(given["zone"]),
                seconds=_number("seconds", given["seconds"], 1, MAX_LEFT_OBJECT_SECONDS),
                reach=_number("reach", given["reach"], 0, 100),
            )
        case "crowd":
            count = _number("count", given["count"], 2, 1000)
            return Crowd(zone=str(given["zone"]), count=math.ceil(count))
        case _:
            return _speed(given)


def _blur(hides: Sequence[Any]) -> Blur:
    if not hides or not set(hides) <= set(BLUR_TARGETS):
        raise ConfigError(f"hides: {list(hides)} was given: name some of {', '.join(BLUR_TARGETS)}")
    return Blur(hides=tuple(each for each in BLUR_TARGETS if each in hides))


def _speed(given: Mapping[str, Any]) -> Speed:
    image = _points("image", given["image"], 4)
    ground = _points("ground", given["ground"], 4, most=100_000.0)
    for field, corners in (("image", image), ("ground", ground)):
        if not is_convex(corners):
            raise ConfigError(
                f"{field}: the four points are no convex quadrilateral: give them in the order "
                "around it, no three of them in a line"
            )
    for field, corners, least in (("image", image, _MIN_AREA), ("ground", ground, _MIN_GROUND_M2)):
        if area(corners) < least:
            raise ConfigError(f"{field}: the four points are too close together: move them apart")
    sides = (math.dist(a, b) for a, b in zip(ground, (*ground[1:], ground[0]), strict=True))
    if min(sides) < _MIN_GROUND_SIDE_M:
        raise ConfigError(
            f"ground: a side is shorter than {_MIN_GROUND_SIDE_M:g} m: check the unit, metres"
        )
    above = _number("above_kmh", given["above_kmh"], 0, 1000)
    return Speed(image=image, plane=Homography.from_points(image, ground), above_kmh=above)


def _points(
    field: str, given: Sequence[Any], count: int | None = None, most: float | None = None
) -> tuple[Point, ...]:
    if count is not None and len(given) != count:
        raise ConfigError(f"{field}: {len(given)} points were given: give {count}")
    points = []
    for number, each in enumerate(given, start=1):
        if len(each) != 2:
            raise ConfigError(f"{field}: point {number} has {len(each)} numbers: give x and y")
        x, y = float(each[0]), float(each[1])
        if most is None and not (0 <= x <= 1 and 0 <= y <= 1):
            raise ConfigError(
                f"{field}: point {number} ({x:g}, {y:g}) lies outside the picture: x and y are "
                "fractions of it, from 0 to 1"
            )
        if most is not None and not (abs(x) <= most and abs(y) <= most):
            raise ConfigError(f"{field}: point {number} is over {most:g} m away")
        points.append((x, y))
    return tuple(points)


def _polygon(field: str, given: Sequence[Any]) -> tuple[Point, ...]:
    corners = _points(field, given)
    if not 3 <= len(corners) <= MAX_CORNERS:
        raise ConfigError(f"{field}: {len(corners)} corners were given: give 3 to {MAX_CORNERS}")
    if crossed := _crossed(corners):
        one, other = crossed
        raise ConfigError(
            f"{field}: it crosses itself, the edge after corner {one} meets the one after corner "
            f"{other}: give the corners in the order around it"
        )
    if area(corners) < _MIN_AREA:
        raise ConfigError(
            f"{field}: it covers less than {_MIN_AREA:.3%} of the picture: draw a larger one"
        )
    return corners


def _crossed(corners: Sequence[Point]) -> tuple[int, int] | None:
    """The numbers, from 1, of two edges that cross; None if there are none."""
    sides, count = list(edges(corners)), len(corners)
    for one, (a, b) in enumerate(sides):
        for other in range(one + 1, count):
            c, d = sides[other]
            if other == one + 1:
                meets = _folded(a, b, d)
            elif other - one == count - 1:
                meets = _folded(b, a, c)
            else:
                meets = segments_touch(a, b, c, d)
            if meets:
                return one + 1, other + 1
    return None


def _folded(before: Point, corner: Point, after: Point) -> bool:
    """Whether two edges that share a corner overlap."""
    straight = side_of_line(before, corner, after) == 0
    return (
        straight
        and (
            (before[0] - corner[0]) * (after[0] - corner[0])
            + (before[1] - corner[1]) * (after[1] - corner[1])
        )
        >= 0
    )


def _number(field: str, given: Any, least: float, most: float) -> float:
    # `Any`: a JSON value whose type the API's schema or an earlier check has verified.
    value = float(given)
    if not least <= value <= most:
        raise ConfigError(f"{field}: {value:g} is not possible: give {least:g} to {most:g}")
    return value


def _hours(given: Mapping[str, Any]) -> Hours:
    if not {"days", "from", "to"} <= set(given) or not given["days"]:
        raise ConfigError(
            "schedule: each entry needs days, from and to, such as ['mon', 'fri'], '22:00', '06:00'"
        )
    for day in given["days"]:
        if day not in DAYS:
            raise ConfigError(f"schedule: day {day!r} is not one of {', '.join(DAYS)}")
    from_minute, to_minute = _minute(str(given["from"])), _minute(str(given["to"]))
    if from_minute in (to_minute, _DAY_MINUTES):
        raise ConfigError(
            f"schedule: from {given['from']} to {given['to']} is empty: a whole day is "
            "from 00:00 to 24:00"
        )
    days = frozenset(DAYS.index(day) for day in given["days"])
    return Hours(days=days, from_minute=from_minute, to_minute=to_minute)


def _minute(text: str) -> int:
    hour, _, minute = text.partition(":")
    if not (len(text) == 5 and hour.isdecimal() and minute.isdecimal()):
        raise ConfigError(f"schedule: {text!r} is no time of day: write it as 08:30")
    total = int(hour) * 60 + int(minute)
    if int(minute) > 59 or total > _DAY_MINUTES:
        raise ConfigError(f"schedule: {text!r} is no time of day: from 00:00 to 24:00")
    return total


def _time_zone(name: str) -> tzinfo:
    if name == "UTC":  # works without the machine's time zone database
        return UTC
    try:
        return ZoneInfo(name)
    except KeyError, ValueError, OSError:
        raise ConfigError(
            f"schedule: time zone {name!r} is not known on this machine: give an IANA name such "
            "as Europe/Berlin (on a machine without any, install its package tzdata)"
        ) from None
