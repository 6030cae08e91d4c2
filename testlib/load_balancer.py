"""HAProxy or nginx with the configuration in deploy/, before servers of a test."""

import os
import re
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from testlib.ports import free_port
from testlib.requirements import require

DEPLOY = Path(__file__).parents[1] / "deploy"
_FILES = {"haproxy": "haproxy.cfg", "nginx": "nginx.conf"}


def configuration(
    kind: str, port: int, servers: Sequence[str], balance: str = "", certificate: Path | None = None
) -> str:
    """The shipped file with other addresses; lines that begin with `balance` are uncommented."""
    text = (DEPLOY / _FILES[kind]).read_text()
    for shipped, server in zip(("10.0.0.11:8000", "10.0.0.12:8000"), servers, strict=True):
        text = text.replace(shipped, server)
    text = re.sub(r"(listen |bind )\S*443", rf"\g<1>127.0.0.1:{port}", text)
    if balance:
        assert f"# {balance}" in text
        text = text.replace("balance roundrobin", "").replace(f"# {balance}", balance)
    if certificate is not None:
        return re.sub(r"/etc/\S+\.(pem|key)", str(certificate), text)
    text = re.sub(r" ssl crt .*| ssl http2|ssl_certificate.*", "", text)
    return text.replace("Proto https", "Proto http")


@contextmanager
def load_balancer(
    kind: str, folder: Path, servers: Sequence[str], balance: str = "", tls: Path | None = None
) -> Iterator[str]:
    """Run it; yields its URL. Without a certificate in `tls` it speaks plain HTTP."""
    require(kind)
    port = free_port()
    file, text = folder / _FILES[kind], configuration(kind, port, servers, balance, tls)
    if kind == "nginx":
        paths = "".join(
            f"{each}_temp_path {folder}/{each}; "
            for each in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        )
        text = text.replace("/var/cache/nginx-kilocam", f"{folder}/cache")
        user = "user root; " if os.getuid() == 0 else ""  # others cannot enter the folder
        frame = f"{user}daemon off; pid {folder}/pid; error_log {folder}/nginx.log; events {{}} "
        file.write_text(f"{frame}http {{ access_log off; {paths}\n{text}}}")
        command = ["nginx", "-p", str(folder), "-c", str(file), "-e", "stderr"]
    else:
        file.write_text("global\n    maxconn 400\n" + text)
        command = ["haproxy", "-db", "-f", str(file)]
    with (folder / f"{kind}.log").open("ab") as log:
        running = subprocess.Popen(command, stdout=log, stderr=log)
    try:
        while not _listens(port):
            assert running.poll() is None, (folder / f"{kind}.log").read_text()
            time.sleep(0.02)
        yield f"{'https' if tls else 'http'}://127.0.0.1:{port}"
    finally:
        running.terminate()
        running.wait(30)


def _listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
