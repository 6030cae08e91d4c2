"""`kilocam demo`: runs Kilocam with simulated cameras or with a video file."""

from pathlib import Path

import click
from click.core import ParameterSource

from kilocam.analysis.models.manifest import cache_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage, demo_cameras
from kilocam.cli.options import config_option, data_option, default_option, start_option
from kilocam.cli.settings_check import check_settings
from kilocam.cli.startup import ROLES, Startup, choose_address, listen_address
from kilocam.core import ConfigError
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.child_spec import ChildTimeouts, RoleChild


@click.command(epilog="\b\nExample:\n  kilocam demo --cameras 8")
@click.argument("file", required=False, type=click.Path(path_type=Path))
@default_option("--cameras", click.IntRange(1, 2000), 4, "Number of simulated cameras.")
@start_option
@config_option("Settings file (TOML); it must have no cameras.")
@data_option("Data directory; created if it does not exist.")
@click.option("--http", help="HOST:PORT of the web UI and the API; default: 127.0.0.1:8000.")
def demo(
    *,
    file: Path | None,
    cameras: int,
    start: str | None,
    config: Path | None,
    data: Path,
    http: str | None,
) -> None:
    """Run Kilocam with simulated cameras, which play real footage.

    With FILE, it imports that video instead, and opens it with its summary in your browser.
    """
    source = click.get_current_context().get_parameter_source("cameras")
    simulates = file is None or source is not ParameterSource.DEFAULT
    if start and file is None:
        raise ConfigError("--start is the time of a video: name its file too")
    cache = cache_directory()
    if simulates:
        DemoFootage.find(cache)
    settings = load_settings(config)
    if config and settings.camera:
        raise ConfigError(f"{config} has cameras: run `kilocam up --config {config}` instead")
    check_settings(settings)
    address = choose_address(*listen_address(http or settings.http.listen))
    children, show = [], None
    if simulates:
        _, port = choose_address("127.0.0.1", 0)
        settings = settings.model_copy(update={"camera": demo_cameras(cameras, port)})
        children.append(simulator_child(cameras, port, cache))
    installation = Installation.load(data, settings)
    if file:
        from kilocam.cli.video_import.demo_film import DemoFilm

        show = DemoFilm(installation, file, start).show
    Startup(
        installation, address, ROLES, click.echo, extra_children=children, when_ready=show
    ).run()


def simulator_child(cameras: int, port: int, cache: Path) -> RoleChild:
    """The process of the simulated cameras; the recorder waits until they accept connections."""
    return RoleChild(
        name="simulator",
        role="simulator",
        entry="kilocam.run.roles.simulator:main",
        config={"cameras": cameras, "port": port, "cache": str(cache)},
        # The first start encodes the footage.
        limits=ChildTimeouts(start_s=300.0, boot_wait_s=120.0),
    )
