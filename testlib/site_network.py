"""A central server and sites behind routers, each in a network namespace. That needs root.

    with centre_with_sites(north={"allow": "view", "events": "stay"}) as (centre, sites):
        centre.get_json("/v1/cameras/north-cam0")
        with sites["north"].entered() as north:   # its API and cameras are reached only in here
            north.get_json("/v1/cameras/cam0")
        with sites["north"].frozen():
            ...

The calling thread moves into the namespace of the central server. Sites reach that by HTTPS,
through the shipped HAProxy file, with a round trip of 100 ms. They drop all inbound connections.
"""

import ctypes
import fcntl
import json
import os
import select
import signal
import struct
import subprocess
import tempfile
import threading
import time
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any
from unittest.mock import patch

from testlib.cluster import own_network
from testlib.load_balancer import configuration
from testlib.process_tree import process_family, signal_processes
from testlib.recorder_harness import process, wait_until
from testlib.running_kilocam import RunningKilocam, running_kilocam

CENTRE = "10.78.0.1"
ROUND_TRIP_S = 0.1
_ROUTER_QUEUE_S = 5.0
_TUNSETIFF, _IFF_TUN_NO_PI = 0x400454CA, 0x1001
_OWN_NAMESPACE = Path("/proc/thread-self/ns/net")
_FIREWALL = """table ip router { chain in {
    type filter hook input priority 0; policy drop; iif lo accept; ct state established accept;
}; }"""


class SlowLink:
    """Carries IP packets between two TUN devices; not every kernel has netem.

    Attributes:
        kbps: the speed in each direction, before which packets queue for up to 5 s; 0: no limit.
        sent_bytes: what has arrived from the site, with all headers.
    """

    def __init__(self, site: int, centre: int) -> None:
        self.kbps = 0
        self.sent_bytes = 0
        self._site, self._centre = site, centre
        self._is_running = True

    @contextmanager
    def running(self) -> Iterator[None]:
        ways = [(self._site, self._centre), (self._centre, self._site)]
        threads = [threading.Thread(target=self._carry, args=way, daemon=True) for way in ways]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self._is_running = False
            for thread in threads:
                thread.join()

    def _carry(self, source: int, target: int) -> None:
        queue, free_s = deque[tuple[float, bytes]](), 0.0
        while self._is_running:
            wait_s = max(0.0, queue[0][0] - time.monotonic()) if queue else 0.2
            if select.select([source], [], [], wait_s)[0]:
                packet, now_s, kbps = os.read(source, 2000), time.monotonic(), self.kbps
                if free_s < now_s + _ROUTER_QUEUE_S:
                    free_s = max(free_s, now_s) + (len(packet) * 8 / 1000 / kbps if kbps else 0)
                    queue.append((free_s + ROUND_TRIP_S / 2, packet))
            while queue and queue[0][0] <= time.monotonic():
                size = os.write(target, queue.popleft()[1])
                if source == self._site:
                    self.sent_bytes += size


@dataclass(frozen=True, slots=True)
class RemoteSite:
    """A whole Kilocam with its cameras, behind its link."""

    name: str
    address: str
    kilocam: RunningKilocam
    link: SlowLink
    namespace: IO[bytes]

    @contextmanager
    def entered(self) -> Iterator[RunningKilocam]:
        """Move this thread into the site's network."""
        with _entered(self.namespace):
            yield self.kilocam

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Stop all of its processes; their connections stay open."""
        pids = [self.kilocam.supervisor_pid, *process_family(self.kilocam.supervisor_pid)]
        signal_processes(pids, signal.SIGSTOP)
        try:
            yield
        finally:
            signal_processes(reversed(pids), signal.SIGCONT)

    def wait_tunnels(self, count: int = 1) -> None:
        wait_until(lambda: self.kilocam.figure("edge-0", "tunnels") >= count, 120, "the tunnels")


class SiteNetwork:
    """The public address of a central server, and the sites that dial it."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        self.url = f"https://{CENTRE}"
        self.certificate = folder / "centre.pem"
        self.sites: dict[str, RemoteSite] = {}
        self._stack, self._folder = stack, folder
        self.certificate.write_bytes(
            _run(
                "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - "
                f"-subj /CN=centre -addext subjectAltName=IP:{CENTRE}"
            )
        )
        _run(f"ip addr add {CENTRE}/32 dev lo")

    def publish(self, urls: Sequence[str], balance: str = "") -> None:
        """Run HAProxy at `url`, before two API servers."""
        servers = [each.removeprefix("http://") for each in urls]
        text = configuration("haproxy", 443, servers, balance, self.certificate)
        file = self._folder / "haproxy.cfg"
        file.write_text("global\n maxconn 400\n" + text.replace("bind 127.0.0.1", f"bind {CENTRE}"))
        self._stack.enter_context(process(["haproxy", "-q", "-db", "-f", str(file)]))

    def add(self, name: str, edge: Mapping[str, object], **options: Any) -> RemoteSite:
        """Start a site with these `[edge]` settings; `options` are those of `running_kilocam`."""
        enter, address = self._stack.enter_context, f"10.78.1.{len(self.sites) + 1}"
        with own_network():
            namespace = enter(_OWN_NAMESPACE.open("rb"))
            far = self._device("uplink", address, CENTRE)
            _run("nft -f -", _FIREWALL)
        link = SlowLink(far, self._device(f"site{len(self.sites)}", CENTRE, address))
        enter(link.running())
        lines = [f"{key} = {json.dumps(value)}\n" for key, value in edge.items()]
        extra = f'{options.pop("extra", "")}[edge]\ncentre = "{self.url}"\n{"".join(lines)}'
        with _entered(namespace), patch.dict(os.environ, SSL_CERT_FILE=str(self.certificate)):
            kilocam = enter(running_kilocam(**{"cameras": 1, **options}, extra=extra))
        self.sites[name] = RemoteSite(name, address, kilocam, link, namespace)
        return self.sites[name]

    def _device(self, name: str, address: str, peer: str) -> int:
        device = os.open("/dev/net/tun", os.O_RDWR)
        self._stack.callback(os.close, device)
        fcntl.ioctl(device, _TUNSETIFF, struct.pack("16sH22x", name.encode(), _IFF_TUN_NO_PI))
        _run("ip -batch -", f"addr add {address} peer {peer} dev {name}\nlink set {name} up\n")
        return device


@contextmanager
def site_network() -> Iterator[SiteNetwork]:
    """A network without servers. After an error the end of each site's log is printed."""
    with own_network(), tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        network = SiteNetwork(stack, Path(folder))
        try:
            yield network
        except Exception:
            for site in network.sites.values():
                print(f"-- log of site {site.name}", *site.kilocam.lines("")[-20:], sep="\n")
            raise


@contextmanager
def centre_with_sites(
    options: Mapping[str, Any] | None = None, /, **edges: Mapping[str, object]
) -> Iterator[tuple[RunningKilocam, dict[str, RemoteSite]]]:
    """All are ready, and have a camera `cam0`; `options` go to `running_kilocam` for each site."""
    with site_network() as network, running_kilocam(1, roles="recorder,control,api") as centre:
        centre.wait_ready()
        network.publish([centre.url, centre.url])
        for name, edge in edges.items():
            token = centre.post_json("/v1/tokens", {"role": "site", "name": name})["token"]
            network.add(name, {"token": token, **edge}, **(options or {}))
        for name, site in network.sites.items():
            site.kilocam.wait_ready()
            site.wait_tunnels(int(edges[name].get("allow", "none") != "none"))
            path = f"/v1/cameras/{name}-{site.kilocam.names[-1]}"
            wait_until(lambda path=path: centre.answers(path), 120, "a first report")
        yield centre, network.sites


@contextmanager
def _entered(namespace: IO[bytes]) -> Iterator[None]:
    libc = ctypes.CDLL(None, use_errno=True)
    with _OWN_NAMESPACE.open("rb") as before:
        if libc.setns(namespace.fileno(), 0):
            raise OSError(ctypes.get_errno(), "the site's network cannot be entered")
        try:
            yield
        finally:
            libc.setns(before.fileno(), 0)


def _run(command: str, text: str = "") -> bytes:
    done = subprocess.run(command.split(), input=text.encode(), capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout
