"""Opens the stores that several endpoints of the API share."""

from collections.abc import Iterator, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass
from typing import override

from kilocam.alerts.matcher import Matcher
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.analysis import RedactionDetector, models_directory
from kilocam.analysis.analyst.archive_footage import ArchiveFootage
from kilocam.analysis.on_demand.stream_reports import StreamReports
from kilocam.api.app import PROBLEMS
from kilocam.api.endpoints.events.event_classes import EventClasses
from kilocam.api.problems import ProblemTranslator
from kilocam.core.database import TenantDatabase
from kilocam.core.operations import OperationStore, OperationWorker
from kilocam.events import ChangeFeed, ChangeNotifications, EventQueries
from kilocam.events.store.stored_classes import StoredClasses
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.events.visibility.stream_choice import StreamChooser
from kilocam.events.visual_search.states.encrypted_examples import EncryptedStateBoxStore
from kilocam.fleet import AuditLog, Fleet, Keyring, KeyUse, load_zone_names
from kilocam.fleet.access.added_turns import AddedTurns
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.accounts.revocations import Revocations
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.fleet.views.store import ViewStore
from kilocam.media.codecs.hwaccel import DecoderSelector
from kilocam.recording.playback import MediaUrlKeys, Playback, PlaybackLimits
from kilocam.run.installation.archives import open_archive, open_live_footage, watch_machines
from kilocam.run.installation.camera_status_reader import CameraStatusReader
from kilocam.run.installation.installation import API_NAME, Installation
from kilocam.sites.calls.links import SiteLinks
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.receiving.sharing import SiteCameraStatuses
from kilocam.sites.regions.imported_times import ImportedTimes
from kilocam.sites.regions.state_boxes import StateBoxLookup


class _Secrets(Mapping[str, bytes]):
    """Keys of one use by their id, from the keyring."""

    def __init__(self, keyring: Keyring, use: KeyUse) -> None:
        self._keyring, self._use = keyring, use

    @override
    def __getitem__(self, key_id: str) -> bytes:
        key = self._keyring.find(self._use, key_id)
        if key is None:
            raise KeyError(key_id)
        return key.secret

    @override
    def __iter__(self) -> Iterator[str]:
        return iter((self._keyring.newest(self._use).id,))

    @override
    def __len__(self) -> int:
        return 1


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiStores:
    """The shared stores."""

    database: TenantDatabase
    fleet: Fleet
    sessions: SessionManager
    statuses: SiteCameraStatuses
    playback: Playback
    footage: ArchiveFootage
    events: EventQueries
    cameras: CameraLookup
    classes: EventClasses
    streams: StreamReports
    feed: ChangeFeed
    searches: SavedSearchStore
    masks: MaskAccess
    decoders: DecoderSelector
    users: UserDirectory
    audit_log: AuditLog
    operations: LongCalls
    site_links: SiteLinks
    regions: Regions
    imported: ImportedTimes
    state_boxes: StateBoxLookup


async def open_stores(
    installation: Installation,
    database: TenantDatabase,
    changes: ChangeNotifications,
    stack: AsyncExitStack,
    process: str = API_NAME,
) -> ApiStores:
    """Open the stores until `stack` closes; `changes` says when events have changed."""
    fleet = Fleet(database, installation.keyring)
    masks = MaskAccess(fleet.rules.masks, installation.data.masks, AddedTurns(ViewStore(database)))
    archive = open_archive(installation)
    decoders = DecoderSelector()
    playback = await stack.enter_async_context(
        Playback(
            archive,
            open_live_footage(installation),
            media_url_keys(installation.keyring),
            limits=PlaybackLimits(transcodes=max(2.0, installation.limits.cores)),
            masks=masks.masks,
            decoder=decoders.open,
            find=RedactionDetector(models_directory()).find,
        )
    )
    events = EventQueries(
        database, zone=installation.settings.site.zone, zone_names=load_zone_names
    )
    statuses = SiteCameraStatuses(
        CameraStatusReader(installation.data.run, watch_machines(installation))
    )
    feed = await stack.enter_async_context(ChangeFeed(events, changes))
    audit_log = AuditLog(database, installation.data.audit_spool)
    stack.push_async_callback(audit_log.close)
    streams = StreamReports(archive)
    chooser = StreamChooser(statuses, playback, streams)
    users = UserDirectory(fleet, installation.data.users, installation.settings.site.zone)
    operations, errors = OperationStore(database), ProblemTranslator(PROBLEMS)
    worker = OperationWorker(
        operations, f"{installation.machine_name}/{process}", lambda e: errors.problem(e).body()
    )
    site_links = SiteLinks(SiteDirectory(database, users.refresh), masks)
    regions = Regions(site_links)
    classes = EventClasses(StoredClasses(database), regions)
    cameras = CameraLookup(
        statuses,
        archive.keys,
        fleet,
        events.known_cameras,
        masks,
        streams=chooser,
        stored_classes=classes.find_stored,
        imported=events.imported,
        database=database,
    )
    matcher = Matcher(database, installation.settings.site.zone, cameras.plates.load)
    return ApiStores(
        database=database,
        fleet=fleet,
        sessions=SessionManager(
            installation.keyring, spent=Revocations(installation.data.ended_sessions)
        ),
        statuses=statuses,
        playback=playback,
        footage=ArchiveFootage(archive),
        events=events,
        cameras=cameras,
        classes=classes,
        streams=streams,
        feed=feed,
        searches=SavedSearchStore(database, events, matcher=matcher),
        masks=masks,
        decoders=decoders,
        users=users,
        audit_log=audit_log,
        operations=LongCalls(operations, worker, users.load_principal, fleet.tokens, audit_log),
        site_links=site_links,
        regions=regions,
        imported=ImportedTimes(events.imported, regions),
        state_boxes=StateBoxLookup(
            EncryptedStateBoxStore(database, installation.keyring), fleet, regions
        ),
    )


def media_url_keys(keyring: Keyring) -> MediaUrlKeys:
    """The keys that sign the links of segments."""
    return MediaUrlKeys(
        current=keyring.newest(KeyUse.CAPABILITY).id, keys=_Secrets(keyring, KeyUse.CAPABILITY)
    )
