"""Writes and reads SOAP messages with the ONVIF library; the only module that imports it.

The import takes about half a second, so `device.py` imports this module in a thread when it first
connects. The library's own HTTP client is not used: it accepts any certificate and answers of any
size, follows redirects, and has no Digest authentication.
"""

import asyncio
import copy
import logging
import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import Element

from lxml import etree

from kilocam.cameras.onvif.errors import OnvifAnswerError, OnvifError
from kilocam.cameras.onvif.xml_repair import repair_xml

# The library calls `logging.basicConfig` at its import, which does nothing if there is a handler.
logging.root.addHandler(_placeholder := logging.NullHandler())
try:
    from onvif import client as library
    from onvif.wsa import WsAddressingIfMissingPlugin
finally:
    logging.root.removeHandler(_placeholder)

_ENVELOPE = "http://www.w3.org/2003/05/soap-envelope"
_ADDRESSING = "http://www.w3.org/2005/08/addressing"
_bindings: dict[str, Any] = {}
"""zeep's description of each service, shared by all cameras of the process."""
_loading = threading.Lock()


@dataclass(frozen=True, slots=True)
class SoapMessage:
    """A request without its login."""

    action: str
    envelope: Any  # an element of lxml, which has no type hints

    def serialise(self, login: tuple[str, str] | None, clock_offset_s: float) -> bytes:
        """The bytes to send; a login adds a new WS-UsernameToken at the camera's time."""
        envelope = copy.deepcopy(self.envelope)
        if login is not None:
            user, password = login
            library.UsernameDigestTokenDtDiff(
                user,
                password.encode(errors="surrogateescape"),
                dt_diff=timedelta(seconds=clock_offset_s),
                use_digest=True,
            ).apply(envelope, {})
        return bytes(etree.tostring(envelope, xml_declaration=True, encoding="utf-8"))


async def load_service(service: str) -> None:
    """Parse the library's WSDL file of a service, once for each process."""
    if service not in _bindings:
        await asyncio.to_thread(_load_binding, service)


def _load_binding(service: str) -> None:
    definition = library.SERVICES[service]
    path = Path(library.__file__).with_name("wsdl") / definition["wsdl"]
    with _loading:
        # This loader reads local files only, and adds the library's tolerance for broken times.
        document = asyncio.run(library._cached_document(str(path)))
        _bindings[service] = document.bindings[f"{{{definition['ns']}}}{definition['binding']}"]


def build_request(
    service: str,
    operation: str,
    arguments: Mapping[str, object],
    address: str,
    references: Sequence[Element] = (),
) -> SoapMessage:
    """A request by the WSDL file; `references` are the ReferenceParameters of a subscription."""
    description = _bindings[service].get(operation)
    try:
        envelope = description.create(**arguments).content
    except ValueError as error:  # such as a control character in a user's text
        raise OnvifError(f"{operation} cannot be sent: {error}") from error
    WsAddressingIfMissingPlugin().egress(envelope, {}, description, {"address": address})
    for reference in references:
        header: Any = copy.deepcopy(reference)
        header.set(f"{{{_ADDRESSING}}}IsReferenceParameter", "true")
        envelope.find(f"{{{_ENVELOPE}}}Header").append(header)
    return SoapMessage(description.soapaction or "", envelope)


def build_plain_request(
    namespace: str, operation: str, fields: Mapping[str, object]
) -> SoapMessage:
    """A request with text fields only, for Media2, whose WSDL file the library lacks."""
    envelope = etree.Element(f"{{{_ENVELOPE}}}Envelope", nsmap={"s": _ENVELOPE, "m": namespace})
    body = etree.SubElement(envelope, f"{{{_ENVELOPE}}}Body")
    request = etree.SubElement(body, f"{{{namespace}}}{operation}")
    for name, value in fields.items():
        etree.SubElement(request, f"{{{namespace}}}{name}").text = str(value)
    return SoapMessage(f"{namespace}/{operation}", envelope)


def parse_body(content: bytes) -> Element:
    """The element in the body of an envelope: a response or a fault.

    Cameras forget to declare prefixes and to escape `&`, so a faulty answer is repaired.

    Raises:
        OnvifAnswerError: it is no SOAP message, or it declares a document type.
    """
    envelope = _parse(content.lstrip(), recover=False)
    if envelope is None:
        envelope = _parse(repair_xml(content), recover=True)
    found: Element | None = None
    if envelope is not None and not envelope.getroottree().docinfo.doctype:
        found = envelope.find("{*}Body/*")
    if found is None:
        raise OnvifAnswerError("the answer is no SOAP message")
    return found


def _parse(content: bytes, *, recover: bool) -> Any:
    """The root as an element of lxml; None after an error."""
    parser = etree.XMLParser(
        recover=recover,
        resolve_entities=False,
        no_network=True,
        remove_comments=True,
        remove_pis=True,
    )
    try:
        root = etree.fromstring(content, parser)
    except etree.XMLSyntaxError, ValueError:
        return None
    # lxml overlooks an undeclared prefix if a warning follows it.
    return root if recover or not parser.error_log else None
