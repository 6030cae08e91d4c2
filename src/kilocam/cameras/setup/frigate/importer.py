"""Adds the cameras of Frigate's settings file through the API, for the command and the web UI."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from http import HTTPStatus
from typing import Any, cast

from kilocam.cameras.setup.frigate.conversion import FrigateCamera
from kilocam.cameras.setup.frigate.import_report import FrigateRow
from kilocam.cameras.setup.frigate.known_plates import convert_known_plates
from kilocam.cameras.setup.frigate.settings_file import read_settings
from kilocam.core import format_duration, parse_duration, redact_camera_url
from kilocam.core.types.object_limits import format_limits
from kilocam.core.types.plates import plate_key
from kilocam.core.types.rotation import rotate_rule
from kilocam.fleet.access import Problem
from kilocam.fleet.removed_cameras import find_successor

_REFUSALS = (HTTPStatus.CONFLICT, HTTPStatus.UNPROCESSABLE_ENTITY)
_RETENTION = "/v1/retention/rules"
_PLATE_LISTS, _LIST_ID, _LIST_NAME = "/v1/plate-lists", "frigate", "Frigate"
_PLATES = "known plates"


@dataclass(frozen=True, slots=True)
class FrigateImporter:
    """Blocks. `Any` is JSON of the API.

    Attributes:
        call: takes the method, the path as OpenAPI has it, and all fields; raises `Problem`.
        dry_run: nothing is stored.
        may_shorten: existing cameras may get a shorter retention.
        same_camera: a camera with the id of a removed one continues it. Else it gets another id.
    """

    call: Callable[..., Any]
    _: KW_ONLY
    dry_run: bool
    may_shorten: bool = False
    same_camera: bool = False

    def run(self, cameras: Sequence[FrigateCamera], data: bytes) -> Iterator[FrigateRow]:
        """Import the converted cameras, and the known plates in the file."""
        urls = {each["id"]: _comparable(each["url"]) for each in self._existing_cameras()}
        cameras = self._avoid_removed_ids(cameras)
        named = {each.id for each in cameras}
        # Addresses with hidden parts may differ in them.
        other_ids = {url: id_ for id_, url in urls.items() if id_ not in named and "***" not in url}
        retention = self.call("GET", _RETENTION)
        rules = {each["camera"]: each["rule"] for each in retention["items"]}
        for camera in cameras:
            url = _comparable(str(camera.fields.get("url", "")))
            id_ = camera.id if camera.id in urls else other_ids.get(url, camera.id)
            try:
                if camera.problem or urls.get(id_, url) != url:
                    taken = "a camera with another address has this id: rename one"
                    yield FrigateRow(id=id_, result="refused", text=camera.problem or taken)
                elif id_ in urls:
                    yield self._complete(id_, camera, rules.get(id_, retention["default"]))
                else:
                    yield self._add(camera, retention["items"])
            except Problem as error:
                yield _refusal(id_, error)
        try:
            yield from self._import_plates(data)
        except Problem as error:
            yield _refusal(_PLATES, error)

    def _avoid_removed_ids(self, cameras: Sequence[FrigateCamera]) -> Sequence[FrigateCamera]:
        removed = {each["id"] for each in self.call("GET", "/v1/removed-cameras")["items"]}

        def avoid(camera: FrigateCamera) -> FrigateCamera:
            if self.same_camera:
                return replace(camera, fields={**camera.fields, "same_camera": True})
            note = f"a removed camera has the id {camera.id}, and keeps its footage and viewers"
            id_ = find_successor(camera.id, removed)
            return replace(camera, id=id_, notes=(*camera.notes, note))

        return [avoid(each) if each.id in removed else each for each in cameras]

    def _existing_cameras(self) -> Iterator[Any]:
        query: dict[str, str] | None = {}
        while query is not None:
            page = self.call("GET", "/v1/cameras", **query)
            yield from page["items"]
            query = {"cursor": page["next_cursor"]} if page["next_cursor"] else None

    def _import_plates(self, data: bytes) -> Iterator[FrigateRow]:
        """Add the known plates that the list lacks; its other entries stay."""
        entries, notes = convert_known_plates(read_settings(data))
        if not entries and not notes:
            return
        path, name, present = _PLATE_LISTS + "/{id}", _LIST_NAME, []
        if any(each["id"] == _LIST_ID for each in self.call("GET", _PLATE_LISTS)["items"]):
            found = self.call("GET", path, id=_LIST_ID)
            name, present = found["name"], found["entries"] + found.get("inactive_entries", [])
        keys = {plate_key(each["plate"]) for each in present}
        added = [each for each in entries if plate_key(each["plate"]) not in keys]
        if added and not self.dry_run:
            self.call("PUT", path, id=_LIST_ID, name=name, entries=present + added)
        yield FrigateRow(
            id=_PLATES,
            result="",
            text=f"{len(added)} added to the list {name}",
            details=[*(f"{each['plate']}: {each['name']}" for each in added), *notes],
        )

    def _add(self, camera: FrigateCamera, rules: Sequence[Any]) -> FrigateRow:
        fields: Mapping[str, Any] = camera.fields
        retention_us, kept = dict(camera.retention_us), []
        kept_us = dict(retention_us)
        for each in () if self.may_shorten else rules:
            for name in kept_us if each["group"] in fields["groups"] else ():
                if kept_us[name] < parse_duration(each["rule"][name]):
                    kept_us[name] = parse_duration(each["rule"][name])
                    retention_us.pop(name, None)
                    kept.append(f"{name} follows the longer rule of the group {each['group']}")
        if not self.dry_run:
            self.call("POST", "/v1/cameras", id=camera.id, **fields)
        return FrigateRow(
            id=camera.id,
            result="added",
            text=redact_camera_url(str(fields["url"])),
            details=[
                *(() if fields["enabled"] else ["switched off"]),
                *_retention_lines(kept_us),
                *(
                    [f"the picture is turned by {fields['rotation']}° clockwise"]
                    if "rotation" in fields
                    else ()
                ),
                *(
                    f"{name}: {redact_camera_url(str(fields[name]))}"
                    for name in ("detect_url", "onvif_url")
                    if fields[name]
                ),
                *_limit_lines(camera, "check it in the camera's form, because detectors differ"),
                *self._store(camera.id, retention_us, camera.rules),
                *kept,
                *camera.notes,
            ],
        )

    def _complete(self, id_: str, camera: FrigateCamera, present: Mapping[str, str]) -> FrigateRow:
        """Add what an existing camera lacks; its settings and its rules stay."""
        stored_rotation = self.call("GET", "/v1/cameras/{id}", id=id_).get("rotation", 0)
        changes, kept = {}, _limit_lines(camera, "only a new camera gets it")
        if stored_rotation != camera.fields.get("rotation", 0):
            kept.append(f"its rotation stays {stored_rotation}°: change it in the camera's form")
        for name, wanted_us in camera.retention_us.items():
            present_us = parse_duration(present[name])
            if wanted_us < present_us and not self.may_shorten:
                ways = "in Settings, or with --shorten-retention"
                kept.append(f"{name} stays {present[name]}: shorten it {ways}")
            elif wanted_us != present_us:
                changes[name] = wanted_us
        paths = ("/v1/cameras/{id}/" + each for each in ("rules", "ignored-areas"))
        known = {e["name"] for path in paths for e in self.call("GET", path, id=id_)["items"]}
        degrees = stored_rotation - cast("int", camera.fields.get("rotation", 0))
        rules = {
            n: rotate_rule(rule, degrees) for n, rule in camera.rules.items() if n not in known
        }
        kept_us = {name: parse_duration(present[name]) for name in camera.retention_us} | changes
        stored = self._store(id_, changes, rules)
        details = [*_retention_lines(kept_us), *stored, *kept, *camera.notes]
        return FrigateRow(
            id=id_, result="changed" if changes or rules else "unchanged", text="", details=details
        )

    def _store(
        self, id_: str, retention_us: Mapping[str, int], rules: Mapping[str, Any]
    ) -> list[str]:
        times = {name: format_duration(us) if us else "0s" for name, us in retention_us.items()}
        if not self.dry_run:
            if times:
                self.call("PATCH", _RETENTION, camera=id_, **times)
            for name, rule in rules.items():
                path, body = "rules", dict(rule)
                if rule["kind"] == "ignore":
                    path = "ignored-areas"
                    del body["kind"]
                self.call("PUT", "/v1/cameras/{id}/" + path + "/{name}", id=id_, name=name, **body)
        return [f"zones and rules: {', '.join(rules)}"] if rules else []


def _refusal(id_: str, error: Problem) -> FrigateRow:
    """Any other problem, such as a missing permission, ends the import."""
    if error.status not in _REFUSALS:
        raise error
    return FrigateRow(id=id_, result="refused", text=str(error))


def _comparable(url: str) -> str:
    return re.sub(r"^(rtsp://[^/?]+):554\b", r"\1", redact_camera_url(url))


def _limit_lines(camera: FrigateCamera, advice: str) -> list[str]:
    fields = camera.fields
    return [
        f"{title} {format_limits(cast('dict[str, float]', fields[name]))}: {advice}"
        for name, title in (("min_score", "least score"), ("min_area", "least size"))
        if name in fields
    ]


def _retention_lines(kept_us: Mapping[str, int]) -> list[str]:
    """What the camera will keep."""
    if not kept_us:
        return []
    times = {name: format_duration(us) if us else "0s" for name, us in kept_us.items()}
    line = f"it keeps all footage for {times['keep']}"
    if kept_us["keep_events"] > kept_us["keep"]:
        line += (
            f", and its events for {times['keep_events']}, from {times['before_event']} before to "
            f"{times['after_event']} after each"
        )
    return [line]
