"""ONVIF calls whose answers zeep reads, which is stricter than Kilocam's own readers."""

from typing import Any

from kilocam.cameras.onvif import soap
from kilocam.cameras.onvif.device import OnvifDevice
from kilocam.cameras.onvif.errors import OnvifAnswerError


async def call_with_zeep(device: OnvifDevice, service: str, operation: str) -> Any:
    """Call an operation of the library's WSDL files; the result is that of zeep."""
    response: Any = await device.call_xml(service, operation)
    await soap.load_service(service)
    try:
        description = soap._bindings[service].get(operation)
        return description.process_reply(response.getroottree().getroot())
    except Exception as error:  # zeep raises all kinds of errors for unexpected XML
        raise OnvifAnswerError(f"{operation}: the answer does not follow the standard") from error
