"""Simulated cameras with a ledger of all packets sent, to verify recordings.

Owns: an RTSP server that plays files and test patterns as any number of cameras, their faults and
quirks, and the record of the packets that reached each client.
Never does: share code with the packages it verifies, except for the protocol, codecs and core
values.
Start reading at: `packet_loop.py` (data shared by all cameras), then `connection_history.py` (the
record of one connection). `docs/design/rtsp.md` has an overview.
"""

from kilocam.core.compiled import prefer_compiled

prefer_compiled(__name__, __path__)

from kilocam.cameras.simulate.connection_history import ConnectionHistory
from kilocam.cameras.simulate.faults import FaultInterval, Faults
from kilocam.cameras.simulate.fleet import CameraGroup, FootageInput, SimulatedFleet
from kilocam.cameras.simulate.ledger import Ledger
from kilocam.cameras.simulate.run import PASSWORD_VARIABLE, run_simulator, run_until_signal
from kilocam.cameras.simulate.server import Simulator
from kilocam.cameras.simulate.transports import SimulatedTransports

__all__ = [
    "PASSWORD_VARIABLE",
    "CameraGroup",
    "ConnectionHistory",
    "FaultInterval",
    "Faults",
    "FootageInput",
    "Ledger",
    "SimulatedFleet",
    "SimulatedTransports",
    "Simulator",
    "run_simulator",
    "run_until_signal",
]
