"""A simulated ONVIF device: an HTTP server with a login, a clock and a table of operations."""

import asyncio
import contextlib
import ssl
import time
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Literal, Self
from urllib.parse import parse_qsl, urlsplit

import h11

from kilocam.cameras.simulate.errors import ListenError
from kilocam.cameras.simulate.onvif.device_service import (
    write_capabilities,
    write_date_and_time,
    write_services,
)
from kilocam.cameras.simulate.onvif.event_service import DETECTIONS, SimulatedEvents
from kilocam.cameras.simulate.onvif.login import DeviceLogin
from kilocam.cameras.simulate.onvif.media_service import (
    DeviceProfile,
    media2_operations,
    media_operations,
)
from kilocam.cameras.simulate.onvif.messages import (
    PREFIXES,
    SERVICES,
    OperationHandler,
    SoapFault,
    SoapRequest,
    parse_request,
    write_envelope,
    write_fields,
)
from kilocam.core.network.stream_server import StreamServer

MAX_REQUEST_BYTES = 1 << 18
_REQUEST_S = 30.0
_HISTORY_LENGTH = 1000
_WITHOUT_LOGIN = frozenset({"GetSystemDateAndTime", "GetServices", "GetCapabilities"})
"""The access class PRE_AUTH of the Core Specification."""
_NOTIFICATION_OPERATIONS = frozenset({"Renew", "Unsubscribe"})


class SimulatedDevice:
    """One device with the services Device, Media, Media2 and Events; an async context manager.

    Args:
        user: empty for a device without a login.
        password: the user's password.
        authentication: `token` for WS-UsernameToken, `digest` for HTTP Digest.
        profiles: its streams.
        clock_offset_s: its clock minus the machine's; may be changed at any time.
        host: the address to listen on.
        port: 0 for any free port.
        named_host: the host in the addresses of its services, as with a camera behind a router.
        tls: makes it an HTTPS server.
        manufacturer: for GetDeviceInformation.
        model: for GetDeviceInformation.

    Attributes:
        services: the operations of each service; remove entries to simulate a simpler device.
        calls: the names of the last operations that passed the login.
        answers: the last responses, as whole messages.
        refused_count: requests with a missing or wrong login.
    """

    def __init__(
        self,
        *,
        user: str = "",
        password: str = "",
        authentication: Literal["token", "digest"] = "token",
        profiles: Sequence[DeviceProfile] = (),
        clock_offset_s: float = 0,
        host: str = "127.0.0.1",
        port: int = 0,
        named_host: str | None = None,
        tls: ssl.SSLContext | None = None,
        manufacturer: str = "Kilocam",
        model: str = "Simulated camera",
    ) -> None:
        self.login = DeviceLogin(user, password)
        self.profiles = list(profiles)
        self.clock_offset_s = clock_offset_s
        self.host, self.port = host, port
        self.manufacturer, self.model = manufacturer, model
        self.events = SimulatedEvents(self.now_s, lambda: self._named_addresses()["events"])
        self.calls: list[str] = []
        self.answers: deque[bytes] = deque(maxlen=_HISTORY_LENGTH)
        self.refused_count = 0
        self.services: dict[str, dict[str, OperationHandler]] = {
            "devicemgmt": {
                "GetSystemDateAndTime": lambda _: write_date_and_time(self.now_s()),
                "GetServices": lambda _: write_services(self._named_addresses()),
                "GetCapabilities": lambda _: write_capabilities(self._named_addresses()),
                "GetDeviceInformation": self._write_information,
            },
            "media": media_operations(self.profiles),
            "media2": media2_operations(self.profiles),
            "events": self.events.operations(),
        }
        self._uses_digest = authentication == "digest"
        self._named_host = named_host or host
        self._tls = tls
        self._server = StreamServer(self._serve)

    @property
    def url(self) -> str:
        """The address of the device service."""
        return self._origin(self.host) + _path("devicemgmt")

    def now_s(self) -> float:
        """The time by the device's clock."""
        return time.time() + self.clock_offset_s

    def add_service(self, name: str, operations: Mapping[str, OperationHandler]) -> None:
        """Add operations to a service of `SERVICES`, or replace them."""
        self.services.setdefault(name, {}).update(operations)

    def fire(self, kind: str, is_active: bool = True) -> None:
        """Begin or end a detection: `motion`, `person`, `vehicle`, `line` or `input`."""
        self.events.fire(kind, is_active)

    async def start(self) -> None:
        """Listen; after `close`, on the same port again.

        Raises:
            ListenError: the port is not available.
        """
        try:
            self.port = await self._server.listen(self.host, self.port, ssl=self._tls)
        except OSError as error:
            raise ListenError(
                f"simulator: cannot listen on {self.host}:{self.port} for ONVIF "
                f"({error.strerror}); choose another port"
            ) from error

    async def close(self) -> None:
        """Stop listening, break all connections and lose the subscriptions."""
        await self._server.close()
        self.events.forget_subscriptions()

    async def __aenter__(self) -> Self:
        """Listen."""
        await self.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close."""
        await self.close()

    def _origin(self, host: str) -> str:
        host = f"[{host}]" if ":" in host else host
        return f"{'https' if self._tls else 'http'}://{host}:{self.port}"

    def _named_addresses(self) -> dict[str, str]:
        return {name: self._origin(self._named_host) + _path(name) for name in self.services}

    def _write_information(self, _: SoapRequest) -> str:
        return write_fields(
            "tds",
            Manufacturer=self.manufacturer,
            Model=self.model,
            FirmwareVersion="1.0",
            SerialNumber=f"SIM{self.port}",
            HardwareId="1",
        )

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, h11.ProtocolError):
            async with asyncio.timeout(_REQUEST_S):
                target, authorization, content = await _read_request(reader)
            status, body = await self._answer(target, authorization, content)
            challenge = f"WWW-Authenticate: {self.login.challenge()}\r\n" if status == 401 else ""
            head = (
                f"HTTP/1.1 {status} {'OK' if status == 200 else 'Error'}\r\n{challenge}"
                "Content-Type: application/soap+xml; charset=utf-8\r\n"
                f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n"
            )
            writer.write(head.encode() + body)
            await writer.drain()

    async def _answer(self, target: str, authorization: str, content: bytes) -> tuple[int, bytes]:
        url = urlsplit(target)
        if url.path == "/simulate/fire":
            return self._fire_by_request(dict(parse_qsl(url.query)), authorization, target)
        service = next((name for name in self.services if _path(name) == url.path), None)
        if service is None:
            return 404, b"not found\n"
        try:
            request = parse_request(url.path, content)
            if not self._is_allowed(request, authorization, target):
                self.refused_count += 1
                if self._uses_digest:
                    return 401, b""
                raise SoapFault("ter:NotAuthorized", "Sender not Authorized")
            self.answers.append(answer := write_envelope(await self._call(service, request)))
        except SoapFault as fault:
            return 400, write_envelope(fault.to_xml())
        return 200, answer

    def _is_allowed(self, request: SoapRequest, authorization: str, target: str) -> bool:
        if not self.login.user or request.operation in _WITHOUT_LOGIN:
            return True
        if self._uses_digest:
            return self.login.accepts_digest(authorization, target)
        return self.login.accepts_token(request.header, self.now_s())

    async def _call(self, service: str, request: SoapRequest) -> str:
        name = request.operation
        prefix = "wsnt" if name in _NOTIFICATION_OPERATIONS else SERVICES[service][0]
        handler = self.services[service].get(name)
        if handler is None or request.namespace != PREFIXES[prefix]:
            raise SoapFault("ter:ActionNotSupported", f"{name} is not supported")
        self.calls.append(name)
        del self.calls[:-_HISTORY_LENGTH]
        try:
            result = handler(request)
            content = result if isinstance(result, str) else await result
        except ValueError as error:
            raise SoapFault("ter:InvalidArgVal", str(error)) from error
        return f"<{prefix}:{name}Response>{content}</{prefix}:{name}Response>"

    def _fire_by_request(
        self, query: Mapping[str, str], authorization: str, target: str
    ) -> tuple[int, bytes]:
        is_local = self.host in ("127.0.0.1", "::1", "localhost")
        if (
            self.login.user
            and not is_local
            and not self.login.accepts_digest(authorization, target)
        ):
            return 401, b""
        if query.get("kind") not in DETECTIONS:
            return 400, f"kind must be one of {', '.join(DETECTIONS)}\n".encode()
        self.fire(query["kind"], query.get("active") != "false")
        return 200, b""


def _path(service: str) -> str:
    return "/onvif/device_service" if service == "devicemgmt" else f"/onvif/{service}"


async def _read_request(reader: asyncio.StreamReader) -> tuple[str, str, bytes]:
    """Target, Authorization header and body of a request."""
    protocol = h11.Connection(h11.SERVER)
    target, authorization, body = "", "", b""
    while not isinstance(event := protocol.next_event(), h11.EndOfMessage):
        if isinstance(event, h11.Request):
            target = event.target.decode("latin-1")
            authorization = dict(event.headers).get(b"authorization", b"").decode("latin-1")
        elif isinstance(event, h11.Data):
            body += event.data
        elif event is h11.NEED_DATA and len(body) <= MAX_REQUEST_BYTES:
            protocol.receive_data(await reader.read(1 << 16))
        else:
            raise ConnectionResetError
    return target, authorization, body
