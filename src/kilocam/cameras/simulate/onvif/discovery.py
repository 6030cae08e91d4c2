"""Answers the probes of WS-Discovery for simulated devices."""

import asyncio
import contextlib
import socket
import uuid
from collections.abc import AsyncIterator, Sequence
from ipaddress import IPv4Address
from urllib.parse import quote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from kilocam.cameras.simulate.errors import ListenError
from kilocam.cameras.simulate.onvif.device import SimulatedDevice
from kilocam.core.background import in_background

PORT = 3702
_GROUP = "239.255.255.250"
_IP_MULTICAST_ALL = 49
"""An option of Linux that Python does not name."""
_TYPES = frozenset({"NetworkVideoTransmitter", "Device"})
_ADDRESSING = "http://schemas.xmlsoap.org/ws/2004/08/addressing"
_DISCOVERY = "http://schemas.xmlsoap.org/ws/2005/04/discovery"
_MAX_WAITING_PROBES = 16
_ANSWER_DISTANCE_S = 0.0005
"""Real devices answer at random times within half a second, and so do not overrun the client."""


@contextlib.asynccontextmanager
async def answer_discovery(
    devices: Sequence[SimulatedDevice], host: str = "127.0.0.1", port: int = PORT
) -> AsyncIterator[int]:
    """Answer probes to `host`, and multicast probes on its interface; gives the port.

    Raises:
        ListenError: the port is not available.
    """
    loop = asyncio.get_running_loop()
    probes: asyncio.Queue[tuple[bytes, tuple[str, int]]] = asyncio.Queue(_MAX_WAITING_PROBES)

    def receive(listener: socket.socket) -> None:
        with contextlib.suppress(OSError, asyncio.QueueFull):
            probes.put_nowait(listener.recvfrom(8192))

    async def answer(sender: socket.socket) -> None:
        while True:
            data, client = await probes.get()
            if probe_id := _read_probe(data):
                for device in devices:
                    with contextlib.suppress(OSError):
                        url = device.url.replace("//0.0.0.0:", f"//{_own_address(client)}:")
                        sender.sendto(write_match(device, url, probe_id), client)
                    await asyncio.sleep(_ANSWER_DISTANCE_S)

    with contextlib.ExitStack() as stack:
        listeners = _listen(host, port, stack)
        for listener in listeners:
            loop.add_reader(listener.fileno(), receive, listener)
            stack.callback(loop.remove_reader, listener.fileno())
        async with in_background(answer(listeners[0])):
            yield listeners[0].getsockname()[1]


def _listen(host: str, port: int, stack: contextlib.ExitStack) -> list[socket.socket]:
    def bind(address: str, number: int) -> socket.socket:
        bound = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        bound.setblocking(False)
        bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, int(number != 0))
        bound.bind((address, number))
        made.append(bound)
        return bound

    made: list[socket.socket] = []
    try:
        address, port = bind(host, port).getsockname()
        if not IPv4Address(address).is_unspecified:
            group = bind(_GROUP, port)
            with contextlib.suppress(OSError):  # otherwise it hears the group on all interfaces
                group.setsockopt(socket.IPPROTO_IP, _IP_MULTICAST_ALL, 0)
            membership = socket.inet_aton(_GROUP) + socket.inet_aton(address)
            group.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
    except OSError as error:
        raise ListenError(
            f"simulator: cannot listen on {host}:{port} for discovery ({error.strerror}); "
            "choose another IPv4 address"
        ) from error
    return made


def _read_probe(data: bytes) -> str:
    """The id of a probe for ONVIF devices or for all devices; empty for anything else."""
    if b"<!DOCTYPE" in data or b"\0" in data:
        return ""
    try:
        root = ElementTree.fromstring(data)  # noqa: S314 - it has no entities
    except ElementTree.ParseError, LookupError, ValueError:
        return ""
    probe = root.find(f".//{{{_DISCOVERY}}}Probe")
    if probe is None:
        return ""
    wanted = {each.rpartition(":")[2] for each in probe.findtext("{*}Types", "").split()}
    return root.findtext(".//{*}MessageID", "").strip() if wanted <= _TYPES else ""


def _own_address(client: tuple[str, int]) -> str:
    """The address at which a client reaches this machine; nothing is sent."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as route:
        route.connect(client)
        return str(route.getsockname()[0])


def write_match(device: SimulatedDevice, url: str, probe_id: str) -> bytes:
    """The device's answer to a probe, with `url` as its address."""
    parts = ("type/video_encoder", f"name/{device.manufacturer}", f"hardware/{device.model}")
    scopes = " ".join(f"onvif://www.onvif.org/{quote(each)}" for each in parts)
    return f"""<?xml version="1.0" encoding="UTF-8"?>
<s:Envelope xmlns:s="http://www.w3.org/2003/05/soap-envelope" xmlns:a="{_ADDRESSING}"
 xmlns:d="{_DISCOVERY}" xmlns:dn="http://www.onvif.org/ver10/network/wsdl"><s:Header>
<a:MessageID>{uuid.uuid4().urn}</a:MessageID><a:RelatesTo>{escape(probe_id)}</a:RelatesTo>
<a:To>{_ADDRESSING}/role/anonymous</a:To><a:Action>{_DISCOVERY}/ProbeMatches</a:Action>
<d:AppSequence InstanceId="1" MessageNumber="1"/></s:Header>
<s:Body><d:ProbeMatches><d:ProbeMatch><a:EndpointReference>
<a:Address>{uuid.uuid5(uuid.NAMESPACE_URL, device.url).urn}</a:Address></a:EndpointReference>
<d:Types>dn:NetworkVideoTransmitter</d:Types><d:Scopes>{scopes}</d:Scopes>
<d:XAddrs>{escape(url)}</d:XAddrs><d:MetadataVersion>1</d:MetadataVersion>
</d:ProbeMatch></d:ProbeMatches></s:Body></s:Envelope>""".encode()
