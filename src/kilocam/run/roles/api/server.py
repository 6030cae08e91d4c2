"""What an API server needs to be one of several; for a single process it costs nothing."""

import logging
from collections.abc import Callable
from dataclasses import dataclass, field

from kilocam.api.draining import Drain
from kilocam.cameras.types.analysis_effort import EffortReports
from kilocam.cameras.types.device_reports import DeviceReports
from kilocam.core import RetryDelay, SystemClock
from kilocam.core.bus import Bus, PeerGroup
from kilocam.core.database import TenantDatabase
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.fleet.access.peers import ApiPeers
from kilocam.recording.evidence import BucketClips, ClipCopies, ClipFiles, ClipStore, DatabaseClips
from kilocam.recording.log import FootageImporter
from kilocam.run.installation.archives import watch_machines
from kilocam.run.installation.installation import Installation
from kilocam.sites.receiving.receiver import FootageReceiver

_STORE_TIMEOUT_S = 20.0
_COPY_EVERY_S = 3600.0

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiServer:
    """This server among the others; by default it is alone."""

    peers: ApiPeers = field(default_factory=ApiPeers)
    drain: Drain = field(default_factory=Drain)
    models: Callable[[], str | None] = lambda: None
    """The model status of an analyst on any machine."""
    model_group: PeerGroup | None = None
    """The processes that add and remove models on other machines."""
    devices: DeviceReports = field(default_factory=lambda: DeviceReports(SystemClock()))
    """The ONVIF devices of all machines."""
    efforts: EffortReports = field(default_factory=lambda: EffortReports(SystemClock()))
    """How closely the analysts of all machines watch their cameras."""
    bus: Bus | None = None
    """The queue, for imports and erasures."""
    is_first: bool = True
    """Whether it is the first API process of its machine, which always runs."""


def open_clip_files(installation: Installation, database: TenantDatabase) -> ClipFiles:
    """Kept clips go to the object store. Several servers use the database in its absence."""
    stores: list[ClipStore] = []
    if installation.settings.storage.cold:
        from kilocam.recording.object_store import (
            open_bucket,  # only installations with a store load its client
        )

        storage = installation.settings.storage
        stores.append(BucketClips(open_bucket(storage, timeout_s=_STORE_TIMEOUT_S)))
    if installation.is_shared:
        stores.append(DatabaseClips(database))
    return ClipFiles(
        installation.data.evidence,
        ClipCopies(stores, moves=installation.is_shared),
        installation.footage_keys,
        encrypts=installation.settings.storage.encrypt,
    )


async def copy_remaining_clips(clips: ClipFiles) -> None:
    """Copy the clips that are on this machine only, until cancelled."""
    retry = RetryDelay(_log, "copying kept clips", first_s=10, longest_s=300)
    await retry.repeat(clips.copy_remaining, every_s=_COPY_EVERY_S)


def site_footage_receiver(installation: Installation) -> FootageReceiver:
    """Takes uploads of sites: the log of this machine, or among several that of a recorder."""
    if installation.is_shared and (watcher := watch_machines(installation)):
        from kilocam.run.installation.site_uploads import (
            UploadForwarder,  # it loads the client for machines
        )

        return UploadForwarder(lambda: watcher.known)
    if installation.has_api_peers:
        from kilocam.run.installation.site_uploads import LocalUploadForwarder

        return LocalUploadForwarder(installation.data.upload_socket)
    data = installation.data
    keep_us = RetentionRuleFile(data, installation.settings).default_keep_us
    return FootageImporter(
        data.footage_transfers, installation.footage[0], keep_us, installation.record_cipher
    )
