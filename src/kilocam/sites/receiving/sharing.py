"""What the API servers keep of sites in memory. A site's next message may reach any of them."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from uuid import UUID

from kilocam.core import CameraKey, format_time, now_us
from kilocam.core.types.reported_status import (
    IMPORTED_STATE,
    CameraStatusSource,
    ReportedCameraStatus,
)
from kilocam.fleet.access import Problem
from kilocam.fleet.access.peers import ApiPeers

_AWAY_US = 30_000_000
"""A site reports every few seconds; after this time without a report, it counts as away."""
_TAKEOVER_US = 12_000_000
"""After this time without a report, another machine may take over the name of a site."""
_MAX_RUNS = 100
"""Runs of a site that are remembered: messages of an earlier run may still arrive."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteTurn:
    """The number of a site's message; a report also names its machine and its masks."""

    tenant: str
    site: str
    run: UUID | None
    turn: int
    machine: UUID | None = None
    masks: str = ""
    """A hash."""


@dataclass(frozen=True, slots=True)
class _SiteStatuses:
    tenant: str
    site: str
    cameras: dict[str, ReportedCameraStatus]


class SiteCameraStatuses:
    """The status of all cameras, as recorders and sites report it."""

    def __init__(self, recorded: CameraStatusSource) -> None:
        self._recorded = recorded
        self._reports: dict[tuple[str, str], tuple[int, dict[CameraKey, ReportedCameraStatus]]] = {}

    async def figures(self) -> Mapping[CameraKey, ReportedCameraStatus]:
        """The last status of each camera; `site_away` if its site no longer reports."""
        found = dict(await self._recorded.figures())
        for (_, site), (at_us, cameras) in self._reports.items():
            if now_us() - at_us <= _AWAY_US:
                found |= cameras
                continue
            reason = f"site {site} has not reported since {format_time(at_us)}"
            away = ReportedCameraStatus(
                state="site_away",
                since_us=at_us,
                reason=reason,
                bitrate_bps=0,
                fps=0.0,
                last_packet_us=0,
            )
            found |= {k: e if e.state == IMPORTED_STATE else away for k, e in cameras.items()}
        return found

    async def graph(self, key: CameraKey) -> str:
        """The pipeline of a camera that is recorded here; sites report none."""
        return await self._recorded.graph(key)

    def update_cameras(
        self, tenant: str, site: str, cameras: dict[CameraKey, ReportedCameraStatus]
    ) -> None:
        """Store the status of a site's cameras."""
        self._reports[tenant, site] = now_us(), cameras


class SiteSharing:
    """Applies messages of sites on all servers; `forget_masks` empties the cache of a tenant."""

    def __init__(
        self,
        statuses: SiteCameraStatuses,
        forget_masks: Callable[[str | None], None],
        peers: ApiPeers,
    ) -> None:
        self._statuses = statuses
        self._forget_masks = forget_masks
        self._masks: dict[tuple[str, str], str] = {}
        self._machines: dict[tuple[str, str], tuple[int, UUID]] = {}
        self._turns: dict[tuple[str, str], dict[UUID | None, int]] = {}
        """The last message number of each run of a site, the newest run last."""
        self._turn_topic = peers.topic("site-turn", SiteTurn, self._take_turn)
        self._status_topic = peers.topic("site-statuses", _SiteStatuses, self._take_statuses)
        peers.after_missed_change(self._forget_all_masks)

    async def admit(self, message: SiteTurn) -> None:
        """Raise 409 for a late message or a second machine, whichever server had the other one."""
        self._apply(message)
        topic = self._turn_topic
        await (topic.announce if self._note_masks(message) else topic.ask)(message)

    async def update_cameras(
        self, tenant: str, site: str, cameras: Mapping[str, ReportedCameraStatus]
    ) -> None:
        """Store the status of a site's cameras, by their ids here."""
        statuses = _SiteStatuses(tenant, site, dict(cameras))
        await self._take_statuses(statuses)
        await self._status_topic.ask(statuses)

    def _note_masks(self, message: SiteTurn) -> bool:
        """Whether the message has other masks than the last one of its site."""
        key = message.tenant, message.site
        if is_new := message.masks not in {"", self._masks.get(key)}:
            self._masks[key] = message.masks
        return is_new

    def _apply(self, message: SiteTurn) -> None:
        """After a refused message, a running site continues as a new run."""
        site, key = message.site, (message.tenant, message.site)
        turns = self._turns.setdefault(key, {message.run: 0})
        over = message.run in turns and message.run != next(reversed(turns))
        if over or message.turn < turns.get(message.run, 0):
            raise Problem(409, "conflict", f"site {site!r} has sent a later message already")
        turns[message.run] = message.turn
        if len(turns) > _MAX_RUNS:
            del turns[next(iter(turns))]
        if message.machine is None:
            return
        at_us, before = self._machines.get(key, (0, message.machine))
        if before != message.machine and now_us() - at_us < _TAKEOVER_US:
            raise Problem(
                409,
                "conflict",
                f"another machine reports as site {site!r}: give each machine its own token, with "
                "`kilocam token create --role site`",
            )
        self._machines[key] = now_us(), message.machine

    async def _take_turn(self, message: SiteTurn) -> None:
        if self._note_masks(message):
            self._forget_masks(message.tenant)
        with suppress(Problem):
            self._apply(message)

    async def _take_statuses(self, given: _SiteStatuses) -> None:
        cameras = {CameraKey(given.tenant, id_): each for id_, each in given.cameras.items()}
        self._statuses.update_cameras(given.tenant, given.site, cameras)

    async def _forget_all_masks(self) -> None:
        self._forget_masks(None)
