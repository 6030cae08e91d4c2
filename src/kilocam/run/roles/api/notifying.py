"""Puts notifications together with what they watch: regions, and the health of cameras."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from kilocam.alerts.abilities import AbilityReader
from kilocam.alerts.absence.evidence import LocalEvidence
from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.alerts.notifications import Inbox, NotificationSender, NotificationService, PushSender
from kilocam.alerts.notifications.absences import CHECK_S, AbsenceWatcher
from kilocam.alerts.notifications.apprise_services import ServiceSender
from kilocam.alerts.notifications.condition_targets import ConditionTargets
from kilocam.alerts.notifications.digest_mailer import DigestMailer
from kilocam.alerts.notifications.masked_signals import MaskedSignals
from kilocam.alerts.notifications.notified_events import NotifiedEvents
from kilocam.alerts.notifications.problems.notifier import ProblemNotifier
from kilocam.alerts.notifications.rule_actions import RuleActions
from kilocam.alerts.notifications.rule_editor import RuleEditor
from kilocam.alerts.notifications.search_editor import SearchEditor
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
from kilocam.api.catalogue import EndpointSet
from kilocam.api.endpoints.alerts.condition_choices import ConditionChoiceEndpoints
from kilocam.api.endpoints.alerts.inbox import InboxEndpoints
from kilocam.api.endpoints.alerts.notification_rules import NotificationRuleEndpoints, PresetCalls
from kilocam.api.problems import ProblemTranslator
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core.database.exclusive_work import ExclusiveLock
from kilocam.core.settings import Settings
from kilocam.core.types.object_classes import SOUND
from kilocam.events import BackfillRequestStore, CameraFaultStore, RuleHitStore
from kilocam.events.kinds.faces import FACE_MODEL
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.story.facts import PathStore
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.fleet import AddressCipher, Principal, Role, load_camera_rules
from kilocam.fleet.access import Caller
from kilocam.fleet.time_zone import load_time_zone
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.stores import ApiStores
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.absence_evidence import RegionEvidence
from kilocam.sites.regions.alerts.notification_feed import RegionFollower
from kilocam.sites.regions.alerts.notified_events import RegionEvents
from kilocam.sites.regions.alerts.rule_previews import RulePreviews
from kilocam.sites.regions.alerts.sent_conditions import RegionConditions
from kilocam.sites.regions.camera_abilities import AllAbilities, share_vision_check
from kilocam.sites.regions.object_paths import PathLookup
from kilocam.sites.regions.questions.digests import SharedDigests
from kilocam.sites.regions.zones import AllZones


@dataclass(frozen=True, slots=True)
class Notifying:
    """Services that must run, and their endpoints; those of `searches` also need questions."""

    service: NotificationService
    follower: RegionFollower
    rules: RuleEditor
    searches: SearchEditor
    health: CameraHealthMonitor
    endpoints: Sequence[EndpointSet]


def build_notifying(
    installation: Installation,
    stores: ApiStores,
    catalogue: Catalogue,
    networks: TenantNetworks,
    judge: Callable[[], PictureChecks],
) -> Notifying:
    """The endpoints of `catalogue`, and the result of `judge`, may come to exist later."""
    database, regions, presets = stores.database, stores.regions, PresetCalls(catalogue)
    paths, sites = PathStore(database), stores.site_links.directory
    events = NotifiedEvents(stores.events, stores.playback, stores.cameras, paths, sites)
    events.regions = region_events = RegionEvents(events, PathLookup(paths, regions), regions)
    actions = RuleActions(
        documents=stores.fleet.documents,
        cipher=AddressCipher(installation.keyring),
        networks=networks,
        audit_log=stores.audit_log,
        event=events.event,
        list_presets=presets.list_presets,
        go_to_preset=presets.go_to_preset,
        to_problem=ProblemTranslator(PROBLEMS).problem,
    )
    service = _notification_service(installation, stores, networks, events, actions)
    stores.users.on_administrator = partial(service.rules.add_fault_rule, language=service.language)
    conditions = RegionConditions(service, regions)
    follower = RegionFollower(service, CameraFaultStore(database), regions, conditions)
    health = CameraHealthMonitor(
        database,
        stores.statuses,
        tenants=stores.fleet.tenant_ids,
        footage=stores.playback.footage,
        is_checker=service.checks_health,
        region_faults=follower.faults,
    )
    zones = AllZones(stores.fleet.rules, regions)
    targets = ConditionTargets(
        service=service,
        load_zones=zones.load,
        load_drawn_rules=zones.drawn_rules,
        load_abilities=AllAbilities(service.abilities, regions).load,
        has_vision_model=share_vision_check(regions, judge),
        masked_signals=MaskedSignals(service, stores.fleet, sites),
    )
    rules = RuleEditor(
        service=service,
        targets=targets,
        actions=actions,
        absences=_watch_absences(installation, stores, targets, judge),
        count_messages=RulePreviews(service, regions).count,
        find_outdated=conditions.find_outdated,
    )
    endpoints: Sequence[EndpointSet] = (
        NotificationRuleEndpoints(rules),
        InboxEndpoints(service.sender, region_events),
        ConditionChoiceEndpoints(stores.cameras),
    )
    searches = SearchEditor(service, targets, conditions.publish)
    return Notifying(service, follower, rules, searches, health, endpoints)


def regional_digest_mailer(settings: Settings, stores: ApiStores) -> DigestMailer:
    """Only API processes reach regions. Without any, the control process sends the digest."""
    fleet, tenant = stores.fleet, settings.mail.tenant
    service = DigestService(stores.database, settings.site.zone)
    digests = SharedDigests(
        Regions(stores.site_links), DigestCache(service, fleet), fleet, stores.cameras
    )
    server = Principal(tenant=tenant, role=Role.VIEWER, subject="server/digest", name="Digest")
    caller = partial(Caller, tenant=tenant, principal=server)
    return DigestMailer(
        settings.mail,
        service,
        fleet.enabled_cameras,
        partial(load_time_zone, fleet.documents, default=settings.site.zone),
        public_url=settings.http.public_url,
        load_cameras=fleet.camera_names,
        load_sites=stores.site_links.directory.sites,
        load_regional=lambda zone, day: digests.load(caller(), zone, day),
    )


def _watch_absences(
    installation: Installation,
    stores: ApiStores,
    targets: ConditionTargets,
    judge: Callable[[], PictureChecks],
) -> AbsenceWatcher:
    service, database = targets.service, stores.database
    backfills = BackfillRequestStore(database, installation.limits.shares.divide(1).backfill)
    local = LocalEvidence(
        database, service.past, backfills, service.abilities, lambda *e: judge().check_event(*e)
    )
    evidence = RegionEvidence(local, stores.events, stores.cameras, stores.regions)
    absences = AbsenceWatcher(service, evidence, targets.watched_cameras)
    service.further_steps["looking for absences"] = absences.check, CHECK_S
    return absences


def _notification_service(
    installation: Installation,
    stores: ApiStores,
    networks: TenantNetworks,
    events: NotifiedEvents,
    actions: RuleActions,
) -> NotificationService:
    settings, keyring = installation.settings, installation.keyring
    documents, inbox = stores.fleet.documents, Inbox(stores.database)
    sender = NotificationSender(
        database=stores.database,
        documents=documents,
        users=stores.users,
        inbox=inbox,
        events=events,
        actions=actions.receivers,
        push=PushSender(keyring, settings.push),
        cipher=AddressCipher(keyring),
        services=ServiceSender(networks.service_rule),
        public_url=settings.http.public_url,
        searches=stores.searches,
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
        cameras=stores.cameras,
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
