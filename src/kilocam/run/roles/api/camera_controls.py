"""Connects the controls of cameras with the database and the other API servers."""

from contextlib import AsyncExitStack

from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.onvif.controls import CameraControls
from kilocam.core import CameraKey
from kilocam.events import CameraFaultStore
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.control_leases import ControlLeases
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.stores import ApiStores


def open_camera_controls(
    installation: Installation,
    stores: ApiStores,
    peers: ApiPeers,
    networks: TenantNetworks,
    stack: AsyncExitStack,
) -> CameraControls:
    """The controls; moving cameras stop when `stack` closes."""
    controls = CameraControls(
        stores.fleet.enabled_assignment,
        CameraFaultStore(stores.database).note_turn,
        installation.data.certificate_pins,
        networks,
        ControlLeases(stores.database),
    )
    controls.share = peers.topic("moves", tuple[CameraKey, float | None], controls.follow).send
    stack.push_async_callback(controls.close)
    return controls
