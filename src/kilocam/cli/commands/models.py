"""`kilocam models`: lists, adds and removes the models of this machine."""

import json
from dataclasses import asdict
from pathlib import Path

import click

from kilocam.analysis.model_catalogue.entries import CATALOGUE, CatalogueEntry, own_entry
from kilocam.analysis.model_catalogue.installer import ModelInstaller, add_detector
from kilocam.analysis.model_catalogue.status import catalogue_status, entry_status, folder_entries
from kilocam.analysis.models.manifest import (
    SPEECH_MODELS,
    cache_directory,
)
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.cli.options import json_option
from kilocam.cli.progress_line import ProgressLine
from kilocam.core.types.object_classes import DETECTOR_LABELS
from kilocam.core.units import format_size
from kilocam.events.kinds.model_states import (
    DETECTOR_FAMILIES,
    LARGE_YOLOX_MODEL,
    CatalogueStatus,
    OwnDetector,
)

_name = click.argument(
    "name", type=click.Choice([*CATALOGUE], case_sensitive=False), metavar="NAME"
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
    rows = [("NAME", "STATE", "DOWNLOAD", "ON DISK", "LICENCE", "PURPOSE")]
    for each in statuses:
        sizes = (
            "-" if each.is_own else format_size(each.download_bytes),
            format_size(each.installed_bytes),
        )
        rows.append((each.name, each.state, *sizes, each.licence, each.purpose))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for *cells, purpose in rows:
        click.echo(
            "  ".join([*map("{:{}{}}".format, cells, "<<>><", widths, strict=False), purpose])
        )
    for each in statuses:
        if (entry := CATALOGUE.get(each.name)) and entry.copy and each.source != entry.source:
            click.echo(
                f"{each.name}: from a copy in an npm package, not from its makers; "
                "its weights have the same hash"
            )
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
    if name == LARGE_YOLOX_MODEL:
        line += f'; to use it, set analysis.detector = "{name}" and restart Kilocam'
    click.echo(json.dumps(_as_json(status), indent=2) if as_json else line)


@models.command("add-detector", epilog="\b\nExample:\n  kilocam models add-detector yolo11m.onnx")
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--name", default="", help="Its name in the settings; default: that of the file.")
@click.option(
    "--family",
    type=click.Choice(DETECTOR_FAMILIES, case_sensitive=False),
    help="Only if it is not recognised; `yolo` is YOLOv8 to 11.",
)
@click.option(
    "--classes",
    default="",
    help="All of them between commas, from number 0 on; default: those of the file or of COCO.",
)
@_cache
@json_option
def add_own_detector(
    *, file: Path, name: str, family: str | None, classes: str, cache: Path | None, as_json: bool
) -> None:
    """Add an ONNX file of a detector, and try it on a known picture."""
    # Imported here, because it loads ONNX.
    from kilocam.analysis.model_catalogue.conversion.external_data import open_with_weights

    if not file.is_file():  # a device or a pipe has no size to check
        raise click.BadParameter(f"{file} is not a file; name an ONNX file", param_hint="FILE")
    told = OwnDetector(file_name=file.name, name=name, family=family or "", classes=classes)
    directory = _directory(cache)
    with ProgressLine() as progress, open_with_weights(file) as content:
        added = add_detector(content, told, directory, progress.show)
    status = entry_status(folder_entries(directory)[added.name], directory)
    line = (
        f"{added.name}: installed in {directory}, as {added.runtime.removeprefix('onnx-')} with "
        f"{added.input[3]} x {added.input[2]} pixels\n"
        f"It finds: {', '.join(e for e in DETECTOR_LABELS if e in added.classes.values())}\n"
        f'To use it, set analysis.detector = "{added.name}" and restart Kilocam.'
    )
    click.echo(json.dumps(_as_json(status), indent=2) if as_json else line)


@models.command(epilog="\b\nExample:\n  kilocam models remove detr-resnet-50")
@_name
@_cache
@json_option
def remove(*, name: str, cache: Path | None, as_json: bool) -> None:
    """Delete a model, or stop its installation and delete what was downloaded."""
    _remove(CATALOGUE.get(name) or own_entry(name), _directory(cache), as_json=as_json)


@models.command("remove-detector", epilog="\b\nExample:\n  kilocam models remove-detector yolo11m")
@click.argument("name")
@_cache
@json_option
def remove_own_detector(*, name: str, cache: Path | None, as_json: bool) -> None:
    """Delete a detector that you have added from a file."""
    directory = _directory(cache)
    entry = folder_entries(directory).get(name.lower())
    if entry is None or entry.name in CATALOGUE:
        problem = f"{name!r} is not a detector of your own; see `kilocam models list`"
        raise click.BadParameter(problem, param_hint="NAME")
    _remove(entry, directory, as_json=as_json)


def _remove(entry: CatalogueEntry, directory: Path, *, as_json: bool) -> None:
    with ProgressLine() as progress:
        was_there = ModelInstaller(entry, directory, progress.show).remove()
    line = f"{entry.name}: {'removed from' if was_there else 'not in'} {directory}"
    click.echo(json.dumps(_as_json(entry_status(entry, directory)), indent=2) if as_json else line)


def _directory(cache: Path | None) -> Path:
    return (cache or cache_directory()).absolute() / "models"


def _as_json(status: CatalogueStatus) -> dict[str, object]:
    """With the makers' files, for machines without internet."""
    files = () if status.is_own else CATALOGUE[status.name].files
    return asdict(status) | {"files": [asdict(file) for file in files]}
