"""Notifies of absences. No event triggers such a notification rule, so timers check it.

It stores nothing. An absence is known by its start, so the inbox counts it once, also after a
restart or with several API servers. The memory only saves reading the same events again.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from datetime import tzinfo
from itertools import count
from weakref import WeakKeyDictionary

from kilocam.alerts.absence.evidence import MAX_UNSEEN_US, AbsenceEvidence, Fit
from kilocam.alerts.absence.quiet_times import Timetable
from kilocam.alerts.notifications.muted_cameras import load_muted_cameras
from kilocam.alerts.notifications.rules import NotificationRule, Occurrence
from kilocam.alerts.notifications.service import MAX_AGE_US, NotificationService
from kilocam.alerts.notifications.stored_rules import RuleWatch
from kilocam.alerts.recognised_targets import is_known_name, names_plates
from kilocam.alerts.watch_cache import report_failed_check
from kilocam.core import DAY_US, MINUTE_US, SECOND_US, Span, backoff, format_time
from kilocam.core.background import cancel_tasks
from kilocam.fleet import Principal
from kilocam.fleet.access import Caller

CHECK_S = 2
"""Seconds between two checks whether an absence is due."""
_TURN_S = 0.2
_DELAY_US = MAX_UNSEEN_US + 5 * SECOND_US
"""An absence is judged this long after its deadline. By then a camera has either had the time up to
the deadline analysed, or counts as blind."""
_ANALYSIS_WAIT_US = MINUTE_US
"""If a camera counts as blind, the notification waits up to this time after the deadline, in case
analysis is only behind."""
_MAX_PAGES = 20
"""After this number of pages of events a preview stops reading, and so does a search that has
already found a matching event."""
_Cameras = tuple[str, ...]


@dataclass(slots=True)
class _Progress:
    """How far one notification rule has been checked for absences, at one set of cameras."""

    from_us: int = 0
    """Where the next search begins: at the last matching event, or after the last checked
    deadline."""
    notified_us: int = 0
    """The end of the last absence that was delivered."""


@dataclass(slots=True)
class _Timer:
    """When a notification rule must be checked for absences again, and its progress so far."""

    tenant_zone: tzinfo
    next_us: int = 0
    failures: int = 0
    progress: dict[_Cameras, _Progress] = field(default_factory=lambda: defaultdict(_Progress))


@dataclass(frozen=True, slots=True)
class _WatchedAbsence:
    """One absence to watch for: a notification rule, its user, and the cameras to watch."""

    user: Principal
    rule: NotificationRule
    timetable: Timetable
    cameras: _Cameras
    is_preview: bool = False


class AbsenceWatcher:
    """Notifies users when nothing has matched their notification rules with an absence.

    `cameras_of` gives the cameras at which an event could match a user's rule.
    """

    def __init__(
        self,
        service: NotificationService,
        evidence: AbsenceEvidence,
        cameras_of: Callable[[Principal, NotificationRule], Awaitable[Sequence[str]]],
    ) -> None:
        self._service = service
        self._evidence = evidence
        self._cameras_of = cameras_of
        self._timers = WeakKeyDictionary[RuleWatch, _Timer]()

    async def check(self, tenant: str) -> None:
        """Notify of a tenant's absences that are due, or fall due before all checks have ended.

        Rules are checked one after the other, to spare the database. A slow check goes on beside
        the next.
        """
        running: dict[RuleWatch, asyncio.Task[None]] = {}
        try:
            while True:
                for watch in await self._due_rules(tenant):
                    if watch not in running:
                        running[watch] = asyncio.create_task(self._check_rule(tenant, watch))
                        await asyncio.wait([running[watch]], timeout=_TURN_S)
                if all(each.done() for each in running.values()):
                    return
                await asyncio.wait(running.values(), timeout=CHECK_S)
                running = {watch: e for watch, e in running.items() if not e.done()}
        finally:
            await cancel_tasks(running.values())

    async def count_messages(
        self, user: Principal, rule: NotificationRule
    ) -> tuple[int, int | None]:
        """Count the absences of the last week, for a rule's preview.

        Also returns the start of the counted time if less than a week could be read, else None.
        """
        now_us = self._service.clock.wall_us()
        week = Span(start_us=now_us - 7 * DAY_US, end_us=now_us)
        rule = rule.model_copy(update={"description": ""})  # no model sees a week of pictures
        subjects = (replace(each, is_preview=True) for each in await self._subjects(user, rule))
        results = [await self._search(each, week) for each in subjects]
        since_us = max((searched.start_us for _, _, searched in results), default=week.start_us)
        total = sum(each.end_us > since_us for quiet, _, _ in results for each in quiet)
        return total, since_us if since_us > week.start_us else None

    async def _due_rules(self, tenant: str) -> list[RuleWatch]:
        rules = [e for e in (await self._service.rules.load(tenant)).all if e.condition.absence]
        zone, until_us = self._service.users.zone(tenant), self._until_us()
        for watch in rules:
            if watch not in self._timers or self._timers[watch].tenant_zone != zone:
                self._timers[watch] = _Timer(zone)
        return [each for each in rules if self._timers[each].next_us <= until_us]

    def _until_us(self) -> int:
        return self._service.clock.wall_us() - _DELAY_US

    async def _check_rule(self, tenant: str, watch: RuleWatch) -> None:
        rule, timer, until_us = watch.condition, self._timers[watch], self._until_us()
        if (user := self._service.users.principal(tenant, rule.user)) is None:
            return
        try:
            times = [
                await self._check_subject(each, timer.progress[each.cameras], until_us)
                for each in await self._subjects(user, rule)
            ]
        except Exception as error:  # noqa: BLE001 - the edge of a task
            timer.failures += 1
            timer.next_us = self._until_us() + round(backoff(timer.failures, 10, 60) * SECOND_US)
            report_failed_check(tenant, rule.name, "it is late", error)
        else:
            timer.failures, timer.next_us = 0, min(times, default=until_us + MINUTE_US)

    async def _check_subject(
        self, subject: _WatchedAbsence, progress: _Progress, until_us: int
    ) -> int:
        """Notify of the absences that are due by `until_us`; return when the next can be due."""
        timetable, oldest_us = subject.timetable, until_us - MAX_AGE_US
        from_us = max(progress.from_us, subject.rule.active_from_us)
        # A pause that is cut off here is too old for a message.
        searched = Span(start_us=max(from_us, oldest_us - timetable.pause_us), end_us=until_us)
        if searched.start_us >= until_us:  # the rule is paused
            return searched.start_us + 1
        quiet, busy, known = await self._search(subject, searched)
        if known != searched:
            quiet = [each for each in quiet if each.start_us > known.start_us]
        for each in quiet:
            if each.end_us > max(progress.notified_us, oldest_us):
                if not await self._notify(subject, each):
                    return until_us
                progress.notified_us = each.end_us
        if timetable.pause_us:
            progress.from_us = max((e.end_us for e in busy if e.end_us < until_us), default=from_us)
        else:
            progress.from_us = until_us
        due_us = timetable.next_due_us(busy, known)
        if not subject.rule.description:
            return due_us
        # Pictures are checked as they come, because at the deadline there is no time for all.
        for period in timetable.periods(Span(start_us=until_us, end_us=due_us)):
            if period.start_us < until_us:
                await self._load_busy(subject, replace(period, end_us=until_us), needs_all=False)
        return min(due_us, until_us + MINUTE_US)

    async def _notify(self, subject: _WatchedAbsence, quiet: Span) -> bool:
        """Notify of an absence. Returns False if that cannot be decided yet and must be retried."""
        user, rule, cameras = subject.user, subject.rule, subject.cameras
        blind = await self._blind_cameras(subject, quiet)
        if (await self._load_busy(subject, quiet, needs_all=False, blind=blind))[0]:
            return False  # it was analysed meanwhile
        if blind and self._service.clock.wall_us() < quiet.end_us + _ANALYSIS_WAIT_US:
            return False
        muted = await load_muted_cameras(self._service.documents, user.tenant)
        named = sorted(
            blind or cameras, key=lambda e: (e in muted, e)
        )  # the first must not drop it
        detail = {
            "absence": "blind" if blind else "nothing",
            "since": format_time(quiet.start_us),
            "other_cameras": str(len(named) - 1),
        }
        key = f"absence/{cameras[0] if rule.per_camera else ''}/{quiet.start_us}"
        occurrence = Occurrence(
            kind="event", camera=named[0], at_us=quiet.end_us, match_key=key, detail=detail
        )
        await self._service.deliver(user.tenant, [(rule, occurrence)])
        return True

    async def _blind_cameras(self, subject: _WatchedAbsence, quiet: Span) -> set[str]:
        """The cameras that may have missed a match, or whose faces the rule's user may not see."""
        user, condition, cameras = subject.user, subject.rule.plain_condition(), subject.cameras
        hidden: set[str] = set()
        if condition.asks_who:
            caller, lookup = Caller.of(user), self._service.cameras
            known = await lookup.known_names(caller)
            if not all(is_known_name(each, condition, known) for each in condition.names):
                return {*cameras}
            hidden = {e for e in cameras if not await lookup.shows_picture(caller, e, (0, 0, 1, 1))}
            if not names_plates(condition, known):
                hidden |= {*cameras} - known.people.cameras
                condition = condition.model_copy(update={"classes": ("person",)})
        span = quiet.start_us, quiet.end_us + _DELAY_US
        return hidden.union(
            await self._evidence.blind_cameras(user.tenant, condition, cameras, *span)
        )

    async def _search(
        self, subject: _WatchedAbsence, searched: Span
    ) -> tuple[list[Span], list[Span], Span]:
        """Return the absences, the times of matching events, and the part of `searched` it read."""
        timetable, busy = subject.timetable, []
        for period in reversed(timetable.periods(searched)):
            found, since_us = await self._load_busy(
                subject, period, needs_all=bool(timetable.pause_us)
            )
            busy += found
            if since_us > period.start_us:
                searched = replace(searched, start_us=since_us)
                break
        return timetable.quiet_times(busy, searched), busy, searched

    async def _load_busy(
        self,
        subject: _WatchedAbsence,
        period: Span,
        *,
        needs_all: bool,
        blind: set[str] | None = None,
    ) -> tuple[list[Span], int]:
        """Return the times of matching events in a period, and since when the list is complete.

        Cameras with an event whose picture check is undecided are added to `blind`.
        """
        busy: list[Span] = []
        tenant, condition = subject.user.tenant, subject.rule.plain_condition()
        to_us = period.end_us
        for pages in count(1):
            page = await self._evidence.fits(
                tenant, condition, subject.cameras, period.start_us, to_us
            )
            for fit in await self._select_visible(subject, page.fits):
                times = [
                    e
                    for e in fit.times
                    if e.end_us > period.start_us and e.start_us < period.end_us
                ]
                if verdict := await self._visible_verdict(subject, fit):
                    busy += times
                elif verdict is None and times and blind is not None:
                    blind.add(fit.event.camera)
            if (to_us := page.since_us) <= period.start_us or (busy and not needs_all):
                return busy, period.start_us
            if pages >= _MAX_PAGES and (busy or subject.is_preview):
                break
        return busy, to_us

    async def _visible_verdict(self, subject: _WatchedAbsence, fit: Fit) -> bool | None:
        """Whether a matching event's picture fits the description; None if unknown or near a mask.

        Near a mask, both a yes and a no could reveal what it hides.
        """
        if not subject.rule.description:
            return True
        caller, event = Caller.of(subject.user), fit.event
        is_shown = await self._service.cameras.shows_picture(caller, event.camera, event.box)
        return fit.verdict if is_shown else None

    async def _select_visible(self, subject: _WatchedAbsence, fits: Sequence[Fit]) -> list[Fit]:
        """Keep the matching events that the user may see.

        Otherwise a notification that fails to come would reveal a plate or text behind a mask.
        """
        matches = [
            (subject.rule, Occurrence(kind="event", camera=e.event.camera, at_us=0, event=e.event))
            for e in fits
        ]
        shown = {each.key for _, each in await self._service.select_visible(subject.user, matches)}
        return [each for each in fits if each.event.id in shown]

    async def _subjects(self, user: Principal, rule: NotificationRule) -> list[_WatchedAbsence]:
        cameras = tuple(sorted(await self._cameras_of(user, rule)))
        parts = [(each,) for each in cameras] if rule.per_camera else [cameras]
        timetable = Timetable(rule, rule.zone_or(self._service.users.zone(user.tenant)))
        return [_WatchedAbsence(user, rule, timetable, each) for each in parts if each]
