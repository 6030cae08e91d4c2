"""Runs a simulator until it is cancelled, with its ledger file and control socket."""

import asyncio
import gc
import os
import signal
from collections.abc import Callable, Coroutine, Sequence
from contextlib import AsyncExitStack
from pathlib import Path

from kilocam.cameras.simulate.control_socket import ControlSocket
from kilocam.cameras.simulate.errors import SimulateError
from kilocam.cameras.simulate.fleet import CameraGroup, FootageInput, SimulatedFleet
from kilocam.cameras.simulate.onvif.fleet import OnvifOptions, serve_devices, with_sub_streams
from kilocam.cameras.simulate.server import Simulator
from kilocam.cameras.simulate.transports import SimulatedTransports
from kilocam.media.rtsp import Credentials

PASSWORD_VARIABLE = "KILOCAM_SIMULATE_PASSWORD"  # noqa: S105 - the variable's name, not a password
_SAVE_EVERY_S = 10.0
_SAMPLE_S = 60.0
"""Others read the ledger from its file, and each save asks the kernel anyway."""


async def run_simulator(
    fleet: SimulatedFleet,
    *,
    host: str = "127.0.0.1",
    port: int = 0,
    credentials: Credentials | None = None,
    cache: Path | None = None,
    ledger: Path | None = None,
    control: Path | None = None,
    announce: Callable[[Simulator], None] = lambda _: None,
    onvif: OnvifOptions | None = None,
    transports: SimulatedTransports | None = None,
    gather_s: float = 0.0,
) -> None:
    """Play a fleet until cancelled.

    Args:
        fleet: the cameras.
        host: address to listen on.
        port: port to listen on; 0 for any free port.
        credentials: required from clients.
        cache: folder for transcoded footage, which makes the next start faster.
        ledger: file for the ledger, written every 10 s and at the end.
        control: path of a Unix socket for commands (see `control_socket.py`).
        announce: called once, when the cameras are ready.
        onvif: gives each camera a sub stream and an ONVIF device.
        transports: what the port serves; by default plain RTSP over TCP.
        gather_s: seconds that a frame waits to be sent with the next ones, to save CPU time.

    Raises:
        ConfigError: a file cannot be read.
        SimulateError: the simulator cannot listen or has no cameras.
    """
    fleet = fleet if onvif is None else with_sub_streams(fleet)
    simulator = Simulator(
        fleet,
        host=host,
        port=port,
        credentials=credentials,
        cache=cache,
        transports=transports,
        sample_s=_SAMPLE_S,
        gather_s=gather_s,
    )
    try:
        async with simulator, ControlSocket(simulator, control, ledger), AsyncExitStack() as stack:
            if onvif is not None:
                devices = serve_devices(simulator, host=host, first_port=onvif.first_port)
                onvif.devices = await stack.enter_async_context(devices)
            gc.freeze()  # the footage is never freed, so garbage collection can skip it
            announce(simulator)
            while True:
                await asyncio.sleep(_SAVE_EVERY_S)
                if ledger is not None:
                    await simulator.save(ledger)
    finally:
        if ledger is not None and simulator.ledger.cameras:
            simulator.ledger.save(ledger)


def fleet_from_files(files: Sequence[FootageInput], cameras: int) -> SimulatedFleet:
    """Create cameras that play the files in turn, or the test pattern without files."""
    if not files:
        return SimulatedFleet(groups=[CameraGroup(count=cameras)])
    return SimulatedFleet(
        groups=[CameraGroup(source=files[index % len(files)]) for index in range(cameras)]
    )


def read_credentials(user: str | None, password: str | None) -> Credentials | None:
    """The login that clients must use; None without one.

    The password may come from KILOCAM_SIMULATE_PASSWORD, so that process lists do not show it.

    Raises:
        SimulateError: only one of user and password is given.
    """
    password = password or os.environ.get(PASSWORD_VARIABLE)
    if user is None and password is None:
        return None
    if user is None or password is None:
        missing = "--user" if user is None else f"--password (or {PASSWORD_VARIABLE})"
        raise SimulateError(f"simulator: credentials need a user and a password; give {missing}")
    return Credentials(user=user, password=password)


async def run_until_signal(work: Coroutine[None, None, None]) -> None:
    """Run `work` until it ends, or until a signal cancels it; both are normal ends."""
    task = asyncio.ensure_future(work)
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, task.cancel)
    await asyncio.wait([task])
    if not task.cancelled():
        task.result()
