"""Puts the web application together from its subjects."""

import sys
from collections.abc import Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from functools import partial

from kilocam.alerts.check_queue import CheckQueue
from kilocam.alerts.checker import AlertChecker
from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.alerts.health.service import HealthService
from kilocam.alerts.notifications import NotificationService
from kilocam.alerts.outputs import OutputStatusReader
from kilocam.alerts.outputs.output_editor import OutputEditor
from kilocam.analysis.machine_models.model_manager import ModelManager
from kilocam.analysis.models.manifest import models_directory, vision_model_name
from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS, WebApp
from kilocam.api.catalogue import EndpointSet
from kilocam.api.endpoints.accounts.https import HttpsEndpoints
from kilocam.api.endpoints.accounts.site_list import SiteListEndpoints
from kilocam.api.endpoints.alerts.muted_cameras import MutedCameraEndpoints
from kilocam.api.endpoints.camera_setup.frigate_import import FrigateImportEndpoints
from kilocam.api.endpoints.cameras.camera_controls import CameraControlEndpoints
from kilocam.api.endpoints.cameras.camera_device import CameraDeviceEndpoints
from kilocam.api.endpoints.cameras.layouts import LayoutEndpoints
from kilocam.api.endpoints.erasure import SiteErasureEndpoints
from kilocam.api.endpoints.events.event_addresses import EventAddressEndpoints
from kilocam.api.endpoints.events.plate_lists import PlateListEndpoints
from kilocam.api.endpoints.health.overview import HealthEndpoints
from kilocam.api.endpoints.outputs import OutputSettingEndpoints
from kilocam.api.endpoints.system.api_servers import ApiServerEndpoints
from kilocam.api.endpoints.system.machines import MachineEndpoints
from kilocam.api.endpoints.system.models import ModelCatalogueEndpoints
from kilocam.api.endpoints.system.settings import SettingsEndpoints
from kilocam.api.https.listener import HttpsListener
from kilocam.api.problems import ProblemTranslator
from kilocam.core import SystemClock
from kilocam.core.metrics import Metrics
from kilocam.events.reports.descriptions.service import IncidentDescriber
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.fleet import AddressCipher
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.oidc_checks import ProviderChecker
from kilocam.fleet.settings.editor import SettingsEditor
from kilocam.recording.evidence import ClipFiles
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.accounts import account_endpoints, provider_checker, user_sign_in
from kilocam.run.roles.api.cameras import camera_endpoints, open_camera_controls
from kilocam.run.roles.api.events import event_endpoints
from kilocam.run.roles.api.footage import erasure_endpoints, import_endpoints, open_cases
from kilocam.run.roles.api.health_overview import build_health, machine_admin, wall_endpoints
from kilocam.run.roles.api.known_people import people_endpoints
from kilocam.run.roles.api.notifying import build_notifying
from kilocam.run.roles.api.questions import open_questions
from kilocam.run.roles.api.routes import bind_routes
from kilocam.run.roles.api.server import ApiServer
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.roles.api.wiring import ApiWiring
from kilocam.run.supervisor.log_files import read_log_files
from kilocam.run.supervisor.status import without_secrets
from kilocam.sites.erasure.site_erasures import SiteErasures
from kilocam.sites.erasure.steps import ErasureSteps
from kilocam.sites.people.copies import SitePeople
from kilocam.sites.regions.alerts.notification_feed import RegionFollower

_TRIAL_COMMAND = sys.executable, "-P", "-m", "kilocam.cli.settings_trial"


@dataclass(frozen=True, slots=True)
class ApiApplication:
    """The web application, its endpoints, and the services that must run beside it."""

    app: WebApp
    catalogue: Catalogue
    https: HttpsListener
    notifications: NotificationService
    limit: RateLimit
    servers: ApiServerEndpoints
    clips: ClipFiles
    health: CameraHealthMonitor
    alerts: AlertChecker
    overview: HealthService
    follower: RegionFollower
    site_people: SitePeople
    site_erasures: SiteErasures
    erasures: ErasureSteps
    describer: IncidentDescriber
    provider: ProviderChecker


async def build_application(
    installation: Installation,
    stores: ApiStores,
    metrics: Metrics,
    stack: AsyncExitStack,
    server: ApiServer | None = None,
) -> ApiApplication:
    """Build the application; its models and connections stay open until `stack` closes."""
    wiring = ApiWiring(installation, stores, metrics, stack, server := server or ApiServer())
    catalogue, documents = wiring.services.catalogue, stores.fleet.documents
    servers = ApiServerEndpoints(installation.machine_name, server.drain, server.peers)
    notifying = build_notifying(
        installation, stores, catalogue, wiring.networks, lambda: questions.sources.pictures
    )
    sign_in = user_sign_in(wiring)
    cases = open_cases(wiring)
    controls = open_camera_controls(wiring)
    https = HttpsListener(
        installation.settings.http,
        installation.data.https,
        shares_port=installation.limits.api_processes > 1,
    )
    models = await _open_models(wiring)
    overview = build_health(
        installation,
        stores,
        notifying,
        model_states=models.machines,
        model_report=wiring.read_model_status,
        efforts=server.efforts,
        clock=SystemClock(),
    )
    questions = await open_questions(wiring, notifying, overview)
    on_people, site_people = await people_endpoints(
        installation.keyring, stores, notifying.service.rules, stack
    )
    erasing, site_erasures, erasures = erasure_endpoints(wiring, cases.cases.files)
    for endpoints in (
        *camera_endpoints(wiring, notifying.health),
        *event_endpoints(wiring, questions, notifying.searches, cases.exports),
        *import_endpoints(wiring),
        *account_endpoints(stores, sign_in, notifying.service, cases.cases),
        HttpsEndpoints(https, is_shared=installation.is_shared),
        CameraControlEndpoints(controls),
        LayoutEndpoints(documents),
        wall_endpoints(stores, notifying.health),
        HealthEndpoints(overview),
        *_settings_endpoints(wiring, models),
        cases,
        *notifying.endpoints,
        EventAddressEndpoints(stores.fleet),
        PlateListEndpoints(documents, stores.cameras.plates, stores.users.zone, stores.searches),
        *on_people,
        servers,
        SiteListEndpoints(stores.site_links),
        erasing,
        SiteErasureEndpoints(site_erasures),
    ):
        endpoints.register(catalogue)
    for kind in ("clip", "timelapse"):
        cases.exports.set_call(kind, catalogue[f"get_{kind}"].takes, catalogue[f"get_{kind}"].call)
    return ApiApplication(
        bind_routes(wiring, sign_in, cases, controls, servers, asking=questions.asking),
        catalogue,
        https,
        notifying.service,
        wiring.services.limit,
        servers,
        cases.cases.files,
        notifying.health,
        _alert_checker(stores, questions.sources.pictures, notifying.service),
        overview,
        notifying.follower,
        site_people,
        site_erasures,
        erasures,
        questions.describer,
        provider_checker(wiring, notifying.service.rules),
    )


async def _open_models(wiring: ApiWiring) -> ModelManager:
    installation, server = wiring.installation, wiring.server
    manager = await wiring.stack.enter_async_context(
        ModelManager(installation.machine_name, wiring.stores.fleet.documents, server.model_group)
    )
    if server.is_first:
        manager.keep_orders(is_shared=installation.is_shared)
        if installation.settings.llm.is_local:
            manager.require(vision_model_name(models_directory()))
    return manager


def _alert_checker(
    stores: ApiStores, judge: PictureChecks, notifications: NotificationService
) -> AlertChecker:
    return AlertChecker(
        queue=CheckQueue(stores.database),
        searches=stores.searches,
        events=stores.events,
        feed=stores.feed,
        judge=judge,
        tenants=stores.fleet.tenant_ids,
        on_alert=notifications.wake,
    )


def _settings_endpoints(wiring: ApiWiring, model_manager: ModelManager) -> Sequence[EndpointSet]:
    installation, stores = wiring.installation, wiring.stores
    documents, analysis = stores.fleet.documents, installation.settings.analysis
    editor = SettingsEditor(
        installation.stored_settings,
        _TRIAL_COMMAND,
        lambda settings: replace(installation, settings=settings).to_json(),
    )
    return (
        SettingsEndpoints(editor, partial(read_log_files, installation.data.run), without_secrets),
        FrigateImportEndpoints(wiring.services.catalogue, ProblemTranslator(PROBLEMS)),
        CameraDeviceEndpoints(stores.fleet, wiring.server.devices),
        MachineEndpoints(machine_admin(installation, documents)),
        ModelCatalogueEndpoints(
            model_manager,
            stores.operations,
            [each.partition("@")[0] for each in (analysis.detector, analysis.canary)],
        ),
        MutedCameraEndpoints(stores.fleet),
        OutputSettingEndpoints(
            OutputEditor(
                stores.fleet,
                AddressCipher(installation.keyring),
                installation.data,
                OutputStatusReader(stores.database, installation.settings.stream),
                wiring.networks,
            )
        ),
    )
