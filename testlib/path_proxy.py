"""nginx with Kilocam below a path: as the manual says, or as Home Assistant's ingress does it."""

import re
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from testlib.ports import free_ports
from testlib.recorder_harness import wait_until
from testlib.requirements import CHECKOUT, find_program, require

BASE_PATH = "/kilocam"
INGRESS_PATH = "/api/hassio_ingress/Zx-4_q9T"
INGRESS_PROXY = "127.0.0.2"
PANEL_PATH = "/panel"
_PANEL = (
    '<!doctype html><meta name="viewport" content="width=device-width"><link rel=icon href=data:,>'
    '<body style="margin:0"><iframe name=kilocam style="position:fixed;width:100%;height:100%;'
    'border:0"></iframe>'
)
_UPGRADE = """
    proxy_http_version 1.1;
    proxy_set_header Host $http_host;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $connection_upgrade;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
"""
_INGRESS = """
    location = {panel_path} {{ default_type text/html; return 200 '{panel}'; }}
    location {path}/ {{
        proxy_pass http://127.0.0.1:{supervisor}/;
        {upgrade}
        proxy_set_header X-Ingress-Path {path};
        proxy_set_header X-Forwarded-Host $http_host;
        proxy_set_header X-Forwarded-Proto $scheme;
        add_header X-Frame-Options SAMEORIGIN;
    }}
}}
server {{
    listen 127.0.0.1:{supervisor};
    client_max_body_size 0;
    location / {{
        proxy_pass {upstream};
        proxy_bind {address};
        {upgrade}
        proxy_set_header X-Remote-User-Id 0f3a5c7e9b1d4f6a8c0e2a4c6e8b0d2f;
        proxy_set_header X-Remote-User-Name ann;
        proxy_set_header X-Remote-User-Groups system-admin;
        proxy_set_header X-Remote-User-Display-Name "Ann Müller";
    }}
}}
"""
"""Two hops with the headers of `hassio/ingress.py` in Home Assistant, and of `api/ingress.py` in
its Supervisor. Unlike them, nginx passes `Content-Length` on."""


@dataclass(frozen=True)
class PathProxy:
    """`url` is Kilocam's address behind it, without a slash at the end."""

    origin: str
    url: str
    log: Path

    def requests_outside(self) -> list[str]:
        """Those that got 404, because they were not below the path."""
        return self.log.read_text().splitlines()


def _configuration(upstream: str, port: int, supervisor: int, address: str, log: Path) -> str:
    page = (CHECKOUT / "docs/how-to/remote-access.md").read_text()
    text, location = re.findall(r"```nginx\n(.*?)```", page, re.DOTALL)
    text = re.sub(r" +ssl_certificate.*\n", "", text).replace("443 ssl", f"127.0.0.1:{port}")
    start, _, rest = text.partition("    location / {\n")
    start += f"location / {{ access_log {log}; return 404; }}\n"
    if not address:
        return start + location + rest.replace("http://127.0.0.1:8000", upstream)
    return start + _INGRESS.format(
        panel_path=PANEL_PATH,
        panel=_PANEL,
        path=INGRESS_PATH,
        supervisor=supervisor,
        upgrade=_UPGRADE,
        upstream=upstream,
        address=address,
    )


@contextmanager
def path_proxy(upstream: str, folder: Path, *, ingress_from: str = "") -> Iterator[PathProxy]:
    """With `ingress_from` it is an ingress, which connects from that address."""
    require("nginx")
    (port, supervisor), file, log = free_ports(2), folder / "nginx.conf", folder / "outside.log"
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    paths = "".join(f"{each}_temp_path {folder}/{each}; " for each in kinds)
    file.write_text(
        f"daemon off; master_process off; pid {folder}/pid; error_log stderr; events {{}}\n"
        f"http {{ access_log off; {paths}\n"
        f"{_configuration(upstream, port, supervisor, ingress_from, log)}}}"
    )

    def is_listening() -> bool:
        with socket.socket() as probe:
            return not probe.connect_ex(("127.0.0.1", port))

    with subprocess.Popen([find_program("nginx"), "-p", folder, "-c", file, "-e", "stderr"]) as it:
        try:
            wait_until(is_listening, 60, "nginx")
            origin = f"http://127.0.0.1:{port}"
            yield PathProxy(origin, origin + (INGRESS_PATH if ingress_from else BASE_PATH), log)
        finally:
            it.terminate()
