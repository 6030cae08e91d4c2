"""Probes of WS-Discovery and their answers (ONVIF Core Specification, section 7).

The library `wsdiscovery` writes and reads the messages. Its client is not used, because it sends on
all interfaces.
"""

import re
from collections.abc import Container
from dataclasses import dataclass
from typing import Any
from urllib.parse import unquote, urlsplit
from xml.dom import minidom
from xml.parsers.expat import ExpatError

from wsdiscovery import QName
from wsdiscovery.actions.probe import constructProbe, createProbeMessage
from wsdiscovery.actions.probematch import parseProbeMatchMessage

from kilocam.cameras.onvif.xml_values import clean_text

MAX_ANSWER_BYTES = 16_384
DEVICE_TYPES = (
    ("http://www.onvif.org/ver10/network/wsdl", "NetworkVideoTransmitter", "dn"),
    ("http://www.onvif.org/ver10/device/wsdl", "Device", "tds"),
)
"""The older and the newer name of the type; some devices answer to only one."""
_MAX_TAG_COUNT = 400
"""Limits the depth, for which the library's search is recursive."""
_SCOPE = "onvif://www.onvif.org/"
_ADDRESS = re.compile(r"https?://[\d.]+(:\d{1,5})?(/[\w./-]{0,200})?", re.ASCII)


@dataclass(frozen=True, slots=True, kw_only=True)
class DiscoveredDevice:
    """A device as it describes itself without a login; each text but the addresses may be empty."""

    host: str
    onvif_url: str
    name: str
    model: str
    manufacturer: str


def write_probe(device_type: tuple[str, str, str]) -> tuple[str, bytes]:
    """The id and the bytes of a probe for one of `DEVICE_TYPES`."""
    envelope = constructProbe([QName(*device_type)], None)
    return envelope.getMessageId(), createProbeMessage(envelope).encode()


def read_answer(data: bytes, sender: str, probe_ids: Container[str]) -> list[DiscoveredDevice]:
    """The ONVIF devices in an answer to one of our probes; none for anything else."""
    text = data.decode(errors="replace").strip("\0\ufeff \r\n")
    if len(data) > MAX_ANSWER_BYTES or text.count("<") > _MAX_TAG_COUNT:
        return []
    if "<!DOCTYPE" in text or "\0" in text:  # no entities, also not in UTF-16
        return []
    try:
        envelope = parseProbeMatchMessage(minidom.parseString(text))  # noqa: S318 - see above
    except ExpatError, LookupError, AttributeError, ValueError:  # the library checks nothing
        return []
    if envelope.getRelatesTo() not in probe_ids:
        return []
    devices = (_read_match(match, sender) for match in envelope.getProbeResolveMatches())
    return [each for each in devices if each is not None]


def _read_match(match: Any, sender: str) -> DiscoveredDevice | None:
    # `Any`: the library has no types.
    scopes = [each.getValue() for each in match.getScopes()]
    names = [*scopes, *(each.getNamespace() for each in match.getTypes())]
    # The operator will send a login to the address, so a device may name only itself.
    addresses = [each for each in match.getXAddrs() if _is_address_of(each, sender)]
    if not addresses or not any("onvif.org" in each for each in names):  # printers answer, too
        return None

    def scope(*keys: str) -> str:
        starts = [f"{_SCOPE}{key}/" for key in keys]
        values = (each[len(s) :] for s in starts for each in scopes if each.startswith(s))
        return clean_text(unquote(next(values, "")))[:100]

    return DiscoveredDevice(
        host=sender,
        onvif_url=min(addresses, key=lambda each: each.startswith("https")),  # mostly self-signed
        name=scope("name"),
        model=scope("hardware"),
        manufacturer=scope("manufacturer", "mfr"),
    )


def _is_address_of(url: str, sender: str) -> bool:
    if not _ADDRESS.fullmatch(url):
        return False
    parts = urlsplit(url)
    try:
        return parts.hostname == sender and parts.port != 0
    except ValueError:
        return False
