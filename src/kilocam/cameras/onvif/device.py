"""A connection to an ONVIF device: its services, its clock, and calls with the login."""

import asyncio
import contextlib
import importlib
import os
import secrets
import ssl
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Self
from urllib.parse import SplitResult
from xml.etree.ElementTree import Element

from kilocam.cameras.ingest import CertificatePins, ConnectFailed
from kilocam.cameras.ingest.http_client import HttpAnswer
from kilocam.cameras.onvif.addresses import (
    MAX_ADDRESS_LENGTH,
    on_configured_host,
    parse_device_url,
    read_fingerprint,
    request_target,
    service_address,
)
from kilocam.cameras.onvif.device_clock import DeviceClock
from kilocam.cameras.onvif.errors import (
    OnvifAnswerError,
    OnvifFaultError,
    OnvifLoginError,
    OnvifUnreachableError,
    OnvifUnsupportedError,
)
from kilocam.cameras.onvif.http_post import HttpPoster
from kilocam.cameras.onvif.xml_values import clean_text, find_all, local_name, read_text
from kilocam.core import Clock, SystemClock
from kilocam.fleet.camera_logins import split_login
from kilocam.media.rtsp import Authenticator, Credentials

if TYPE_CHECKING:
    from kilocam.cameras.onvif.soap import SoapMessage

TIMEOUT_S = 10.0
_NAMESPACES = {
    "devicemgmt": "http://www.onvif.org/ver10/device/wsdl",
    "media": "http://www.onvif.org/ver10/media/wsdl",
    "media2": "http://www.onvif.org/ver20/media/wsdl",
    "events": "http://www.onvif.org/ver10/events/wsdl",
    "ptz": "http://www.onvif.org/ver20/ptz/wsdl",
    "imaging": "http://www.onvif.org/ver20/imaging/wsdl",
    "analytics": "http://www.onvif.org/ver20/analytics/wsdl",
    "deviceio": "http://www.onvif.org/ver10/deviceIO/wsdl",
    "recording": "http://www.onvif.org/ver10/recording/wsdl",
    "search": "http://www.onvif.org/ver10/search/wsdl",
    "replay": "http://www.onvif.org/ver10/replay/wsdl",
}
_LOGIN_FAULTS = frozenset({"NotAuthorized", "FailedAuthentication", "InvalidSecurity"})
_UNSUPPORTED_FAULTS = frozenset({"ActionNotSupported", "NoSuchService", "NotSupported"})
_CLOCK_ADVICE = "Its clock may be the reason, too: set time and time zone in the camera."


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceInformation:
    """What a device says about itself; each text may be empty."""

    manufacturer: str
    model: str
    firmware: str
    serial_number: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceEndpoint:
    """An address that the camera made for one client, such as that of a subscription."""

    address: str
    references: Sequence[Element] = ()
    """The ReferenceParameters of WS-Addressing, which each request repeats."""


class OnvifDevice:
    """One device. Calls may run at the same time, and raise only `OnvifError`.

    Args:
        url: the address of the device service.
        user: empty for a device without a login.
        password: never sent as it is, except to a device that demands Basic over HTTPS.
        timeout_s: the limit for each request.
        pins: for HTTPS. Without them, the system must trust the certificate, or `url` must end
            with its fingerprint.
        clock: this machine's clock.
    """

    def __init__(
        self,
        url: str,
        user: str = "",
        password: str = "",
        *,
        timeout_s: float = TIMEOUT_S,
        pins: CertificatePins | None = None,
        clock: Clock | None = None,
    ) -> None:
        self._url = parse_device_url(url)
        self._login = (user, password) if user else None
        self._timeout_s = timeout_s
        self._http = HttpPoster(read_fingerprint(url), pins)
        self._clock = clock or SystemClock()
        self._http_login = Authenticator(
            Credentials(user=user, password=password),
            cnonce=secrets.token_hex(8),
            basic=self._url.scheme == "https",
        )
        self._named: dict[str, str] = {}
        self._device_clock = DeviceClock()

    @classmethod
    def for_camera(cls, url: str, camera_url: str, **options: Any) -> OnvifDevice:
        """The device at `url` with the login of the camera's address."""
        _, user, password = split_login(camera_url)
        return cls(url, user, password, **options)

    def __str__(self) -> str:
        return f"ONVIF device {self._url.netloc}"

    @property
    def clock_offset_s(self) -> float | None:
        """The camera's clock minus ours; None if the camera does not tell its time in UTC."""
        return self._device_clock.offset_s

    @property
    def tells_time(self) -> bool:
        """Whether the device has told a time, which shows that it speaks ONVIF."""
        return self._device_clock.is_known

    @property
    def features(self) -> frozenset[str]:
        """The services that the device names, such as `media`, `events`, `ptz` and `replay`."""
        return frozenset(self._named) - {"devicemgmt"}

    async def open(self) -> Self:
        """Read the device's clock and its list of services."""
        await asyncio.to_thread(importlib.import_module, "kilocam.cameras.onvif.soap")
        await self.measure_clock()
        try:
            named = await self._read_services()
        except OnvifFaultError, OnvifAnswerError:  # devices before ONVIF 2.0
            named = {}
        self._named = named if len(named) > 1 else await self._read_capabilities()
        return self

    def own_address(self, named: str) -> str:
        """An address that the camera named, with the configured host and without a login."""
        return on_configured_host(named, self._url).geturl()

    def named_address(self, service: str) -> str:
        """The address of a service as the camera names it; empty if it has no such service."""
        return self._named.get(service, "")

    async def measure_clock(self) -> float | None:
        """Measure `clock_offset_s` again and return it; it is exact to about half a second."""
        message = await self._build("devicemgmt", "GetSystemDateAndTime", {}, self._url)
        # The standard allows this call without a login, because a login needs the right time.
        for offset_s in (None, self._device_clock.login_offset_s) if self._login else (None,):
            before_us = self._clock.wall_us()
            try:
                response = await self._exchange(self._url, message, self._timeout_s, offset_s)
            except OnvifLoginError, OnvifFaultError, OnvifAnswerError:
                continue
            self._device_clock.read(response, (before_us + self._clock.wall_us()) / 2e6)
            break
        return self.clock_offset_s

    async def read_information(self) -> DeviceInformation:
        """Read brand, model and firmware. Unlike `open`, this always needs the right login."""
        response = await self.call_xml("devicemgmt", "GetDeviceInformation")
        return DeviceInformation(
            manufacturer=read_text(response, "Manufacturer"),
            model=read_text(response, "Model"),
            firmware=read_text(response, "FirmwareVersion"),
            serial_number=read_text(response, "SerialNumber"),
        )

    async def call_xml(
        self,
        service: str,
        operation: str,
        arguments: Mapping[str, object] | None = None,
        *,
        endpoint: ServiceEndpoint | None = None,
        wait_s: float = 0,
    ) -> Element:
        """Call an operation and return the response element, for `xml_values.py`.

        Args:
            service: a feature, `devicemgmt`, or with an endpoint `pullpoint` or `subscription`.
            operation: its name in the standard.
            arguments: as for zeep; for `media2` only texts.
            endpoint: replaces the address of the service.
            wait_s: how long the operation itself may wait, in addition to the time limit.
        """
        url = self._address(service, endpoint)
        message = await self._build(service, operation, arguments or {}, url, endpoint)
        clock, timeout_s = self._device_clock, self._timeout_s + wait_s
        first_s = clock.login_offset_s
        try:
            return await self._exchange(url, message, timeout_s, first_s)
        except OnvifLoginError:
            if self._login is None:
                raise
        await self.measure_clock()
        others = clock.find_other_offsets(first_s)
        for offset_s in others:
            with contextlib.suppress(OnvifLoginError):
                response = await self._exchange(url, message, timeout_s, offset_s)
                clock.note_login(offset_s)
                return response
        clock.note_refusal(others)
        raise self._login_error()

    def _address(self, service: str, endpoint: ServiceEndpoint | None) -> SplitResult:
        if service == "devicemgmt":
            return self._url
        named = self._named.get(service) if endpoint is None else endpoint.address
        if named is None:
            raise OnvifUnsupportedError(f"{self} has no service {service!r}")
        return service_address(named, self._url, self._named.get("devicemgmt", ""))

    async def _build(
        self,
        service: str,
        operation: str,
        arguments: Mapping[str, object],
        url: SplitResult,
        endpoint: ServiceEndpoint | None = None,
    ) -> SoapMessage:
        from kilocam.cameras.onvif import soap

        # The device service is first in every dialogue, and its WSDL file takes long to parse.
        are_texts = all(isinstance(value, str) for value in arguments.values())
        if service == "media2" or (service == "devicemgmt" and are_texts):
            return soap.build_plain_request(_NAMESPACES[service], operation, arguments)
        await soap.load_service(service)
        references = endpoint.references if endpoint else ()
        return soap.build_request(service, operation, arguments, url.geturl(), references)

    async def _exchange(
        self, url: SplitResult, message: SoapMessage, timeout_s: float, offset_s: float | None
    ) -> Element:
        """`offset_s` gives the time of the login; with None, no login is sent."""
        try:
            async with asyncio.timeout(timeout_s):
                answer = await self._post(url, message, offset_s)
                if self._is_new_challenge(answer):
                    answer = await self._post(url, message, offset_s)
            return self._read_response(answer, message.action.rpartition("/")[2])
        except ConnectFailed as error:
            reason = str(error).replace("rtsps://", "https://").replace("the address", "onvif_url")
            raise OnvifUnreachableError(f"ONVIF device {reason}") from error
        except OSError as error:
            raise OnvifUnreachableError(f"{self}: {_explain(error, timeout_s)}") from error
        except OnvifAnswerError as error:
            raise OnvifAnswerError(
                f"{self}: {error}; check the port and path of onvif_url, and that ONVIF is "
                "switched on in the camera"
            ) from error

    def _is_new_challenge(self, answer: HttpAnswer) -> bool:
        if answer.status != 401 or self._login is None:
            return False
        return self._http_login.challenged(answer.challenges)

    async def _post(
        self, url: SplitResult, message: SoapMessage, offset_s: float | None
    ) -> HttpAnswer:
        kind = f'application/soap+xml; charset=utf-8; action="{message.action}"'
        headers = [("Content-Type", kind)]
        if authorization := self._http_login.header("POST", request_target(url)):
            headers.append(("Authorization", authorization))
        try:
            body = message.serialise(None if offset_s is None else self._login, offset_s or 0)
        except ValueError:  # XML cannot carry the user's name
            raise self._login_error() from None
        return await self._http.post(url, headers, body)

    def _read_response(self, answer: HttpAnswer, operation: str) -> Element:
        from kilocam.cameras.onvif import soap

        if answer.status in (401, 403):
            raise self._login_error()
        try:
            response = soap.parse_body(answer.body)
        except OnvifAnswerError as error:
            raise OnvifAnswerError(f"{error} (HTTP status {answer.status})") from None
        if local_name(response.tag) != "Fault":
            return response
        values = response.iterfind("{*}Code//{*}Value")
        codes = tuple(local_name(clean_text(value.text)) for value in values)[:5]
        reason = read_text(response, "Reason/Text") or read_text(response, "faultstring")
        if _LOGIN_FAULTS.intersection(codes) or "not authorized" in reason.lower():
            raise self._login_error()
        kind = OnvifUnsupportedError if _UNSUPPORTED_FAULTS.intersection(codes) else OnvifFaultError
        raise kind(f"{self} refuses {operation}: {reason or ', '.join(codes)}", codes)

    def _login_error(self) -> OnvifLoginError:
        if self._login is None:
            return OnvifLoginError(
                f"{self} needs a login; add user and password to the camera's url"
            )
        return OnvifLoginError(
            f"{self} refuses the login; check user and password, and that the camera has an ONVIF "
            "user of that name",
            _CLOCK_ADVICE if self._device_clock.is_doubtful else "",
        )

    async def _read_services(self) -> dict[str, str]:
        response = await self.call_xml("devicemgmt", "GetServices", {"IncludeCapability": "false"})
        addresses = {
            read_text(service, "Namespace"): read_text(service, "XAddr", MAX_ADDRESS_LENGTH)
            for service in find_all(response, "Service")
        }
        return {name: addresses[key] for name, key in _NAMESPACES.items() if addresses.get(key)}

    async def _read_capabilities(self) -> dict[str, str]:
        response = await self.call_xml("devicemgmt", "GetCapabilities", {"Category": "All"})
        named = {}
        for element in response.iter():
            name = local_name(element.tag).lower()
            name = "devicemgmt" if name == "device" else name
            if name in _NAMESPACES and (address := read_text(element, "XAddr", MAX_ADDRESS_LENGTH)):
                named[name] = address
        return named


def _explain(error: OSError, timeout_s: float) -> str:
    if isinstance(error, ssl.SSLError):
        return "TLS failed; check whether onvif_url must begin with http:// or https://"
    if isinstance(error, TimeoutError):
        cause = f"no answer within {timeout_s:g} s"
    else:
        cause = os.strerror(error.errno) if (error.errno or 0) > 0 and error.errno else str(error)
    return f"{cause}; check onvif_url, the network, and that ONVIF is switched on in the camera"
