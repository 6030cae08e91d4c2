"""`kilocam camera import`: adds the cameras of a CSV list, or of Frigate's settings file."""

import os
import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import click

from kilocam.cli.api_client import ApiClient, ServerError, one_line
from kilocam.cli.options import client_options, tenant_option
from kilocam.core import ConfigError

_FILE = click.Path(dir_okay=False, path_type=Path)
_CAMERAS_KEY = re.compile(rb'^cameras:|"cameras"\s*:', re.MULTILINE)
_MAX_BYTES = 4 << 20
_CSV_S = 600.0
same_camera_option = click.option(
    "--same-camera",
    is_flag=True,
    help="Continue a removed camera that has the id, with its footage, masks and viewers.",
)


@click.command(name="import", epilog="\b\nExample:\n  kilocam camera import config.yml --dry-run")
@click.argument("file", type=_FILE)
@click.option("--dry-run", is_flag=True, help="Only show what would change.")
@click.option(
    "--env-file",
    type=_FILE,
    help="File with lines such as FRIGATE_RTSP_PASSWORD=secret, or Frigate's secrets.yaml.",
)
@click.option(
    "--shorten-retention",
    is_flag=True,
    help="Let the file delete footage of existing cameras by a shorter retention.",
)
@click.option("--site", default="", help="Add the cameras of a CSV list at this site.")
@same_camera_option
@tenant_option
@client_options
def import_(
    file: Path,
    *,
    dry_run: bool,
    env_file: Path | None,
    shorten_retention: bool,
    site: str,
    same_camera: bool,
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
        variables = _read(env_file).decode("utf-8", "replace") if env_file else ""
        # As in Frigate. A file from elsewhere must not send other secrets to its addresses.
        exported = {name: e for name, e in os.environ.items() if name.startswith("FRIGATE_")}
        importer.import_frigate(data, exported, variables, same_camera=same_camera)
    elif same_camera:
        raise ConfigError("--same-camera is for Frigate's file: give a list the column same_camera")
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


@dataclass(slots=True)
class _Importer:
    """Prints a line for each camera. `Any` is JSON of the API."""

    client: ApiClient
    tenant: str | None
    dry_run: bool
    may_shorten: bool
    results: Counter[str] = field(default_factory=Counter)

    def import_csv(self, data: bytes, site: str) -> None:
        query = {"tenant": self.tenant, "site": site or None}
        send = partial(
            self.client.call,
            "POST",
            "/v1/cameras.csv",
            content=data,
            headers={"Content-Type": "text/csv"},
            wait_s=_CSV_S,
        )
        report = send(query={**query, "dry_run": "true"})
        if not self.dry_run:
            if (loss := report["loss"]["text"]) and not self.may_shorten:
                raise ConfigError(f"{loss} To import it all the same, add --shorten-retention")
            report = send(query=query)
        for row in report["rows"]:
            self._report(
                row["id"] or f"line {row['line']}", row["result"], row["problem"], row["loss"]
            )
        _print_left_out(report["ignored_columns"])

    def import_frigate(
        self, data: bytes, environment: Mapping[str, str], variables: str, *, same_camera: bool
    ) -> None:
        from kilocam.cameras.setup.frigate.conversion import convert_settings  # loads OpenCV
        from kilocam.cameras.setup.frigate.import_report import parse_variables
        from kilocam.cameras.setup.frigate.importer import FrigateImporter

        importer = FrigateImporter(
            self._call_endpoint,
            dry_run=self.dry_run,
            may_shorten=self.may_shorten,
            same_camera=same_camera,
        )
        cameras, left_out = convert_settings(data, {**environment, **parse_variables(variables)})
        for row in importer.run(cameras, data):
            self._report(row.id, row.result, row.text, *row.details)
        _print_left_out(left_out)

    def _call_endpoint(self, method: str, path: str, **fields: object) -> Any:
        from kilocam.fleet.access import Problem  # loads pydantic

        path = re.sub(r"\{(\w+)\}", lambda name: str(fields.pop(name[1])), path)
        try:
            if method == "GET":
                return self.client.call(method, path, query={**fields, "tenant": self.tenant})
            return self.client.call(method, path, query={"tenant": self.tenant}, body=fields)
        except ServerError as error:
            raise Problem(error.status, "refused", str(error)) if error.status else error from None

    def _report(self, id_: str, result: str, text: str, *details: str) -> None:
        self.results.update([result] if result else [])
        line = f"{id_:24} {result:10} {text}" if result else f"{id_}: {text}"
        click.echo(one_line(line).rstrip())
        for each in filter(None, details):
            click.echo(f"  {one_line(each)}")


def _print_left_out(names: list[str]) -> None:
    if names:
        click.echo(f"\nleft out of the whole file: {one_line(', '.join(names))}")
