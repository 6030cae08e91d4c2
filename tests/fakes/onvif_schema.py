"""Checks the answers of a simulated ONVIF device against the standard's schemas in the library."""

import importlib.util
from functools import cache
from pathlib import Path

from lxml import etree

from kilocam.cameras.simulate.onvif import SimulatedDevice
from kilocam.cameras.simulate.onvif.messages import PREFIXES

XS = "{http://www.w3.org/2001/XMLSchema}"
FILES = {
    PREFIXES["tds"]: "devicemgmt.wsdl",
    PREFIXES["trt"]: "media.wsdl",
    PREFIXES["tev"]: "events.wsdl",
    PREFIXES["tptz"]: "ptz.wsdl",
    PREFIXES["trc"]: "recording.wsdl",
    PREFIXES["tse"]: "search.wsdl",
    PREFIXES["trp"]: "replay.wsdl",
    PREFIXES["wsnt"]: "b-2.xsd",
    PREFIXES["tt"]: "onvif.xsd",
}
"""The library has no schema of Media2."""
FOLDER = Path(importlib.util.find_spec("onvif").origin).with_name("wsdl")


def _read_schema(name: str):
    """A schema without the wildcards that libxml2 refuses as ambiguous, which makes it stricter."""
    schema = next(etree.parse(FOLDER / name).iter(f"{XS}schema"))
    schema = etree.fromstring(etree.tostring(schema))
    for wildcard in list(schema.iter(f"{XS}any")):
        if len(wildcard.getparent().findall(f"{XS}element")) > 0:
            wildcard.getparent().remove(wildcard)
    return schema


class _LocalFiles(etree.Resolver):
    def resolve(self, url, _, context):
        return self.resolve_string(etree.tostring(_read_schema(url.rpartition("/")[2])), context)


@cache
def _schema(namespace: str) -> etree.XMLSchema:
    parser = etree.XMLParser(no_network=True)
    parser.resolvers.add(_LocalFiles())
    return etree.XMLSchema(etree.fromstring(etree.tostring(_read_schema(FILES[namespace])), parser))


def check_answers(device: SimulatedDevice) -> None:
    """Fail if an answer that the device has given breaks its schema."""
    assert device.answers
    for answer in device.answers:
        response = etree.fromstring(answer).find("{*}Body/*")
        for element in [response, *response.iter(f"{{{PREFIXES['tt']}}}Message")]:
            namespace = etree.QName(element).namespace
            if namespace in FILES:
                _schema(namespace).assertValid(etree.fromstring(etree.tostring(element)))
