"""Opens and closes the HTTPS port while the server runs, and follows renewed certificates."""

import asyncio
import logging
import os
import ssl
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from ipaddress import ip_address
from pathlib import Path
from urllib.parse import urlsplit

from cryptography import x509

from kilocam.core import ConfigError
from kilocam.core.failures import task_failure
from kilocam.core.files import write_atomic
from kilocam.core.network.certificates import (
    ensure_certificate,
    find_own_address,
    list_hosts,
    read_chain,
)
from kilocam.core.settings.http import HttpSettings, split_address

_CHECK_EVERY_S = 5.0
_HANDSHAKE_S = 10.0

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpsPort:
    """Where the server listens, and what it shows there."""

    listen: str
    url: str
    chain: list[x509.Certificate]
    context: ssl.SSLContext = field(compare=False)


class HttpsListener:
    """The HTTPS port of one API process. The choice of the web UI is a file in `folder`.

    Attributes:
        port: None while it is closed.
        problem: Why it is closed or shows an older certificate; empty if all is as chosen.
    """

    def __init__(self, settings: HttpSettings, folder: Path, *, shares_port: bool = False) -> None:
        self.settings = settings
        self.port: HttpsPort | None = None
        self.problem = ""
        self._choice = folder / "listen"
        self._own_certificate = folder / "certificate.pem"
        self._shares_port = shares_port
        self._protocol: Callable[[], asyncio.Protocol] | None = None
        self._server: asyncio.Server | None = None
        self._changing = asyncio.Lock()

    async def run(self, protocol: Callable[[], asyncio.Protocol]) -> None:
        """Serve connections with `protocol` until cancelled; the open ones go on then."""
        self._protocol = protocol
        try:
            while True:
                await self.refresh()
                await asyncio.sleep(_CHECK_EVERY_S)
        finally:
            self._protocol = None
            self._close()

    async def refresh(self) -> None:
        """Follow the choice, the certificate files and the machine's address."""
        async with self._changing:
            try:
                await self._apply(await asyncio.to_thread(self.read_choice))
            except (ConfigError, OSError, ValueError) as error:
                if self.problem != str(error):
                    _log.warning("HTTPS: %s", error)
                self.problem = str(error)
            task_failure("serving HTTPS").update(self.problem)

    async def choose(self, listen: str) -> None:
        """Listen there from now on; empty: nowhere. Raises ConfigError if that does not work."""
        async with self._changing:
            await self._apply(listen)
            self._choice.parent.mkdir(mode=0o700, exist_ok=True)
            await asyncio.to_thread(write_atomic, self._choice, listen)

    def read_choice(self) -> str:
        """The address of the settings file, or else that of the web UI. Blocks."""
        if self.settings.tls_listen is not None:
            return self.settings.tls_listen
        return self._choice.read_text() if self._choice.exists() else ""

    async def _apply(self, listen: str) -> None:
        wanted = await asyncio.to_thread(self.prepare, listen) if listen else None
        if wanted != self.port:
            self._close()
            if wanted and self._protocol:
                await self._open(wanted, self._protocol)
        self.problem = ""

    async def _open(self, port: HttpsPort, protocol: Callable[[], asyncio.Protocol]) -> None:
        try:
            self._server = await asyncio.get_running_loop().create_server(
                protocol,
                *split_address(port.listen),
                ssl=port.context,
                ssl_handshake_timeout=_HANDSHAKE_S,
                reuse_port=self._shares_port,
            )
        except OSError as error:
            cause = os.strerror(error.errno) if error.errno else error
            raise ConfigError(f"cannot listen at {port.listen}: {cause}; choose another") from None
        self.port = port

    def _close(self) -> None:
        if self._server:
            self._server.close()
        self._server = self.port = None

    def prepare(self, listen: str) -> HttpsPort:
        """Load or make the certificate for an address. Blocks; raises ConfigError or OSError."""
        bound, number = split_address(listen)
        public = urlsplit(self.settings.public_url)
        is_any = ip_address(bound).is_unspecified
        host = public.hostname or (find_own_address() if is_any else bound)
        if host is None:
            raise ConfigError("this machine has no network address: connect it")
        file = Path(self.settings.certificate or self._own_certificate)
        if not self.settings.certificate:
            ensure_certificate(file, host.encode("idna").decode(), datetime.now(UTC))
        chain, context = _load_files(file, Path(self.settings.certificate_key or file))
        if (hosts := list_hosts(chain[0])) and host not in hosts and not public.hostname:
            host = hosts[0]
        url = f"https://[{host}]:{number}" if ":" in host else f"https://{host}:{number}"
        return HttpsPort(listen=listen, url=url.removesuffix(":443"), chain=chain, context=context)


def _load_files(certificate: Path, key: Path) -> tuple[list[x509.Certificate], ssl.SSLContext]:
    def refuse_password() -> str:  # OpenSSL would ask at the terminal
        raise ConfigError(f"http.certificate_key {key} has a password: store the key without it")

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    try:
        chain = read_chain(certificate)
        context.load_cert_chain(certificate, key, refuse_password)
    except ConfigError:
        raise
    except ssl.SSLError:
        problem = f"{key} does not have the key of the certificate"
        raise ConfigError(f"{problem}: name its PEM file in http.certificate_key") from None
    except OSError as error:
        problem = f"{error.filename or key}: {error.strerror}"
        raise ConfigError(f"{problem}; check http.certificate and http.certificate_key") from None
    except ValueError:
        raise ConfigError(f"http.certificate {certificate} is no PEM file: convert it") from None
    return chain, context
