"""Converts or tries one model in a process of its own, where lack of memory harms nothing else.

    python -m kilocam.analysis.model_catalogue.preparation convert NAME FOLDER SOURCE…
    python -m kilocam.analysis.model_catalogue.preparation try NAME FOLDER
    python -m kilocam.analysis.model_catalogue.preparation own NAME FOLDER ORIGIN FAMILY CLASSES

FOLDER is laid out like the folder of models. After a failure, the output is its reason.
"""

import os
import resource
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from pathlib import Path

from kilocam.analysis.errors import ModelError, SetupError, format_error
from kilocam.analysis.model_catalogue.conversion.layout import ModelLayout
from kilocam.analysis.model_catalogue.entries import CATALOGUE, CatalogueEntry
from kilocam.analysis.models.manifest import ModelManifest, file_digest, load_model
from kilocam.core.machine.resources import die_first_without_memory

NO_MEMORY = "this machine has too little free memory for it"
REFUSED = 3
"""The exit status if the output is a whole message about a user's file, with its remedy."""
OWN_FILE = "network.onnx"
MAX_OWN_CPU_S = 120
_OWN_LIMITS = {
    resource.RLIMIT_CPU: (MAX_OWN_CPU_S, MAX_OWN_CPU_S + 5),  # a network can loop for ever
    resource.RLIMIT_AS: (6 << 30, 6 << 30),  # as that of a worker
    resource.RLIMIT_CORE: (0, 0),
}
_SIGNS_OF_NO_MEMORY = ("MemoryError", "bad_alloc", "allocate memory", "failed to map segment")


def convert_model(entry: CatalogueEntry, directory: Path, sources: Sequence[Path]) -> None:
    """Write a model's files and its manifest into the empty `directory`."""
    folder = directory / entry.name
    folder.mkdir()
    module, function = entry.converter.split(".")
    convert = getattr(import_module(f"{__package__}.conversion.{module}"), function)
    layout: ModelLayout = convert(sources, folder)
    files = sorted(filter(Path.is_file, directory.rglob("*")))
    hashes = {str(file.relative_to(directory)): file_digest(file) for file in files}
    sha256 = hashes.pop(layout.file)
    manifest = ModelManifest(
        name=entry.name,
        version=entry.version,
        file=layout.file,
        sha256=sha256,
        licence=entry.licence,
        source=entry.source,
        input=layout.input,
        classes=layout.classes,
        others=hashes,
        runtime=layout.runtime,
        vectors=layout.vectors,
    )
    (directory / f"{entry.name}.json").write_text(manifest.to_json())


def try_model(entry: CatalogueEntry, directory: Path) -> None:
    """Run the trial of the model in `directory`."""
    trial = getattr(import_module(f"{__package__}.trial"), entry.trial)
    trial(load_model(entry.name, directory))


def prepare_own_detector(name: str, directory: Path, *told: str) -> None:
    """Write the manifest of a user's network, and try it; see `describe_detector` for `told`.

    Raises:
        SetupError: the file is refused.
    """
    from kilocam.analysis.model_catalogue.conversion.own_detector import describe_detector
    from kilocam.analysis.model_catalogue.trial import try_detector

    for kind, limits in _OWN_LIMITS.items():
        with suppress(ValueError):  # the system's limit is lower
            resource.setrlimit(kind, limits)
    manifest = describe_detector(directory / name / OWN_FILE, *told)
    (directory / f"{name}.json").write_text(manifest.to_json())
    try:
        try_detector(load_model(name, directory))
    except ModelError as error:
        family = manifest.runtime.removeprefix("onnx-")
        raise SetupError(
            f"it fails as {family} ({_reason(error)}); check its family and classes"
        ) from None


def main(action: str, name: str, directory: str, *sources: str) -> int:
    """Returns the exit status."""
    if action != "own" and CATALOGUE[name].is_large:
        os.nice(19)
    die_first_without_memory()
    try:
        if action == "own":
            prepare_own_detector(name, Path(directory), *sources)
        elif action == "convert":
            convert_model(CATALOGUE[name], Path(directory), [Path(each) for each in sources])
        else:
            try_model(CATALOGUE[name], Path(directory))
    except Exception as error:  # noqa: BLE001 - the edge of the process
        is_refused = isinstance(error, SetupError) and action == "own"
        sys.stdout.write(str(error) if is_refused else _reason(error))
        return REFUSED if is_refused else 1
    return 0


def _reason(error: BaseException) -> str:
    """The first cause: the advice of a `ModelError` is meant for installed models."""
    while error.__cause__ is not None:
        error = error.__cause__
    text = str(error).rsplit("; ", 1)[0] if isinstance(error, ModelError) else format_error(error)
    return NO_MEMORY if any(sign in text for sign in _SIGNS_OF_NO_MEMORY) else text


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
