"""Finds the ONVIF devices of one network by WS-Discovery. No login is sent."""

import asyncio
import contextlib
import importlib
import socket
from collections.abc import Sequence
from ipaddress import IPv4Address
from typing import TYPE_CHECKING

from kilocam.cameras.onvif.errors import OnvifUnreachableError
from kilocam.cameras.onvif.networks import DiscoveryPlan

if TYPE_CHECKING:
    from kilocam.cameras.onvif.discovery_messages import DiscoveredDevice

PORT = 3702
MULTICAST_GROUP = "239.255.255.250"
PROBES_PER_S = 200
WAIT_S = 1.0
"""A device may delay its answer by 0.5 s (WS-Discovery 2005, section 2.4)."""
MAX_DEVICE_COUNT = 4096
_MAX_ANSWER_COUNT = 4 * MAX_DEVICE_COUNT
_BURST_COUNT = 8
_HOSTS_PER_SOCKET = 64
"""A probe to an unused address fills the socket's buffer until ARP gives up, for 3 s."""
_RECEIVE_BUFFER_BYTES = 4 << 20


async def discover_devices(
    plan: DiscoveryPlan, *, port: int = PORT, wait_s: float = WAIT_S
) -> list[DiscoveredDevice]:
    """The devices that answer, by address. Each probe is sent twice, as UDP may lose it.

    Raises:
        OnvifUnreachableError: no probe could be sent.
    """
    # The library is loaded only now, and not on the event loop.
    await asyncio.to_thread(importlib.import_module, "kilocam.cameras.onvif.discovery_messages")
    from kilocam.cameras.onvif.discovery_messages import DEVICE_TYPES

    with contextlib.ExitStack() as sockets:
        search = _Search(plan, port, sockets)
        for device_type in DEVICE_TYPES:
            await search.send_probes(device_type)
            search.check_sent()
            await asyncio.sleep(wait_s)
    return sorted(search.devices.values(), key=lambda e: (IPv4Address(e.host), e.onvif_url))


class _Search:
    def __init__(self, plan: DiscoveryPlan, port: int, sockets: contextlib.ExitStack) -> None:
        self.devices: dict[str, DiscoveredDevice] = {}
        self._plan = plan
        self._port = port
        self._sockets = sockets
        self._probe_ids: set[str] = set()
        self._answer_count = 0
        self._sent_count = 0
        self._failure = "it has no address"

    async def send_probes(self, device_type: tuple[str, str, str]) -> None:
        from kilocam.cameras.onvif.discovery_messages import write_probe

        probe_id, probe = write_probe(device_type)
        self._probe_ids.add(probe_id)
        for interface in self._plan.interfaces:
            try:
                sender = self._open(interface)
            except OSError as error:
                self._failure = error.strerror or str(error)
            else:
                self._send(sender, probe, [MULTICAST_GROUP])
        answered = {each.host for each in self.devices.values()}
        hosts = [str(each) for each in self._plan.hosts if str(each) not in answered]
        for start in range(0, len(hosts), _BURST_COUNT):
            if start % _HOSTS_PER_SOCKET == 0:
                sender = self._open()
            self._send(sender, probe, hosts[start : start + _BURST_COUNT])
            await asyncio.sleep(_BURST_COUNT / PROBES_PER_S)

    def check_sent(self) -> None:
        if not self._sent_count:
            raise OnvifUnreachableError(
                f"network {self._plan.network} cannot be reached ({self._failure}); check this "
                "machine's routes and firewall"
            )

    def _open(self, interface: IPv4Address | None = None) -> socket.socket:
        opened = self._sockets.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        opened.setblocking(False)
        # All devices answer a multicast probe within half a second.
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, _RECEIVE_BUFFER_BYTES)
        if interface is not None:
            opened.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, interface.packed)
            opened.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_TTL, 1)
            opened.bind((str(interface), 0))
        loop = asyncio.get_running_loop()
        loop.add_reader(opened.fileno(), self._receive, opened)
        self._sockets.callback(loop.remove_reader, opened.fileno())
        return opened

    def _send(self, sender: socket.socket, probe: bytes, hosts: Sequence[str]) -> None:
        for host in hosts:
            try:
                sender.sendto(probe, (host, self._port))
            except OSError as error:  # such as the broadcast address of a smaller network
                self._failure = error.strerror or str(error)
            else:
                self._sent_count += 1

    def _receive(self, receiver: socket.socket) -> None:
        from kilocam.cameras.onvif.discovery_messages import MAX_ANSWER_BYTES, read_answer

        try:
            data, (sender, _) = receiver.recvfrom(MAX_ANSWER_BYTES + 1)
        except OSError:
            return
        if IPv4Address(sender) not in self._plan.network or self._answer_count >= _MAX_ANSWER_COUNT:
            return
        self._answer_count += 1
        for device in read_answer(data, sender, self._probe_ids):
            if len(self.devices) < MAX_DEVICE_COUNT:
                self.devices.setdefault(device.onvif_url, device)
