"""Discovery for the API and the command: the devices of a network, with their brands."""

import asyncio

from kilocam.cameras.onvif import OnvifUnreachableError
from kilocam.cameras.onvif.discovery import discover_devices
from kilocam.cameras.onvif.networks import own_interfaces, own_networks, plan_discovery
from kilocam.cameras.setup.brands import identify_brand
from kilocam.core import ConfigError
from kilocam.fleet import InvalidField

__all__ = ["discover_cameras", "own_networks"]


async def discover_cameras(network: str) -> list[dict[str, str]]:
    """Host, ONVIF address, name, brand and model of each device; raises `InvalidField`."""
    try:
        plan = plan_discovery(network, await asyncio.to_thread(own_interfaces))
        devices = await discover_devices(plan)
    except (ConfigError, OnvifUnreachableError) as error:
        raise InvalidField("network", str(error)) from error
    cameras = []
    for each in devices:
        brand = identify_brand(onvif=f"{each.manufacturer} {each.name} {each.model}")
        cameras.append(
            {
                "host": each.host,
                "onvif_url": each.onvif_url,
                "name": each.name,
                "brand": brand.name if brand else each.manufacturer,
                "model": each.model,
            }
        )
    return cameras
