"""Tries a notification rule on the last week of this server and of its regions."""

from dataclasses import dataclass, replace

from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Caller
from kilocam.api.sites.regions import Regions
from kilocam.core.units import find_timezone
from kilocam.events import Event
from kilocam.notifications import NotificationRule, NotificationService, Occurrence
from kilocam.notifications.preview import RuleTrial, count_messages


@dataclass(frozen=True, slots=True)
class _Trial:
    rule: NotificationRule
    cameras: tuple[str, ...]
    drawn_us: int
    timezone: str


@dataclass(frozen=True, slots=True)
class _Matches:
    found: list[Occurrence]
    """They have their event only if the rule names plates."""
    since_us: int | None


class RulePreviews:
    """Groups, lists of plates and the time zone are those of this server."""

    def __init__(
        self, service: NotificationService, cameras: CameraLookup,
        regions: Regions,
    ) -> None:  # fmt: skip
        self._service = service
        self._cameras = cameras
        self._call = regions.share("try_rule", _Trial, _Matches, self._try, longest_s=30)

    async def count(
        self, caller: Caller, rule: NotificationRule, cameras: tuple[str, ...], drawn_us: int
    ) -> tuple[int, int | None]:
        """The messages of a week; or those of a shorter time, and its start. See `RuleTrial`."""
        timezone = str(self._service.users.zone(caller.tenant))
        trial = _Trial(rule.replace(cameras=(), groups=()), cameras, drawn_us, timezone)
        answers = await self._call.gather(caller, trial, cameras)
        since_us = max(each.since_us or 0 for each in answers.values())
        found: list[Occurrence] = []
        for answer in answers.values():
            events = [each.event for each in answer.found if each.event]
            named = await self._cameras.redact_events(caller, events)
            accepted = {each.id for each in named if rule.accepts_plate(each)}
            from_us = 0 if answer.since_us == since_us or rule.trigger == "search" else since_us
            found += [
                each
                for each in answer.found
                if each.at_us >= from_us and (not each.event or each.key in accepted)
            ]
        return count_messages(rule, found), since_us or None

    async def _try(self, caller: Caller, given: _Trial) -> _Matches:
        searches, zone = self._service.searches, self._service.users.zone(caller.tenant)
        if caller.is_forwarded:
            searches, zone = searches.of_central, find_timezone(given.timezone)
        trial = RuleTrial(
            self._service, searches, caller.principal, zone,
            caller.narrow(given.cameras), given.drawn_us,
        )  # fmt: skip
        found, since_us = await trial.run(given.rule.replace(plates=""))
        visible = await self._cameras.redact_events(caller, [e.event for e in found if e.event])
        if given.rule.plates and given.rule.trigger == "event":
            events: dict[str, Event | None] = {each.id: each for each in visible if each.plate}
        else:
            events = dict.fromkeys(each.id for each in visible)
        return _Matches(
            [replace(e, event=events[e.key]) for e in found if e.key in events], since_us
        )
