"""Refuses a site whose version is too old, with one message for its log and for Health.

A report names the site's version, but not that of `OLDEST_PEER_VERSION`, which looks the same as
the reports of all earlier ones. So a site without a version gets a few reports accepted. Meanwhile
it must do what earlier ones cannot: report its state boxes, or as a region list its imported times.
"""

import logging
from dataclasses import dataclass
from uuid import UUID

from kilocam import __version__
from kilocam.alerts.outputs.home_assistant.interfaces import ReportedStates
from kilocam.core import KilocamError
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.api_model import Nothing
from kilocam.core.versions import OLDEST_PEER_VERSION, is_too_old
from kilocam.fleet import DocumentStore, Principal, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.linked_sites import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.imported_times import EXTENTS_CALL
from kilocam.sites.uplink_messages import SiteReport

TRIAL_REPORTS = 6
"""Half a minute. A site sends its state boxes within seconds of the first report of a run."""
_SHOWN_S = 30.0
"""Health shows a refusal for this time. A refused site reports again every few seconds."""
_UNKNOWN_CALL = 501

_log = logging.getLogger(__name__)


class SiteTooOld(Problem):
    """The site must be upgraded."""

    def __init__(self, site: str) -> None:
        super().__init__(
            426,
            "too-old",
            f"site {site!r} runs a Kilocam before {OLDEST_PEER_VERSION}, which is too old for its "
            f"central server: upgrade the site to {__version__}, or restart it if it runs "
            f"{OLDEST_PEER_VERSION}",
        )


@dataclass(slots=True)
class _SiteRun:
    """One run of a site's process. An upgrade begins another one."""

    tenant: str
    site: str
    run: UUID | None
    accepted_count: int = 0
    is_too_old: bool | None = None
    """None while that is unknown."""


class SiteVersionCheck:
    """Judges each run of a site, and tells the other API servers of a refusal."""

    def __init__(self, documents: DocumentStore, regions: Regions, peers: ApiPeers) -> None:
        self._documents = documents
        self._regions = regions
        self._runs: dict[tuple[str, str], _SiteRun] = {}
        self._refusals = peers.topic("site-too-old", _SiteRun, self._take_refusal)

    async def check(self, tenant: str, site: str, report: SiteReport) -> None:
        """Raise `SiteTooOld` for a report of a site that is too old."""
        run = self._run_of(tenant, site, report)
        if run.is_too_old and report.events == "send":
            run.is_too_old = await self._judge(run, report) is not False  # boxes may come late
        elif run.is_too_old is None:
            run.is_too_old = await self._judge(run, report)
            if run.is_too_old:
                _log.warning("tenant %s: %s", tenant, SiteTooOld(site))
                await self._refusals.announce(run)
        if run.is_too_old:
            refusal, task = SiteTooOld(site), f"receiving from site {site}"
            failure = LastingFailure(TASK_FAILING, "sites", task, tenant=tenant, after_s=0)
            failure.report(str(refusal), valid_s=_SHOWN_S)
            raise refusal

    def count_accepted(self, tenant: str, site: str, report: SiteReport) -> None:
        """Note that a report was stored. Without its database, a site can show nothing."""
        has_database = any(camera.hides is not None for camera in report.cameras)
        self._run_of(tenant, site, report).accepted_count += has_database

    def _run_of(self, tenant: str, site: str, report: SiteReport) -> _SiteRun:
        known = self._runs.get((tenant, site))
        if known is None or known.run != report.run:
            known = self._runs[tenant, site] = _SiteRun(tenant, site, report.run)
        return known

    async def _judge(self, run: _SiteRun, report: SiteReport) -> bool | None:
        """Whether the site is too old; None if that cannot be told yet."""
        if report.version:
            return is_too_old(report.version)
        if run.accepted_count < TRIAL_REPORTS:
            return None
        if report.events == "send":
            return not await self._documents.list(run.tenant, ReportedStates, [run.site])
        principal = Principal(tenant=run.tenant, role=Role.VIEWER, subject="server/version")
        region = LinkedSite(tenant=run.tenant, name=run.site, allow=report.allow, events="stay")
        caller = Caller(tenant=run.tenant, principal=principal)
        try:
            await self._regions.calls[EXTENTS_CALL].at(caller, region, Nothing())
        except KilocamError as error:
            is_unknown = isinstance(error, Problem) and error.status == _UNKNOWN_CALL
            return True if is_unknown else None
        return False

    async def _take_refusal(self, run: _SiteRun) -> None:
        self._runs[run.tenant, run.site] = run
