"""`kilocam setup`: downloads the default models and the footage of the demo."""

from pathlib import Path

import click

from kilocam.analysis.errors import SetupError
from kilocam.analysis.model_catalogue.entries import CATALOGUE, CatalogueEntry
from kilocam.analysis.model_catalogue.installer import ModelInstaller
from kilocam.analysis.model_catalogue.progress import SetupProgress, ShowProgress
from kilocam.analysis.models.install_state import InstallFiles
from kilocam.analysis.models.manifest import (
    SOUND_MODEL,
    SPEECH_MODELS,
    cache_directory,
    has_sound_model,
)
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.cli.progress_line import ProgressLine


@click.command(epilog="\b\nExample:\n  kilocam setup --no-footage")
@click.option(
    "--cache",
    type=click.Path(file_okay=False, path_type=Path),
    help="Folder for them; default: KILOCAM_CACHE, else ~/.cache/kilocam.",
)
@click.option("--sounds", is_flag=True, help="Fail if the model for sounds cannot be added.")
@click.option(
    "--no-footage", is_flag=True, help="Download models only; `kilocam demo` then does not run."
)
def setup(*, cache: Path | None, sounds: bool, no_footage: bool) -> None:
    """Download the default models and the footage of the demo. Existing files stay.

    `kilocam models` adds and removes each model, also the large ones.
    """
    with ProgressLine() as progress:
        progress.show(SetupProgress("setup", "starting"))
        from kilocam.cli.footage_download import fetch_footage

        directory = (cache or cache_directory()).absolute()
        models = directory / "models"
        for entry in CATALOGUE.values():
            if entry.is_required:
                is_new = ModelInstaller(entry, models, progress.show).add()
                progress.say(_success(entry, models, is_new=is_new))
        speech_model = SpeechModelChoice(models).name
        for entry in CATALOGUE.values():
            if entry.name == SOUND_MODEL and not sounds and _are_sounds_off(models):
                progress.say(f"{SOUND_MODEL}: stays removed; kilocam setup --sounds adds it")
            elif entry.is_default or entry.name == speech_model:
                progress.say(_add_if_possible(entry, models, progress.show))
        if not no_footage:
            progress.show(SetupProgress("footage", "fetching"))
            fetch_footage(directory, progress.say)
        if sounds and not has_sound_model(models):  # again, with more patience
            ModelInstaller(CATALOGUE[SOUND_MODEL], models, progress.show).add()
            progress.say(_success(CATALOGUE[SOUND_MODEL], models, is_new=True))


def _are_sounds_off(models: Path) -> bool:
    """Removing the model switches them off, and `./start` must not undo that."""
    was_removed = InstallFiles(SOUND_MODEL, models).file("unwanted").exists()
    return was_removed and not has_sound_model(models)


def _add_if_possible(entry: CatalogueEntry, directory: Path, show: ShowProgress) -> str:
    """Kilocam works without the model, so a failure is only reported; returns the line."""
    installer = ModelInstaller(entry, directory, show)
    try:
        # An export that the user has added stays, too.
        is_new = not installer.intact_manifest() and installer.add(is_optional=True)
    except SetupError as error:
        loss = ", but transcribes no speech" if entry.name in SPEECH_MODELS else ""
        return f"{error}. Kilocam works without it{loss}."
    return _success(entry, directory, is_new=is_new)


def _success(entry: CatalogueEntry, directory: Path, *, is_new: bool) -> str:
    return f"{entry.name}: {'installed in' if is_new else 'already in'} {directory}"
