"""`kilocam import`: stores and analyses video files in a running Kilocam."""

import sys
from pathlib import Path

import click

from kilocam.cli.api_client import ApiClient
from kilocam.cli.commands.camera_import import same_camera_option
from kilocam.cli.options import client_options, json_option, start_option, tenant_option
from kilocam.core.units import find_timezone


@click.command(
    "import",
    epilog='\b\nExample:\n  kilocam import clip.mp4 --camera garden --start "2026-11-23 21:40:14"',
)
@click.argument("path", type=click.Path(path_type=Path))
@click.option("--camera", help="Camera; a new id makes one. Default: by the names in PATH.")
@same_camera_option
@start_option
@click.option(
    "--fps", type=click.FloatRange(1, 240), help="Pictures a second of raw .h264 and .h265 files."
)
@click.option("--dry-run", is_flag=True, help="Show cameras and times, and store nothing.")
@click.option("--yes", is_flag=True, help="Do not ask whether cameras and times are right.")
@json_option
@tenant_option
@client_options
def import_(
    path: Path,
    *,
    camera: str | None,
    same_camera: bool,
    start: str | None,
    fps: float | None,
    dry_run: bool,
    yes: bool,
    as_json: bool,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Store and analyse the video file PATH, or the videos of a folder.

    The command ends when they are searchable. A folder of several cameras gives several cameras.
    If a file is refused, the others are imported, and the exit status is 1.
    """
    from kilocam.cli.video_import.plan import ImportPlan
    from kilocam.cli.video_import.transfer import ImportTransfer

    zone = client.call("GET", "/v1/timezone", query={"tenant": tenant})["timezone"]
    plan = ImportPlan(find_timezone(zone), fps)
    plan.read(path, camera, start)
    plan.ask_for_starts()
    click.echo("\n".join(plan.lines()), err=as_json)
    if sys.stdin.isatty() and not (yes or start or dry_run):
        click.confirm("Import with these times?", default=True, abort=True, err=True)
    transfer = ImportTransfer(client, plan, tenant, same_camera or (None if camera else False))
    try:
        for result in () if dry_run else transfer.run():
            click.echo(result.format_output(client, as_json=as_json))
    finally:
        for problem in plan.problems:
            click.echo(f"kilocam: {problem}", err=True)
    if plan.problems:
        click.get_current_context().exit(1)
