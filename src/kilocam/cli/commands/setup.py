"""`kilocam setup`: downloads models and demo footage; no other command needs the internet."""

from pathlib import Path

import click

from kilocam.analysis.models.manifest import cache_directory


@click.command(epilog="\b\nExample:\n  kilocam setup --sounds")
@click.option(
    "--cache",
    type=click.Path(file_okay=False, path_type=Path),
    help="Folder for them; default: KILOCAM_CACHE, else ~/.cache/kilocam.",
)
@click.option("--sounds", is_flag=True, help="Add the optional model for sounds, such as sirens.")
@click.option(
    "--no-footage", is_flag=True, help="Download models only; `kilocam demo` then does not run."
)
def setup(*, cache: Path | None, sounds: bool, no_footage: bool) -> None:
    """Download the models and the footage of the demo. Existing files stay."""
    from kilocam.analysis.models.setup.model_download import fetch_models
    from kilocam.cli.footage_download import fetch_footage

    directory = (cache or cache_directory()).absolute()
    fetch_models(directory, _report, sounds=sounds)
    if not no_footage:
        fetch_footage(directory, _report)


def _report(line: str) -> None:
    click.echo(line, err=True)
