"""`kilocam demo`: runs Kilocam with simulated cameras that play real footage."""

from pathlib import Path

import click

from kilocam.analysis.models.manifest import cache_directory
from kilocam.cli.options import config_option, data_option, default_option
from kilocam.cli.settings_check import check_settings
from kilocam.cli.startup import ROLES, Startup, choose_address, listen_address
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.installation.installation import Installation
from kilocam.simulate.demo_cameras import DemoFootage, demo_cameras
from kilocam.supervisor.child_spec import ChildTimeouts, RoleChild


@click.command(epilog="\b\nExample:\n  kilocam demo --cameras 8")
@default_option("--cameras", click.IntRange(1, 2000), 4, "Number of simulated cameras.")
@config_option("Settings file (TOML); it must have no cameras.")
@data_option("Data directory; created if it does not exist.")
@click.option("--http", help="HOST:PORT of the web UI and the API; default: 127.0.0.1:8000.")
def demo(*, cameras: int, config: Path | None, data: Path, http: str | None) -> None:
    """Run Kilocam with simulated cameras, which play real footage."""
    cache = cache_directory()
    DemoFootage.find(cache)
    settings = load_settings(config)
    if config and settings.camera:
        raise ConfigError(f"{config} has cameras: run `kilocam up --config {config}` instead")
    check_settings(settings)
    address = choose_address(*listen_address(http or settings.http.listen))
    _, port = choose_address("127.0.0.1", 0)
    declared = settings.model_copy(update={"camera": demo_cameras(cameras, port)})
    installation = Installation(DataDir(data), declared)
    extra_children = [simulator_child(cameras, port, cache)]
    Startup(installation, address, ROLES, click.echo, extra_children=extra_children).run()


def simulator_child(cameras: int, port: int, cache: Path) -> RoleChild:
    """The process of the simulated cameras; the recorder waits until they accept connections."""
    return RoleChild(
        name="simulator",
        role="simulator",
        entry="kilocam.roles.simulator:main",
        config={"cameras": cameras, "port": port, "cache": str(cache)},
        # The first start encodes the footage.
        limits=ChildTimeouts(start_s=300.0, boot_wait_s=120.0),
    )
