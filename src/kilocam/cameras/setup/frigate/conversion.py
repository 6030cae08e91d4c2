"""Turns Frigate's settings into requests for the API. It connects to nothing."""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from kilocam.cameras.setup.frigate.addresses import FrigateAddresses
from kilocam.cameras.setup.frigate.areas import (
    Rules,
    convert_classes,
    convert_filters,
    convert_masks,
    convert_zones,
    place_rules,
)
from kilocam.cameras.setup.frigate.filters import VideoFilters
from kilocam.cameras.setup.frigate.picture_changes import follow_filters
from kilocam.cameras.setup.frigate.settings_file import Setting, read_settings
from kilocam.core import DAY_US, SECOND_US, ConfigError
from kilocam.fleet.camera_details import convert_id

_EVENT_DAYS, _MARGIN_S = 10, 5
"""Frigate's defaults."""
_MAX_MARGIN_S = 600
_MAX_DAYS = 36_500


@dataclass(frozen=True, slots=True, kw_only=True)
class FrigateCamera:
    """A converted camera, or the `problem` that prevents that."""

    id: str
    problem: str = ""
    fields: Mapping[str, object] = field(default_factory=dict, repr=False)
    """For `add_camera`, with the password."""
    retention_us: Mapping[str, int] = field(default_factory=dict)
    """By the names of `change_retention_rule`."""
    rules: Rules = field(default_factory=dict)
    notes: tuple[str, ...] = ()


def convert_settings(
    data: bytes, environment: Mapping[str, str], *, max_cameras: float = math.inf
) -> tuple[list[FrigateCamera], list[str]]:
    """The cameras, and the other keys that are left out; raises `ConfigError`."""
    top = read_settings(data)
    if len(top["cameras"].items()) > max_cameras:
        raise ConfigError(f"the file has over {max_cameras} cameras: use `kilocam camera import`")
    addresses, cameras = FrigateAddresses(top, environment), list[FrigateCamera]()
    groups = {name: each["cameras"].texts() for name, each in top["camera_groups"].items().items()}
    by_stream = defaultdict[str, list[VideoFilters]](list)
    for camera in top["cameras"].items().values():
        with suppress(ConfigError):
            url, filters = addresses.filters(camera.over(top), "detect")
            by_stream[url].append(filters)
    for name, camera in top["cameras"].items().items():
        try:
            if any(each.id == convert_id(name) for each in cameras):
                raise ConfigError(f"the name {name} is too close to another one: rename it")
            member_of = [group for group, members in groups.items() if name in members]
            cameras.append(_convert_camera(name, camera.over(top), member_of, addresses, by_stream))
        except ConfigError as error:
            cameras.append(FrigateCamera(id=convert_id(name), problem=str(error)))
    top["cameras"].mark_used()
    top["version"].mark_used()
    for name, each in top["environment_vars"].items().items():
        if name.startswith("FRIGATE_"):
            each.mark_used()
    if isinstance(top["lpr"].value, dict):
        top["lpr"]["known_plates"].mark_used()  # by `convert_known_plates`
    return cameras, _unused_keys(top)


def _convert_camera(
    name: str,
    camera: Setting,
    groups: list[str],
    addresses: FrigateAddresses,
    filters_by_stream: Mapping[str, Sequence[VideoFilters]],
) -> FrigateCamera:
    notes: list[str] = []
    urls = addresses.of_camera(camera, notes)
    stream, detected = addresses.filters(camera, "detect")
    recorded = addresses.filters(camera, "record")[1]
    picture = follow_filters(detected, recorded, filters_by_stream[stream], notes)
    retention_us = _convert_retention(camera, notes)
    if not retention_us:
        notes.append("Frigate does not record it, and Kilocam would: switch it on if you want that")
    classes = convert_classes(camera["objects"]["track"], notes)
    fields = {
        **urls,
        "name": camera["friendly_name"].text() or name.replace("_", " "),
        "enabled": camera["enabled"].switch(default=True) and bool(retention_us),
        "groups": groups,
        "classes": classes,
        **({"rotation": picture.rotation} if picture.rotation else {}),
        **convert_filters(camera, classes, picture, notes),
    }
    rules = convert_masks(camera, classes, notes) | convert_zones(camera, notes)
    rules = place_rules(rules, picture, notes)
    if unused := _unused_keys(camera):
        notes.append(f"left out: {', '.join(unused)}")
    return FrigateCamera(
        id=convert_id(name),
        fields=fields,
        retention_us=retention_us,
        rules=rules,
        notes=tuple(dict.fromkeys(notes)),
    )


def _convert_retention(camera: Setting, notes: list[str]) -> dict[str, int]:
    """Empty if Frigate stores no footage. Of several times for events, the longest counts.

    Kilocam cannot keep footage by its motion. So it keeps all of it for as long as Frigate kept any
    footage without an event.
    """
    record, clips = camera["record"], camera["clips"]
    events = [clips] if clips["enabled"].switch(default=False) else []  # 0.8
    all_days = motion_days = 0.0
    if record["enabled"].switch(default=False):
        days = record["retain"]["days"].number(record["retain_days"].number())  # before 0.17
        keeps_all = record["retain"]["mode"].text() in ("", "all")
        all_days = max(record["continuous"]["days"].number(), days if keeps_all else 0)
        motion_days = max(record["motion"]["days"].number(), days)
        if record["events"].items():  # before 0.15
            events.append(record["events"])
        if not events or record["alerts"].items() or record["detections"].items():
            events += [record["alerts"], record["detections"]]
    event_days = max((_event_days(each["retain"]) for each in events), default=0)
    if motion_days > all_days:
        all_days = motion_days
        notes.append("Frigate kept only footage with motion that long: Kilocam needs more space")
    if not all_days and not event_days:
        return {}

    def margin_us(key: str) -> int:
        seconds = max(each[key].number(_MARGIN_S) for each in events)
        return round(min(seconds, _MAX_MARGIN_S)) * SECOND_US

    all_days = all_days or min(1, event_days)  # analysis needs the footage to find the events
    return {
        "keep": _days_us(all_days),
        "keep_events": _days_us(event_days) if event_days > all_days else 0,
        "before_event": margin_us("pre_capture"),
        "after_event": margin_us("post_capture"),
    }


def _event_days(retain: Setting) -> float:
    days = retain["days"].number(retain["default"].number(_EVENT_DAYS))
    return max([days, *(each.number() for each in retain["objects"].items().values())])


def _days_us(days: float) -> int:
    return max(1, round(min(days, _MAX_DAYS) * DAY_US / SECOND_US)) * SECOND_US


def _unused_keys(section: Setting) -> list[str]:
    """A slip such as `{password:secret}` makes a key of a value, so keys end at a colon."""
    return [".".join(key.partition(":")[0] for key in path) for path in section.unused()]
