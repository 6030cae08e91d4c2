"""Sends the daily digest by e-mail, at `[mail] at` in the site's time zone.

A control process claims the day in the database first, so that only one of them sends. If it
crashes after sending, the digest is sent again with the same Message-ID. After an error it tries
again, with growing pauses, until the next digest is due. If the server may have accepted the
message, it does not. If the tenant has regions, an API process does all this instead.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta, tzinfo

from kilocam.alerts.notifications.smtp import MailUnconfirmed, SmtpMailer
from kilocam.core import DAY_S, Clock, RetryDelay, SystemClock
from kilocam.core.failures import LastingFailure
from kilocam.core.names import NamedCamera
from kilocam.core.settings import MailSettings
from kilocam.events import DayNotStored
from kilocam.events.reports.digest.daily_digest import Digest, DigestService
from kilocam.events.reports.digest.digest_email import write_digest_email
from kilocam.events.visibility.audience import for_outside
from kilocam.fleet import FleetError
from kilocam.fleet.linked_sites import LinkedSite

_log = logging.getLogger(__name__)
_CHECK_EVERY_S = 20.0


class DigestMailer:
    """Sends digests.

    Attributes:
        problem: Why the last digest was not sent; empty if it was, or if none is due.
    """

    def __init__(
        self,
        settings: MailSettings,
        digests: DigestService,
        recorded: Callable[[str], Awaitable[Mapping[str, int]]],
        load_zone: Callable[[str], Awaitable[tzinfo]],
        *,
        load_cameras: Callable[[str], Awaitable[Sequence[NamedCamera]]] | None = None,
        load_sites: Callable[[str], Awaitable[Sequence[LinkedSite]]] | None = None,
        load_regional: Callable[[tzinfo, date], Awaitable[Digest]] | None = None,
        public_url: str = "",
        mailer: SmtpMailer | None = None,
        clock: Clock | None = None,
    ) -> None:
        """`recorded` returns the enabled cameras of a tenant, and since when they are enabled.

        `load_zone` returns the time zone of a tenant, which may change at any time. Without
        `load_cameras` the digest has the ids of cameras in place of their names. If `load_sites`
        returns a region, only the mailer with `load_regional` sends. Otherwise only a mailer
        without it does.
        """
        self._load_sites = load_sites
        self._load_regional = load_regional
        self._postponed: date | None = None
        self._settings = settings
        self._public_url = public_url
        self._digests = digests
        self._recorded = recorded
        self._load_zone = load_zone
        self._load_cameras = load_cameras
        self._mailer = mailer or SmtpMailer(settings)
        self._clock = clock or SystemClock()
        self._zone: tzinfo | None = None
        self._accepted: date | None = None
        self._done: date | None = None
        self._trying: date | None = None
        self._retry = RetryDelay(_log, "sending the digest", first_s=60.0, longest_s=3600.0)
        self._incomplete = LastingFailure(
            "task_failing", "outputs", "delivering the digest", after_s=0, clock=self._clock
        )
        self._next_us = 0
        self.problem = ""

    async def run(self) -> None:
        """Send digests until cancelled."""
        while True:
            await self.turn()
            await asyncio.sleep(_CHECK_EVERY_S)

    async def turn(self) -> None:
        """Send the digest that is due, if any."""
        with suppress(FleetError):  # the last known zone applies
            self._zone = await self._load_zone(self._settings.tenant)
        if (zone := self._zone) is None:
            return
        day = self._due(zone)
        if day != self._trying:
            self._trying, self._next_us = day, 0
            self._retry.succeeded()
        if day == self._done or self._clock.monotonic_us() < self._next_us:
            return
        try:
            if await self._send(day, zone):
                self._done, self.problem = day, ""
                self._retry.succeeded()
        except Exception as error:  # noqa: BLE001 - edge of a task; other work must go on
            self._next_us = self._clock.monotonic_us() + int(self._retry.failed(error) * 1e6)
            self.problem = f"the digest of {day} is not sent: {self._retry.problem}"

    def _due(self, zone: tzinfo) -> date:
        """The newest day whose digest is due."""
        now = datetime.fromtimestamp(self._clock.wall_us() / 1e6, zone)
        early = 60 * now.hour + now.minute < self._settings.minute
        return now.date() - timedelta(days=2 if early else 1)

    async def _send(self, day: date, zone: tzinfo) -> bool:
        """Send a day's digest if this process can claim it; return whether the day is done."""
        tenant = self._settings.tenant
        if self._accepted == day:  # but the database was unavailable
            await self._digests.finish_sending(tenant, day, sent=True)
            return True
        sites = await self._load_sites(tenant) if self._load_sites else ()
        is_sender = any(each.events == "stay" for each in sites) == bool(self._load_regional)
        if not (is_sender and await self._digests.claim_sending(tenant, day)):
            return await self._digests.is_sent(tenant, day)
        try:
            digest = await self._build(tenant, day, zone)
            if digest.silent_regions and self._postponed != day:
                self._postponed = day  # after a start, regions need a moment to connect
                return False
            await self._deliver(tenant, digest, zone)
        except DayNotStored as error:
            _log.info("no digest is sent: %s", error)
        finally:
            await self._digests.finish_sending(tenant, day, sent=self._accepted == day)
        return True

    async def _build(self, tenant: str, day: date, zone: tzinfo) -> Digest:
        """The digest without what masks hide."""
        with for_outside(tenant):
            if self._load_regional:
                return await self._load_regional(zone, day)
            service = self._digests.in_zone(zone)
            return await service.build(tenant, day, await self._recorded(tenant))

    async def _deliver(self, tenant: str, digest: Digest, zone: tzinfo) -> None:
        day = digest.day
        cameras = await self._load_cameras(tenant) if self._load_cameras else ()
        names = {camera.id: camera.name for camera in cameras}
        message = write_digest_email(digest, self._settings, zone, names, self._public_url)
        try:
            refused = await self._mailer.send(message)
        except MailUnconfirmed as error:
            # No retry: the message might arrive each time.
            self._accepted = day
            _log.warning(
                "the digest of %s may not have arrived and is not sent again: %s", day, error
            )
            self._incomplete.report(f"it may not have arrived: {error}", valid_s=DAY_S)
            return
        self._accepted = day
        _log.info("the digest of %s was sent", day)
        if refused:
            _log.warning("the mail server refuses the digest for %s", ", ".join(refused))
            text = f"the mail server refuses {', '.join(refused)}; correct mail.to"
            self._incomplete.report(text, valid_s=DAY_S)
        else:
            self._incomplete.clear()
