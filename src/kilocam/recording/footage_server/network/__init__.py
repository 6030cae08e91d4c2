"""Footage between machines: a server over TCP, its clients, and the map of who has what.

Only installations of several machines import this package. Start reading at `frames.py`, then
`server.py` and `remote_footage.py`.
"""

from kilocam.recording.footage_server.network.machine_watcher import MachineWatcher
from kilocam.recording.footage_server.network.map_builder import FootageMapBuilder
from kilocam.recording.footage_server.network.remote_footage import RemoteFootage
from kilocam.recording.footage_server.network.remote_machine import RemoteMachine
from kilocam.recording.footage_server.network.server import MachineServer
from kilocam.recording.footage_server.network.tls import MachineTls

__all__ = [
    "FootageMapBuilder",
    "MachineServer",
    "MachineTls",
    "MachineWatcher",
    "RemoteFootage",
    "RemoteMachine",
]
