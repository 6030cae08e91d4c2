"""Puts notifications together with what they watch: regions, and the health of cameras."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from kilocam.alerts.abilities import AbilityReader
from kilocam.alerts.absence.evidence import CheckPicture, LocalEvidence
from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.alerts.notifications import (
    Inbox,
    NotificationSender,
    NotificationService,
    PushSender,
)
from kilocam.alerts.notifications.absences import CHECK_S
from kilocam.alerts.notifications.apprise_services import ServiceSender
from kilocam.alerts.notifications.problems.notifier import ProblemNotifier
from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.alerts.past import PastMatcher
from kilocam.analysis.models.manifest import (
    SOUND_MODEL,
    has_sound_model,
    is_installed,
    models_directory,
)
from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.endpoints.alerts.condition_choices import ConditionChoiceEndpoints
from kilocam.api.endpoints.alerts.inbox import InboxEndpoints
from kilocam.api.endpoints.alerts.notification_rules import NotificationRuleEndpoints
from kilocam.api.endpoints.alerts.rule_actions import RuleActions
from kilocam.api.problems import ProblemTranslator
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core.background import share_calls
from kilocam.core.database.exclusive_work import ExclusiveLock
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import SOUND
from kilocam.events import (
    BackfillRequestStore,
    CameraFaultStore,
    Event,
    RuleHitStore,
)
from kilocam.events.kinds.faces import FACE_MODEL
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.reports.story.facts import NO_PATH, ObjectPath, PathStore
from kilocam.fleet import (
    AddressCipher,
    Principal,
    load_camera_rules,
)
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.names.known_names import KnownNames
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.endpoint_groups import (
    EndpointGroup,
)
from kilocam.run.roles.api.stores import ApiStores
from kilocam.sites.regions.alerts.absence_evidence import RegionEvidence
from kilocam.sites.regions.alerts.notification_feed import RegionFollower
from kilocam.sites.regions.alerts.notified_events import NotifiedEvents
from kilocam.sites.regions.alerts.sent_conditions import RegionConditions
from kilocam.sites.regions.object_paths import PathLookup


@dataclass(frozen=True, slots=True)
class Notifying:
    """Services that must run, and their operations."""

    service: NotificationService
    follower: RegionFollower
    conditions: RegionConditions
    health: CameraHealthMonitor
    operations: Sequence[EndpointGroup]


def build_notifying(
    installation: Installation,
    stores: ApiStores,
    catalogue: Catalogue,
    networks: TenantNetworks,
    check_picture: CheckPicture,
) -> Notifying:
    """Rules act by the operations of `catalogue`, which may be added later."""
    documents = stores.fleet.documents
    notified = NotifiedEvents(stores.events, stores.playback, stores.cameras, stores.regions)
    actions = RuleActions(
        catalogue=catalogue,
        documents=documents,
        cipher=AddressCipher(installation.keyring),
        networks=networks,
        audit_log=stores.audit_log,
        translator=ProblemTranslator(PROBLEMS),
        event=share_calls(notified.event),
    )
    notifications = _notification_service(installation, stores, networks, notified, actions)
    stores.users.on_administrator = partial(
        notifications.rules.add_fault_rule, language=notifications.language
    )
    faults = CameraFaultStore(stores.database)
    conditions = RegionConditions(notifications, stores.cameras, stores.regions)
    follower = RegionFollower(notifications, faults, stores.cameras, stores.regions, conditions)
    health = CameraHealthMonitor(
        stores.database,
        stores.statuses,
        tenants=stores.fleet.tenant_ids,
        footage=stores.playback.footage,
        is_checker=notifications.checks_health,
        region_faults=follower.faults,
    )
    backfills = BackfillRequestStore(stores.database, installation.limits.shares.divide(1).backfill)
    local = LocalEvidence(
        stores.database, notifications.past, backfills, notifications.abilities, check_picture
    )
    evidence = RegionEvidence(local, stores.events, stores.cameras, stores.regions)
    rules = NotificationRuleEndpoints(
        notifications,
        stores.fleet.rules,
        stores.cameras,
        stores.regions,
        actions=actions,
        conditions=conditions,
        evidence=evidence,
    )
    notifications.further_steps["looking for absences"] = rules.absences.check, CHECK_S
    operations: Sequence[EndpointGroup] = (
        rules,
        InboxEndpoints(notifications.sender, notified),
        ConditionChoiceEndpoints(stores.cameras),
    )
    return Notifying(notifications, follower, conditions, health, operations)


def _notification_service(
    installation: Installation,
    stores: ApiStores,
    networks: TenantNetworks,
    notified: NotifiedEvents,
    actions: RuleActions,
) -> NotificationService:
    async def visible(user: Principal, events: Sequence[Event]) -> Sequence[Event]:
        return await stores.cameras.redact_events(
            Caller(tenant=user.tenant, principal=user), events
        )

    async def shows_picture(user: Principal, camera: str, box: Box) -> bool:
        caller = Caller(tenant=user.tenant, principal=user)
        return await stores.cameras.shows_picture(caller, camera, box)

    async def known_names(user: Principal) -> KnownNames:
        return await stores.cameras.known_names(Caller(tenant=user.tenant, principal=user))

    paths = PathLookup(PathStore(stores.database), stores.regions)

    async def path(user: Principal, event: Event) -> ObjectPath:
        found = await paths.find(Caller(tenant=user.tenant, principal=user), [event])
        return found.get(event.id, NO_PATH)

    settings, keyring = installation.settings, installation.keyring
    documents, inbox = stores.fleet.documents, Inbox(stores.database)
    sender = NotificationSender(
        database=stores.database,
        documents=documents,
        users=stores.users,
        inbox=inbox,
        picture=share_calls(notified.picture),
        event=actions.event,
        actions=actions.receivers,
        push=PushSender(keyring, settings.push),
        cipher=AddressCipher(keyring),
        services=ServiceSender(networks.service_rule),
        path=share_calls(path),
        public_url=settings.http.public_url,
        searches=stores.searches,
        known_names=known_names,
    )
    lock = ExclusiveLock(installation.database_url, installation.database_secrets, "health checks")
    hits = RuleHitStore(stores.database, load_camera_rules)
    rules = StoredRules(stores.database, stores.searches, stores.events)
    return NotificationService(
        documents=documents,
        users=stores.users,
        events=stores.events,
        searches=stores.searches,
        feed=stores.feed,
        rules=rules,
        past=PastMatcher(stores.searches.matcher, stores.events, hits),
        problems=ProblemNotifier(stores.database, stores.users, rules, sender.wake),
        inbox=inbox,
        sender=sender,
        visible=visible,
        shows_picture=shows_picture,
        known_names=known_names,
        abilities=AbilityReader(stores.database, _missing_model),
        language=settings.site.language,
        health_lock=lock if installation.has_api_peers else None,
    )


def _missing_model(label: str) -> str:
    """The model that this machine lacks for the sounds, faces, states or parcels of a label."""
    if label == SOUND:
        return "" if has_sound_model(models_directory()) else SOUND_MODEL
    model = FACE_MODEL if label == "person" else DESCRIPTION_MODEL
    return "" if is_installed(model, models_directory()) else model
