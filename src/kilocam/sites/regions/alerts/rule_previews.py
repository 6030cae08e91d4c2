"""Tries a notification rule on the last week of this server and of its regions."""

from dataclasses import dataclass, replace

from kilocam.alerts.notifications import NotificationRule, NotificationService, Occurrence
from kilocam.alerts.notifications.preview import RuleTrial, count_messages
from kilocam.alerts.watch_cache import known_fields
from kilocam.core.types.object_classes import CAMERA_GROUPS
from kilocam.core.units import find_timezone
from kilocam.events import Event
from kilocam.fleet.access import Caller
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.condition_plans import Json, any_list, condition_json


@dataclass(frozen=True, slots=True)
class _Trial:
    rule: Json
    cameras: tuple[str, ...]
    drawn_us: int
    timezone: str


@dataclass(frozen=True, slots=True)
class _Matches:
    found: list[Occurrence]
    """They have their event only if this server needs it for a name or for grouping."""
    since_us: int | None


class RulePreviews:
    """Groups, lists of plates and the time zone are those of this server."""

    def __init__(self, service: NotificationService, regions: Regions) -> None:
        self._service = service
        self._cameras = service.cameras
        self._call = regions.share("try_condition", _Trial, _Matches, self._try, longest_s=30)

    async def count(
        self, caller: Caller, rule: NotificationRule, cameras: tuple[str, ...], drawn_us: int
    ) -> tuple[int, int | None]:
        """The messages of a week; or those of a shorter time, and its start. See `RuleTrial`."""
        answers = await self._gather(caller, rule, cameras, drawn_us)
        since_us = max(each.since_us or 0 for each in answers.values())
        searches = await self._service.searches.list_searches(caller.tenant)
        named = (e.condition for e in searches if (rule.trigger, rule.search) == ("search", e.name))
        condition = next(named, rule)
        found: list[Occurrence] = []
        for answer in answers.values():
            events = [each.event for each in answer.found if each.event]
            shown = await self._cameras.redact_events(caller, events)
            accepted = {
                e.id for e in shown if condition.accepts_plate(e) and condition.accepts_name(e)
            }
            from_us = 0 if answer.since_us == since_us or rule.trigger == "search" else since_us
            found += [
                each
                for each in answer.found
                if each.at_us >= from_us and (not each.event or each.event.id in accepted)
            ]
        return count_messages(rule.for_search(condition), found), since_us or None

    async def _gather(
        self, caller: Caller, rule: NotificationRule, cameras: tuple[str, ...], drawn_us: int
    ) -> dict[str, _Matches]:
        """A region that cannot check the whole rule counts as silent."""
        timezone = rule.timezone or str(self._service.users.zone(caller.tenant))
        rule = rule.replace(cameras=(), groups=(), timezone="", **any_list(rule))
        trial = _Trial(condition_json(rule), cameras, drawn_us, timezone)
        return await self._call.gather(caller, trial, cameras)

    async def _try(self, caller: Caller, given: _Trial) -> _Matches:
        rule = NotificationRule(**known_fields(given.rule, NotificationRule.model_fields))
        searches = self._service.searches
        trial = RuleTrial(
            self._service,
            searches.of_central if caller.is_forwarded else searches,
            caller.principal.as_member_of(caller.tenant),
            find_timezone(given.timezone),
            caller.narrow(given.cameras),
            given.drawn_us,
        )
        found, since_us = await trial.run(rule.replace(**any_list(rule)))
        visible = await self._cameras.redact_events(caller, [e.event for e in found if e.event])
        is_mixed = len(rule.classes) != 1 or rule.classes[0] in CAMERA_GROUPS
        events: dict[str, Event | None] = {}
        for e in visible:
            has_topic = e.face or e.sound or e.state or (is_mixed and e.label != "person")
            events[e.id] = e if e.plate_match or has_topic else None
        shown = [
            replace(e, event=events[e.event.id]) for e in found if e.event and e.event.id in events
        ]
        return _Matches(shown, since_us)
