"""Lists, saves, tries and removes notification rules for a caller."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import Field

from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.absences import AbsenceWatcher
from kilocam.alerts.notifications.apprise_services import check_service_url
from kilocam.alerts.notifications.condition_targets import ConditionTargets, check_places
from kilocam.alerts.notifications.inbox import Notification
from kilocam.alerts.notifications.rule_actions import ActionChanges, RuleActions
from kilocam.alerts.notifications.rule_targets import Obstacle, RuleTargets
from kilocam.alerts.notifications.rules import NotificationRule, Presence, RuleConditions
from kilocam.alerts.notifications.service import NotificationService
from kilocam.alerts.notifications.stored_rules import owns_search
from kilocam.alerts.visibility import visible_searches
from kilocam.core import group_values, now_us
from kilocam.core.languages import ENGLISH, use_language
from kilocam.core.types.api_model import ApiModel, ChosenId, Language, Moment
from kilocam.fleet import CameraZone, InvalidField, Principal, Role, missing_document
from kilocam.fleet.access import Caller


class OneNotificationRule(ApiModel):
    """A notification rule."""

    id: ChosenId


class PutNotificationRule(ActionChanges, RuleConditions, OneNotificationRule):
    """A new or changed rule. It notifies its user of what the user may see."""

    user: Annotated[str, Field(description="Id of the user, for administrators. Default: you.")] = (
        ""
    )
    paused_until: Moment | None = None
    services: Annotated[
        tuple[Annotated[str, Field(max_length=1000)], ...] | None,
        Field(max_length=10, description="Apprise URLs, for administrators. Null: unchanged."),
    ] = None
    language: Annotated[
        Language, Field(description="Of the messages, such as `es`. Default: `site.language`.")
    ] = ""
    other_language: Annotated[
        Language, Field(description="As in the answer; it replaces the `language` `en`.")
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleStatus:
    """A notification rule, and what may keep it from firing. The texts are in its language."""

    rule: NotificationRule
    fired_us: int | None
    obstacle: Obstacle | None
    outdated_regions: tuple[str, ...]
    warning: str
    note: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleEditor:
    """Edits notification rules: users change their own, and administrators those of all.

    Attributes:
        count_messages: tries a rule at some cameras, whose zones were last drawn at a time.
        find_outdated: gives the regions that cannot check each rule, by its id.
    """

    service: NotificationService
    targets: ConditionTargets
    actions: RuleActions
    absences: AbsenceWatcher
    count_messages: Callable[
        [Caller, NotificationRule, tuple[str, ...], int], Awaitable[tuple[int, int | None]]
    ]
    find_outdated: Callable[
        [Caller, Sequence[NotificationRule]], Awaitable[Mapping[str, tuple[str, ...]]]
    ]

    async def list_rules(self, caller: Caller) -> list[RuleStatus]:
        """The notification rules that the caller may change, sorted by name."""
        rules = await self.service.documents.list(caller.tenant, NotificationRule)
        rules.sort(key=lambda rule: rule.name.casefold())
        rules = [rule for rule in rules if may_change(caller, rule)]
        return await self._statuses(caller, rules, await self.targets.load(caller, rules))

    async def put(self, caller: Caller, given: PutNotificationRule) -> RuleStatus:
        """Add or replace a notification rule."""
        conditions = {name: getattr(given, name) for name in RuleConditions.model_fields}
        new = NotificationRule(id=given.id, owner=caller.actor, **conditions)
        before = _checked(caller, await self.service.documents.get_or(caller.tenant, new))
        targets = await self.targets.load(caller, [given])
        if given.services or given.user not in ("", caller.principal.user):
            caller.need(Role.ADMIN, "a rule with services or for another user")
        await self._check(caller, given, targets, Condition() if before is new else before)
        language = given.language or self.service.language
        if given.other_language and given.language in ("", ENGLISH):
            language = given.other_language
        user = self.service.receiver(caller.tenant, given.user or before.user)
        rule = before.with_language(language).replace(
            **conditions,
            owner=user.subject,
            active_from_us=given.paused_until or min(before.active_from_us, now_us()),
        )
        if owns_search(rule) and (before is new or not owns_search(before)):
            caller.need(Role.OPERATOR, "a rule with this id, which owns its saved search,")
        # A rule whose zone was removed can still be paused or renamed.
        if before is new or _place(before) != _place(rule):
            check_places(caller, rule, targets, self._owner(caller, rule))
        if given.services is not None:
            urls = [url.strip() for url in given.services]
            rule = rule.replace(
                service_names=[await asyncio.to_thread(check_service_url, url) for url in urls],
                services=[self.service.sender.seal_service(caller.tenant, url) for url in urls],
            )
        rule = await self.actions.change(user, rule, given, is_new_user=rule.owner != before.owner)
        await self.service.rules.put(caller.tenant, rule)
        return (await self._statuses(caller, [rule], targets))[0]

    async def remove(self, caller: Caller, id_: str) -> NotificationRule:
        """Remove a notification rule and stop its deliveries; its messages stay in the inbox."""
        rule = await self._get(caller, id_)
        await self.service.rules.remove(caller.tenant, rule)
        return rule

    async def send_test(self, caller: Caller, id_: str) -> Notification:
        """Send a rule's test message now, once; the result has `reached` and `problem`."""
        rule = await self._get(caller, id_)
        test = Notification(
            id=0,
            rule=rule.id,
            rule_name=rule.name,
            kind="test",
            camera="",
            label="",
            event="",
            at_us=now_us(),
        )
        user = self.service.receiver(caller.tenant, rule.user)
        return await self.service.sender.send(user, rule, test)

    async def preview(self, caller: Caller, given: RuleConditions) -> tuple[int, int | None]:
        """Count the messages that a rule would have sent in the last week.

        Also returns the start of the counted time if less than a week could be read, else None.
        """
        rule = NotificationRule(owner=caller.actor, **dict(given))
        if rule.trigger == "health":
            raise InvalidField("rule.trigger", "not all faults are stored: choose event or search")
        targets = await self.targets.load(caller, [rule])
        await self._check(caller, rule, targets, Condition(description=rule.description))
        user = caller.principal.as_member_of(caller.tenant)
        zones = [each for each in targets.zones_of(rule, user) if each.name in rule.zones]
        cameras = {each.camera for each in zones} if rule.zones else targets.cameras_of(rule, user)
        if not cameras:
            return 0, None
        named = caller.narrow(sorted(cameras) if rule.zones or rule.cameras or rule.groups else ())
        drawn_us = max((each.updated_us for each in zones), default=0)
        if rule.absence:
            return await self.absences.count_messages(user, rule)
        return await self.count_messages(caller, rule, named, drawn_us)

    async def preview_warning(self, caller: Caller, given: RuleConditions) -> str:
        """A warning if masks hide the events that a rule waits for; else empty."""
        searches = self.service.searches
        listed = await searches.list_searches(caller.tenant) if given.trigger == "search" else ()
        searched = [each.condition for each in listed if each.name == given.search]
        user = caller.principal.as_member_of(caller.tenant)
        return await self.targets.masked_signals.warning([*searched, given], user)

    async def list_zones(self, caller: Caller) -> list[tuple[CameraZone, list[NotificationRule]]]:
        """The zones of the caller's cameras, each with the notification rules that name it."""
        targets = await self.targets.load(caller)
        naming = group_values(
            (zone, rule)
            for rule in await self.service.documents.list(caller.tenant, NotificationRule)
            if rule.zones and rule.trigger != "health"
            for zone in targets.zones_of(rule, self._owner(caller, rule))
            if zone.name in rule.zones
        )
        return [(e, naming[e]) for e in targets.zones if caller.principal.sees(e.camera)]

    async def mode(self, tenant: str) -> Literal["home", "away"]:
        """Whether the tenant is in the mode `home` or `away`, which all its users share."""
        return (await self.service.documents.get_or(tenant, Presence())).mode

    async def _get(self, caller: Caller, id_: str) -> NotificationRule:
        return _checked(
            caller, await self.service.documents.get(caller.tenant, NotificationRule, id_)
        )

    def _owner(self, caller: Caller, rule: NotificationRule) -> Principal:
        """The user of a notification rule; the caller instead, if that user is disabled."""
        return self.service.users.principal(caller.tenant, rule.user) or caller.principal

    async def _check(
        self, caller: Caller, given: RuleConditions, targets: RuleTargets, before: Condition
    ) -> None:
        given.check()
        await self.targets.check(caller, given, before)
        await self.targets.check_recognised(caller, given, targets, before)
        if given.trigger == "search":
            search = targets.searches.get(given.search)
            if not (search and await visible_searches(self.service.cameras, caller, [search])):
                raise InvalidField("search", "no saved search has this name: save one first")

    async def _statuses(
        self, caller: Caller, rules: Sequence[NotificationRule], targets: RuleTargets
    ) -> list[RuleStatus]:
        fired = await self.service.inbox.last_fired(caller.tenant, [rule.id for rule in rules])
        outdated, found = await self.find_outdated(caller, rules), []
        for rule in rules:
            obstacle = targets.find_obstacle(rule, user := self._owner(caller, rule))
            is_unknown = caller.silent_regions and obstacle in ("no_zone", "other_objects")
            search = targets.searches.get(rule.search) if rule.trigger == "search" else None
            condition = search.condition if search else rule
            zone = rule.zone_or(self.service.users.zone(caller.tenant))
            with use_language(rule.other_language or rule.language):
                found.append(
                    RuleStatus(
                        rule=rule,
                        fired_us=fired.get(rule.id),
                        obstacle=None if is_unknown else obstacle,
                        outdated_regions=outdated[rule.id],
                        warning=await self.targets.warning(condition, targets, user)
                        or await self.targets.masked_signals.warning([condition, rule], user),
                        note=rule.schedule.describe_location(zone) if rule.schedule else "",
                    )
                )
        return found


def _place(rule: RuleConditions) -> tuple[object, ...]:
    return {*rule.zones}, {*rule.cameras}, {*rule.groups}, {*rule.rules}, rule.direction


def may_change(caller: Caller, rule: NotificationRule) -> bool:
    """Whether the caller may change a notification rule: its owner or an administrator."""
    return rule.owner == caller.actor or caller.principal.role is Role.ADMIN


def _checked(caller: Caller, rule: NotificationRule) -> NotificationRule:
    if not may_change(caller, rule):
        raise missing_document(NotificationRule, rule.id)
    return rule
