"""`kilocam models`: lists, adds and removes the models of this machine."""

import json
from dataclasses import asdict
from pathlib import Path

import click

from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.model_catalogue.installer import ModelInstaller
from kilocam.analysis.model_catalogue.status import catalogue_status, entry_status
from kilocam.analysis.models.manifest import SPEECH_MODELS, cache_directory
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.cli.options import json_option
from kilocam.cli.progress_line import ProgressLine
from kilocam.core.units import format_size
from kilocam.events.kinds.model_states import CatalogueStatus

_FORMER_NAMES = {each.replaces: each.name for each in CATALOGUE.values() if each.replaces}
_name = click.argument(
    "name",
    type=click.Choice([*CATALOGUE, *_FORMER_NAMES], case_sensitive=False),
    metavar="NAME",
    callback=lambda _context, _parameter, name: _FORMER_NAMES.get(name, name),
)
_cache = click.option(
    "--cache",
    type=click.Path(file_okay=False, path_type=Path),
    help="Folder that holds `models`; default: KILOCAM_CACHE, else ~/.cache/kilocam.",
)


@click.group()
def models() -> None:
    """List, add and remove the models of this machine. A running Kilocam notices the change."""


@models.command("list", epilog="\b\nExample:\n  kilocam models list")
@_cache
@json_option
def list_models(*, cache: Path | None, as_json: bool) -> None:
    """List the models, with state, size, licence and purpose."""
    statuses = catalogue_status(_directory(cache))
    if as_json:
        items = [_as_json(status) for status in statuses]
        click.echo(json.dumps({"items": items, "next_cursor": None}, indent=2))
        return
    click.echo(f"{'NAME':<27}{'STATE':<12}{'DOWNLOAD':>9}{'ON DISK':>10}  {'LICENCE':<12}PURPOSE")
    for each in statuses:
        sizes = f"{format_size(each.download_bytes):>9}{format_size(each.installed_bytes):>10}"
        click.echo(f"{each.name:<27}{each.state:<12}{sizes}  {each.licence:<12}{each.purpose}")
    for problem in filter(None, (each.problem for each in statuses)):
        click.echo(problem)


@models.command(epilog="\b\nExample:\n  kilocam models add siglip2-base")
@_name
@click.option(
    "--from",
    "source",
    type=click.Path(path_type=Path),
    help="File or folder with the makers' files; only the missing ones are downloaded.",
)
@_cache
@json_option
def add(*, name: str, source: Path | None, cache: Path | None, as_json: bool) -> None:
    """Download a model from its makers, convert it, and try it on a known sample.

    An interrupted download continues. A damaged model is replaced.
    """
    entry, directory = CATALOGUE[name], _directory(cache)
    with ProgressLine() as progress:
        is_new = ModelInstaller(entry, directory, progress.show).add(source)
    status = entry_status(entry, directory)
    line = f"{name}: {'installed in' if is_new else 'already in'} {directory}"
    if status.version != entry.version:
        line += "; it is another export than the makers' file, and has passed the trial"
    if name in SPEECH_MODELS and (best := SpeechModelChoice(directory).name) != name:
        line += f'; to use it, remove {best} or set analysis.speech_model = "{name}"'
    click.echo(json.dumps(_as_json(status), indent=2) if as_json else line)


@models.command(epilog="\b\nExample:\n  kilocam models remove detr-resnet-50")
@_name
@_cache
@json_option
def remove(*, name: str, cache: Path | None, as_json: bool) -> None:
    """Delete a model, or stop its installation and delete what was downloaded."""
    entry, directory = CATALOGUE[name], _directory(cache)
    with ProgressLine() as progress:
        was_there = ModelInstaller(entry, directory, progress.show).remove()
    line = f"{name}: {'removed from' if was_there else 'not in'} {directory}"
    click.echo(json.dumps(_as_json(entry_status(entry, directory)), indent=2) if as_json else line)


def _directory(cache: Path | None) -> Path:
    return (cache or cache_directory()).absolute() / "models"


def _as_json(status: CatalogueStatus) -> dict[str, object]:
    """With the makers' files, for machines without internet."""
    return asdict(status) | {"files": [asdict(file) for file in CATALOGUE[status.name].files]}
