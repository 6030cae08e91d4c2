"""`kilocam simulate`: runs simulated cameras that play files."""

import json
from dataclasses import replace
from pathlib import Path

import click
import uvloop

from kilocam.cameras.simulate import (
    PASSWORD_VARIABLE,
    Faults,
    Simulator,
    run_simulator,
    run_until_signal,
)
from kilocam.cameras.simulate.onvif.fleet import OnvifOptions
from kilocam.cameras.simulate.packetiser import as_latm
from kilocam.cameras.simulate.run import fleet_from_files, read_credentials
from kilocam.cameras.simulate.transports import TRANSPORT_NAMES, SimulatedTransports, SrtpMode
from kilocam.cli.options import default_option
from kilocam.core.machine.open_file_limit import raise_file_limit
from kilocam.media.codecs import PatternSpec, open_media
from kilocam.media.codecs.file_transcoder import ENCODINGS

_SHARE = click.FloatRange(0, 1, max_open=True)


@click.command(epilog="\b\nExample:\n  kilocam simulate street.mp4 --cameras 10")
@click.argument("files", nargs=-1, type=click.Path(path_type=Path, dir_okay=False))
@click.option(
    "--cameras", type=click.IntRange(1), help="Number of cameras; default: one for each file."
)
@click.option("--host", default="127.0.0.1", show_default=True, help="Address to listen on.")
@default_option("--port", click.IntRange(0, 65535), 8554, "Port to listen on; 0: any free one.")
@click.option("--user", help="Login that clients must use.")
@click.option("--password", help=f"Password; safer in the variable {PASSWORD_VARIABLE}.")
@click.option(
    "--ledger",
    type=click.Path(path_type=Path),
    help="File for a record of everything that was sent.",
)
@click.option(
    "--control", type=click.Path(path_type=Path), help="Unix socket that accepts commands."
)
@click.option(
    "--unchanged",
    is_flag=True,
    help="Send Motion JPEG, MPEG-4 part 2, G.722, G.723.1 and L16 in place of H.264 and AAC.",
)
@click.option(
    "--encoding",
    type=click.Choice(list(ENCODINGS)),
    help="Encode the files or the test pattern in this way; `interlaced` is H.264.",
)
@click.option("--latm", is_flag=True, help="Like --unchanged, and send AAC in LATM.")
@click.option("--onvif", is_flag=True, help="Give each camera a sub stream and an ONVIF service.")
@default_option(
    "--onvif-port",
    click.IntRange(0, 60000),
    8580,
    "ONVIF port of the first camera; the others count up. 0: any free ones.",
)
@click.option(
    "--transport",
    type=click.Choice(TRANSPORT_NAMES),
    multiple=True,
    help="Transport that the port serves; repeat it for several. Default: tcp.",
)
@click.option("--tls", is_flag=True, help="Serve rtsps://, with a new self-signed certificate.")
@click.option(
    "--certificate",
    type=click.Path(path_type=Path, dir_okay=False),
    help="Serve rtsps:// with the certificate and the key in this PEM file.",
)
@click.option(
    "--srtp",
    type=click.Choice([mode.value for mode in SrtpMode]),
    help="Encrypt the packets, and exchange the key in this way.",
)
@click.option("--lose", type=_SHARE, default=0.0, help="Share of packets that are lost, as 0.01.")
@click.option("--reorder", type=_SHARE, default=0.0, help="Share of UDP packets that come late.")
def simulate(
    files: tuple[Path, ...],
    *,
    cameras: int | None,
    host: str,
    port: int,
    user: str | None,
    password: str | None,
    ledger: Path | None,
    control: Path | None,
    unchanged: bool,
    encoding: str | None,
    latm: bool,
    onvif: bool,
    onvif_port: int,
    transport: tuple[str, ...],
    tls: bool,
    certificate: Path | None,
    srtp: str | None,
    lose: float,
    reorder: float,
) -> None:
    """Simulate RTSP cameras that play FILES.

    Their addresses are rtsp://127.0.0.1:PORT/cam/0, …/cam/1 and so on. Without files they play a
    test pattern, with the frame number in its top row.
    """
    options = OnvifOptions(first_port=onvif_port) if onvif else None

    def announce(simulator: Simulator) -> None:
        message = {"ready": simulator.url(0), "cameras": len(simulator.ledger.cameras)}
        if options is not None:
            message |= {"cameras": len(options.devices), "onvif": [d.url for d in options.devices]}
        click.echo(json.dumps(message))

    raise_file_limit((cameras or 1) + 100)
    wanted = ENCODINGS[encoding]() if encoding else None
    media = [open_media(f, encoding=wanted, unchanged=True) for f in files if unchanged or latm]
    sources = [as_latm(each) if latm else each for each in media] or files
    pattern = [PatternSpec(encoding=encoding)] if encoding else []
    fleet = fleet_from_files(sources or pattern, cameras or max(len(files), 1))
    faults = Faults(lose=lose, reorder=reorder)
    work = run_simulator(
        replace(fleet, groups=[replace(g, faults=faults, encoding=wanted) for g in fleet.groups]),
        host=host,
        port=port,
        credentials=read_credentials(user, password),
        ledger=ledger,
        control=control,
        announce=announce,
        onvif=options,
        transports=SimulatedTransports(
            offered=frozenset(transport or ["tcp"]),
            tls=tls or certificate is not None,
            certificate=certificate,
            srtp=SrtpMode(srtp) if srtp else None,
        ),
    )
    uvloop.run(run_until_signal(work))
