"""`kilocam camera import`: adds the cameras of a CSV list, or of Frigate's settings file."""

import os
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kilocam.cli.api_client import ApiClient, ServerError, one_line
from kilocam.cli.options import client_options, tenant_option
from kilocam.core import ConfigError, format_duration, parse_duration, redact_camera_url

if TYPE_CHECKING:
    from kilocam.cameras.setup.frigate.conversion import FrigateCamera

_FILE = click.Path(dir_okay=False, path_type=Path)
_CAMERAS_KEY = re.compile(rb'^cameras:|"cameras"\s*:', re.MULTILINE)
_VARIABLE = re.compile(
    r"""^\s*(?:export\s+)?([\w.-]+) *= *(["']?)(.*?)\2(?: +#.*)? *$""", re.MULTILINE
)
_MAX_BYTES = 4 << 20
_CSV_S = 600.0
_REFUSALS = (HTTPStatus.CONFLICT, HTTPStatus.UNPROCESSABLE_ENTITY)
_RETENTION = "/v1/retention/rules"
_PLATE_LISTS, _LIST_ID, _LIST_NAME = "/v1/plate-lists", "frigate", "Frigate"


@click.command(name="import", epilog="\b\nExample:\n  kilocam camera import config.yml --dry-run")
@click.argument("file", type=_FILE)
@click.option("--dry-run", is_flag=True, help="Only show what would change.")
@click.option(
    "--env-file", type=_FILE, help="File with lines such as FRIGATE_RTSP_PASSWORD=secret."
)
@click.option(
    "--shorten-retention",
    is_flag=True,
    help="Let the file delete footage of existing cameras by a shorter retention.",
)
@click.option("--site", default="", help="Add the cameras of a CSV list at this site.")
@tenant_option
@client_options
def import_(
    file: Path,
    *,
    dry_run: bool,
    env_file: Path | None,
    shorten_retention: bool,
    site: str,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Add the cameras of FILE: Frigate's settings file (YAML or JSON), or a CSV list.

    From Frigate come streams, groups, zones, masks, retention and known plates; the command lists
    what it leaves out. You can repeat it. The exit status is 1 if a camera is refused.
    """
    data = _read(file)
    importer = _Importer(client, tenant, dry_run=dry_run, may_shorten=shorten_retention)
    if file.suffix.lower() in (".yml", ".yaml", ".json") or _CAMERAS_KEY.search(data):
        if site:
            raise ConfigError("--site needs a CSV list: import Frigate's settings at the site")
        lines = _read(env_file).decode("utf-8-sig", "replace").replace("\r", "") if env_file else ""
        variables = {name: value for name, _, value in _VARIABLE.findall(lines)}
        # As in Frigate. A file from elsewhere must not send other secrets to its addresses.
        exported = {name: e for name, e in os.environ.items() if name.startswith("FRIGATE_")}
        importer.import_frigate(data, exported | variables)
    else:
        importer.import_csv(data, site)
    counts = ", ".join(f"{count} {result}" for result, count in sorted(importer.results.items()))
    click.echo(f"\n{counts or 'no cameras'}{'; dry run, nothing was stored' if dry_run else ''}")
    if importer.results["refused"]:
        raise click.exceptions.Exit(1)


def _read(file: Path) -> bytes:
    try:
        with file.open("rb") as opened:
            data = opened.read(_MAX_BYTES + 1)
    except OSError as error:
        raise ConfigError(f"{file} cannot be read: {error.strerror}") from None
    if len(data) > _MAX_BYTES:
        raise ConfigError(f"{file} has over {_MAX_BYTES >> 20} MiB: choose the settings file")
    return data


def _comparable(url: str) -> str:
    return re.sub(r"^(rtsp://[^/?]+):554\b", r"\1", redact_camera_url(url))


class _Importer:
    """Prints a line for each camera. `Any` is JSON of the API."""

    def __init__(
        self, client: ApiClient, tenant: str | None, *, dry_run: bool, may_shorten: bool
    ) -> None:
        self._client = client
        self._tenant = tenant
        self._call = partial(client.call, query={"tenant": tenant})
        self._dry_run = dry_run
        self._may_shorten = may_shorten
        self.results = Counter[str]()

    def import_csv(self, data: bytes, site: str) -> None:
        query = {"tenant": self._tenant, "site": site or None}
        send = partial(
            self._call,
            "POST",
            "/v1/cameras.csv",
            content=data,
            headers={"Content-Type": "text/csv"},
            wait_s=_CSV_S,
        )
        report = send(query={**query, "dry_run": "true"})
        if not self._dry_run:
            if (loss := report["loss"]["text"]) and not self._may_shorten:
                raise ConfigError(f"{loss} To import it all the same, add --shorten-retention")
            report = send(query=query)
        for row in report["rows"]:
            self._report(
                row["id"] or f"line {row['line']}", row["result"], row["problem"], row["loss"]
            )
        for note in report["notes"]:
            click.echo(one_line(note))
        _print_left_out(report["ignored_columns"])

    def import_frigate(self, data: bytes, environment: Mapping[str, str]) -> None:
        from kilocam.cameras.setup.frigate.conversion import convert_settings  # loads OpenCV

        cameras, left_out = convert_settings(data, environment)
        existing = self._client.pages("/v1/cameras", tenant=self._tenant)
        urls = {each["id"]: _comparable(each["url"]) for each in existing}
        named = {each.id for each in cameras}
        # Addresses with hidden parts may differ in them.
        other_ids = {url: id_ for id_, url in urls.items() if id_ not in named and "***" not in url}
        retention = self._call("GET", _RETENTION)
        rules = {each["camera"]: each["rule"] for each in retention["items"]}
        for camera in cameras:
            url = _comparable(str(camera.fields.get("url", "")))
            id_ = camera.id if camera.id in urls else other_ids.get(url, camera.id)
            try:
                if camera.problem or urls.get(id_, url) != url:
                    taken = "a camera with another address has this id: rename one"
                    self._report(id_, "refused", camera.problem or taken)
                elif id_ in urls:
                    self._complete(id_, camera, rules.get(id_, retention["default"]))
                else:
                    self._add(camera, retention["items"])
            except ServerError as error:
                if error.status not in _REFUSALS:
                    raise
                self._report(id_, "refused", str(error))
        self._import_plates(data)
        _print_left_out(left_out)

    def _import_plates(self, data: bytes) -> None:
        """Add the known plates that the list lacks; its other entries stay."""
        from kilocam.cameras.setup.frigate.known_plates import convert_known_plates
        from kilocam.cameras.setup.frigate.settings_file import read_settings
        from kilocam.core.types.plates import plate_key

        entries, notes = convert_known_plates(read_settings(data))
        if not entries and not notes:
            return
        path, name, present = f"{_PLATE_LISTS}/{_LIST_ID}", _LIST_NAME, []
        if any(each["id"] == _LIST_ID for each in self._call("GET", _PLATE_LISTS)["items"]):
            found = self._call("GET", path)
            name, present = found["name"], found["entries"] + found.get("inactive_entries", [])
        keys = {plate_key(each["plate"]) for each in present}
        added = [each for each in entries if plate_key(each["plate"]) not in keys]
        try:
            if added and not self._dry_run:
                self._call("PUT", path, body={"name": name, "entries": present + added})
        except ServerError as error:
            if error.status not in _REFUSALS:
                raise
            self._report("known plates", "refused", str(error))
            return
        click.echo(one_line(f"known plates: {len(added)} added to the list {name}"))
        for line in (*(f"{each['plate']}: {each['name']}" for each in added), *notes):
            click.echo(f"  {one_line(line)}")

    def _add(self, camera: "FrigateCamera", rules: Sequence[Any]) -> None:
        fields: Mapping[str, Any] = camera.fields
        retention_us, kept = dict(camera.retention_us), []
        for each in () if self._may_shorten else rules:
            for name in list(retention_us) if each["group"] in fields["groups"] else ():
                if retention_us[name] < parse_duration(each["rule"][name]):
                    del retention_us[name]
                    kept.append(f"{name} follows the longer rule of the group {each['group']}")
        if not self._dry_run:
            self._call("POST", "/v1/cameras", body={"id": camera.id, **fields})
        self._report(
            camera.id,
            "added",
            redact_camera_url(str(fields["url"])),
            "" if fields["enabled"] else "switched off",
            *(
                f"{name}: {redact_camera_url(str(fields[name]))}"
                for name in ("detect_url", "onvif_url")
                if fields[name]
            ),
            *_limit_lines(camera, "check it in the camera's form, because detectors differ"),
            *self._store(camera.id, retention_us, camera.rules),
            *kept,
            *camera.notes,
        )

    def _complete(self, id_: str, camera: "FrigateCamera", present: Mapping[str, str]) -> None:
        """Add what an existing camera lacks; its settings and its rules stay."""
        changes, kept = {}, _limit_lines(camera, "only a new camera gets it")
        for name, wanted_us in camera.retention_us.items():
            present_us = parse_duration(present[name])
            if wanted_us < present_us and not self._may_shorten:
                kept.append(f"{name} stays {present[name]}: shorten it with --shorten-retention")
            elif wanted_us != present_us:
                changes[name] = wanted_us
        lists = (self._call("GET", f"/v1/cameras/{id_}/{e}") for e in ("rules", "ignored-areas"))
        known = {each["name"] for listed in lists for each in listed["items"]}
        rules = {name: rule for name, rule in camera.rules.items() if name not in known}
        stored = self._store(id_, changes, rules)
        self._report(id_, "changed" if stored else "unchanged", "", *stored, *kept, *camera.notes)

    def _store(
        self, id_: str, retention_us: Mapping[str, int], rules: Mapping[str, Any]
    ) -> list[str]:
        times = {name: format_duration(us) if us else "0s" for name, us in retention_us.items()}
        if not self._dry_run:
            if times:
                self._call("PATCH", _RETENTION, body={"camera": id_, **times})
            for name, rule in rules.items():
                path, body = "rules", dict(rule)
                if rule["kind"] == "ignore":
                    path = "ignored-areas"
                    del body["kind"]
                self._call("PUT", f"/v1/cameras/{id_}/{path}/{name}", body=body)
        lists = {"retention": [*map(" ".join, times.items())], "zones and rules": [*rules]}
        return [f"{title}: {', '.join(parts)}" for title, parts in lists.items() if parts]

    def _report(self, id_: str, result: str, text: str, *details: str) -> None:
        self.results[result] += 1
        click.echo(one_line(f"{id_:24} {result:10} {text}").rstrip())
        for each in filter(None, details):
            click.echo(f"  {one_line(each)}")


def _limit_lines(camera: "FrigateCamera", advice: str) -> list[str]:
    fields = camera.fields
    return [f"{e} {fields[e]}: {advice}" for e in ("min_score", "min_area") if e in fields]


def _print_left_out(names: list[str]) -> None:
    if names:
        click.echo(f"\nleft out of the whole file: {one_line(', '.join(names))}")
