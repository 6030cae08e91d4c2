"""SOAP requests, answers and faults of the simulated device."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from xml.etree import ElementTree
from xml.sax.saxutils import escape

SERVICES = {
    "devicemgmt": ("tds", "http://www.onvif.org/ver10/device/wsdl"),
    "media": ("trt", "http://www.onvif.org/ver10/media/wsdl"),
    "media2": ("tr2", "http://www.onvif.org/ver20/media/wsdl"),
    "events": ("tev", "http://www.onvif.org/ver10/events/wsdl"),
    "ptz": ("tptz", "http://www.onvif.org/ver20/ptz/wsdl"),
    "recording": ("trc", "http://www.onvif.org/ver10/recording/wsdl"),
    "search": ("tse", "http://www.onvif.org/ver10/search/wsdl"),
    "replay": ("trp", "http://www.onvif.org/ver10/replay/wsdl"),
}
"""Prefix and namespace of each service."""
PREFIXES = {
    **dict(SERVICES.values()),
    "s": "http://www.w3.org/2003/05/soap-envelope",
    "tt": "http://www.onvif.org/ver10/schema",
    "ter": "http://www.onvif.org/ver10/error",
    "tns1": "http://www.onvif.org/ver10/topics",
    "wsa": "http://www.w3.org/2005/08/addressing",
    "wsnt": "http://docs.oasis-open.org/wsn/b-2",
}


class SoapFault(Exception):
    """Raised by an operation to refuse a request; `code` is such as `ter:InvalidArgVal`."""

    def __init__(self, code: str, reason: str) -> None:
        super().__init__(reason)
        self.code = code

    def to_xml(self) -> str:
        """The fault element."""
        return (
            "<s:Fault><s:Code><s:Value>s:Sender</s:Value>"
            f"<s:Subcode><s:Value>{self.code}</s:Value></s:Subcode></s:Code>"
            f'<s:Reason><s:Text xml:lang="en">{escape(str(self))}</s:Text></s:Reason></s:Fault>'
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class SoapRequest:
    """One call of an operation."""

    path: str
    header: ElementTree.Element
    body: ElementTree.Element
    """The element that is named like the operation."""

    @property
    def operation(self) -> str:
        """The operation's name."""
        return self.body.tag.rpartition("}")[2]

    @property
    def namespace(self) -> str:
        """The operation's namespace."""
        return self.body.tag.rpartition("}")[0].removeprefix("{")

    def find(self, name: str) -> ElementTree.Element | None:
        """The first argument with this local name, at any depth."""
        return self.body.find(f".//{{*}}{name}")

    def text(self, name: str) -> str:
        """The text of an argument; empty if it is missing."""
        return self.body.findtext(f".//{{*}}{name}", "").strip()


type OperationHandler = Callable[[SoapRequest], str | Awaitable[str]]
"""Returns the content of the response element."""


def parse_request(path: str, content: bytes) -> SoapRequest:
    """Read an envelope.

    Raises:
        SoapFault: it is no SOAP 1.2 request.
    """
    try:
        text = content.decode()
        if "<!DOCTYPE" in text:
            raise SoapFault("ter:WellFormed", "a document type is not allowed")
        envelope = ElementTree.fromstring(text)  # noqa: S314 - it has no entities
    except (ElementTree.ParseError, ValueError) as error:
        raise SoapFault("ter:WellFormed", str(error)) from error
    body, header = envelope.find("s:Body/*", PREFIXES), envelope.find("s:Header", PREFIXES)
    if body is None:
        raise SoapFault("ter:WellFormed", "the envelope has no body")
    empty = ElementTree.Element("Header")
    return SoapRequest(path=path, header=empty if header is None else header, body=body)


def write_envelope(body: str) -> bytes:
    """A whole message."""
    names = " ".join(f'xmlns:{prefix}="{name}"' for prefix, name in PREFIXES.items())
    return (
        f'<?xml version="1.0" encoding="UTF-8"?><s:Envelope {names}><s:Body>{body}</s:Body>'
        "</s:Envelope>"
    ).encode()


def write_fields(prefix: str, **fields: object) -> str:
    """One element for each field, with its value as escaped text."""
    return "".join(
        f"<{prefix}:{name}>{escape(str(value))}</{prefix}:{name}>" for name, value in fields.items()
    )


def write_time(seconds: float) -> str:
    """A time as `xs:dateTime`."""
    text = datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")
    return text.replace("+00:00", "Z")
