"""Wires the set-up of cameras, their retention and their controls."""

from collections.abc import Sequence

from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.analysis.on_demand.camera_probe import PlayingProber
from kilocam.api.catalogue import EndpointSet
from kilocam.api.endpoints.camera_setup.camera_csv import CameraCsvEndpoints
from kilocam.api.endpoints.camera_setup.camera_setup import (
    CameraDiscoveryEndpoints,
    CameraSetupEndpoints,
)
from kilocam.api.endpoints.cameras.cameras import CameraEndpoints
from kilocam.api.endpoints.cameras.turned_away import TurnedAwayEndpoints
from kilocam.api.endpoints.storage import DefaultRetentionEndpoints, RetentionEndpoints
from kilocam.api.input_checks import parse_input
from kilocam.cameras.onvif.controls import CameraControls
from kilocam.cameras.onvif.turns import TurnRecorder
from kilocam.cameras.setup.csv_import import CsvImporter
from kilocam.core import CameraKey
from kilocam.events import CameraFaultStore
from kilocam.events.retention.default_rule import DefaultRetention
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.preview import RetentionPreview
from kilocam.events.retention.rule_changes import RetentionRules
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import AddressCipher
from kilocam.fleet.control_leases import ControlLeases
from kilocam.fleet.reports import ReportReader
from kilocam.fleet.views.store import ViewStore
from kilocam.run.roles.api.wiring import ApiWiring


def camera_endpoints(wiring: ApiWiring, health: CameraHealthMonitor) -> Sequence[EndpointSet]:
    """Endpoints that set up cameras and their retention."""
    installation, stores = wiring.installation, wiring.stores
    fleet, storage = stores.fleet, installation.settings.storage
    catalogue = wiring.services.catalogue
    cameras = CameraEndpoints(fleet, health, stores.users, wiring.networks, stores.imported)
    has_copies = installation.is_shared or storage.cold
    shared = fleet.documents if installation.is_shared else None
    copies = ReportReader(StoreReport, installation.data.run, shared) if has_copies else None
    rules = RetentionRules(fleet, storage)
    preview = RetentionPreview(rules, stores.playback, health)
    reports = ReportReader(StorageReport, installation.data.run, shared)
    folders = ReportReader(FolderReport, installation.data.run, shared)
    defaults = DefaultRetention(fleet, storage, reports, preview, installation.footage)
    importer = CsvImporter(
        fleet=fleet,
        editor=cameras.editor,
        users=stores.users,
        preview=preview,
        long=stores.operations,
        cipher=AddressCipher(installation.keyring),
        parse=parse_input,
        add_at_site=lambda caller, new: catalogue["add_camera"].call(caller, new),  # noqa: PLW0108 - it is added later
    )
    prober = PlayingProber(installation.data.certificate_pins)
    return (
        cameras,
        CameraSetupEndpoints(
            fleet, prober, storage, installation.footage, wiring.networks, defaults.default_limit
        ),
        CameraDiscoveryEndpoints(fleet),
        TurnedAwayEndpoints(ViewStore(stores.database), stores.cameras),
        CameraCsvEndpoints(importer),
        retention := RetentionEndpoints(rules, preview, reports, copies, folders),
        DefaultRetentionEndpoints(defaults, retention),
    )


def open_camera_controls(wiring: ApiWiring) -> CameraControls:
    """The controls; moving cameras stop when `stack` closes."""
    stores = wiring.stores
    controls = CameraControls(
        stores.fleet.enabled_assignment,
        CameraFaultStore(stores.database).note_turn,
        wiring.installation.data.certificate_pins,
        wiring.networks,
        ControlLeases(stores.database),
        turns=TurnRecorder(ViewStore(stores.database), stores.masks.refresh),
    )
    controls.share = wiring.server.peers.topic(
        "moves", tuple[CameraKey, float | None], controls.follow
    ).send
    wiring.stack.push_async_callback(controls.close)
    return controls
