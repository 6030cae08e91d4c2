"""Endpoints on notification rules and on the mode home or away."""

import asyncio
from collections import defaultdict
from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import Field

from kilocam.alerts.absence.evidence import AbsenceEvidence
from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications import (
    Notification,
    NotificationRule,
    NotificationService,
    Presence,
    RuleConditions,
    check_service_url,
)
from kilocam.alerts.notifications.absences import AbsenceWatcher
from kilocam.alerts.notifications.rule_targets import Obstacle, RuleTargets
from kilocam.alerts.notifications.rules import PresetTurn, RuleLanguage
from kilocam.alerts.notifications.stored_rules import owns_search
from kilocam.alerts.visibility import visible_searches
from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.alerts.condition_targets import ConditionTargets, check_places
from kilocam.api.endpoints.alerts.rule_actions import ActionChanges, RuleActions
from kilocam.core import format_time, now_us
from kilocam.core.languages import ENGLISH, use_language
from kilocam.core.types.api_model import ApiModel, ChosenId, Language, Moment, Nothing
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import InvalidField, Principal, Role, missing_document
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.rules import CameraRuleStore, CameraZone
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.condition_plans import RegionPlan
from kilocam.sites.regions.alerts.rule_previews import RulePreviews
from kilocam.sites.regions.alerts.sent_conditions import RegionConditions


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


class NotificationRuleOut(RuleLanguage, RuleConditions, OneNotificationRule):
    """A rule without the addresses of its services and of its webhook."""

    user: str
    paused_until: str | None
    service_names: list[str]
    webhook_host: str = ""
    turn: PresetTurn | None = None
    last_fired: Annotated[str | None, Field(description="Null: not within 30 days.")]
    obstacle: Annotated[
        Obstacle | None,
        Field(
            description="Why it cannot fire: none of its cameras exists, none of its zones or "
            "drawn rules (`no_zone`), these are for other objects, or its search is gone."
        ),
    ]
    outdated_regions: Annotated[
        tuple[str, ...],
        Field(description="It does not fire for their cameras until they are upgraded."),
    ] = ()
    warning: Annotated[
        str,
        Field(description="What its sound, state, parcel, face or name lacks, in its language."),
    ] = ""
    note: Annotated[str, Field(description="Whose sun a schedule without a place has.")] = ""


class ZoneOut(ApiModel):
    """A zone of a camera, and the notification rules that name it."""

    camera: str
    name: str
    title: Annotated[str, Field(description="Its name for people.")]
    rules: Annotated[list[str], Field(description="Names of the rules that you may change.")]
    other_rules: Annotated[int, Field(description="Number of further rules.")]


class ZoneList(RegionalAnswer):
    """The zones of all cameras that you see, by name."""

    items: list[ZoneOut]
    next_cursor: None = None


class PresenceMode(ApiModel):
    """Rules can apply in only one of these modes."""

    mode: Literal["home", "away"]


class NotificationRuleList(PresenceMode):
    """Your rules by name, and the present mode. Administrators get the rules of all users."""

    items: list[NotificationRuleOut]
    next_cursor: None = None


class PreviewNotificationRule(ApiModel):
    """A rule for events or for a saved search, which need not be stored."""

    rule: RuleConditions


class RulePreviewOut(RegionalAnswer):
    """The messages that you would have got in the last seven days, in either mode.

    No model looks at pictures for it, so a rule with a description gets the most that is possible.
    """

    messages: int
    since: Annotated[
        str | None,
        Field(description="Start of a shorter time: there are many events, or the search is new."),
    ]


class DeliveryOut(ApiModel):
    """The result of a test message."""

    reached: Annotated[int, Field(description="Number of receivers and actions that took it.")]
    problem: str


class NotificationRuleEndpoints(EndpointSet):
    """The endpoints on notification rules."""

    def __init__(
        self,
        service: NotificationService,
        camera_rules: CameraRuleStore,
        cameras: CameraLookup,
        regions: Regions,
        *,
        actions: RuleActions,
        conditions: RegionConditions,
        evidence: AbsenceEvidence,
    ) -> None:
        self._conditions = conditions
        self._actions = actions
        self._previews = RulePreviews(service, cameras, regions)
        self._cameras = cameras
        self._targets = ConditionTargets(service, camera_rules, cameras, regions)
        self.absences = AbsenceWatcher(service, evidence, self._targets.watched_cameras)
        self._service = service
        self._documents = service.documents

    @endpoint(
        name="list_notification_rules",
        summary="List notification rules, and get the mode.",
        method="GET",
        path="/v1/notification-rules",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def list(self, caller: Caller, _given: Nothing) -> NotificationRuleList:
        """The rules that the caller may change."""
        rules = await self._documents.list(caller.tenant, NotificationRule)
        rules.sort(key=lambda rule: rule.name.casefold())
        rules = [rule for rule in rules if _may_change(caller, rule)]
        targets = await self._targets.load(caller, rules)
        fired = await self._service.inbox.last_fired(caller.tenant, [rule.id for rule in rules])
        plans = await self._conditions.plans(caller)
        return NotificationRuleList(
            items=[await self._out(caller, e, targets, fired.get(e.id), plans) for e in rules],
            mode=(await self._documents.get_or(caller.tenant, Presence())).mode,
        )

    @endpoint(
        name="put_notification_rule",
        summary="Save or pause a notification rule.",
        method="PUT",
        path="/v1/notification-rules/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def put(self, caller: Caller, given: PutNotificationRule) -> NotificationRuleOut:
        """Add or replace a rule."""
        conditions = {name: getattr(given, name) for name in RuleConditions.model_fields}
        new = NotificationRule(id=given.id, owner=caller.actor, **conditions)
        before = _checked(caller, await self._documents.get_or(caller.tenant, new))
        targets = await self._targets.load(caller, [given])
        if given.services or given.user not in ("", caller.principal.user):
            caller.need(Role.ADMIN, "a rule with services or for another user")
        await self._check(caller, given, targets, Condition() if before is new else before)
        language = given.language or self._service.language
        if given.other_language and given.language in ("", ENGLISH):
            language = given.other_language
        user = self._service.receiver(caller.tenant, given.user or before.user)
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
                services=[self._service.sender.seal_service(caller.tenant, url) for url in urls],
            )
        rule = await self._actions.change(user, rule, given, is_new_user=rule.owner != before.owner)
        await self._service.rules.put(caller.tenant, rule)
        fired = await self._service.inbox.last_fired(caller.tenant, [rule.id])
        plans = await self._conditions.plans(caller)
        return await self._out(caller, rule, targets, fired.get(rule.id), plans)

    @endpoint(
        name="remove_notification_rule",
        summary="Remove a notification rule.",
        method="DELETE",
        path="/v1/notification-rules/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        status=204,
    )
    async def remove(self, caller: Caller, given: OneNotificationRule) -> RuleConditions:
        """Remove a rule and its work; the inbox stays. The result is for the audit log."""
        rule = await self._get(caller, given.id)
        await self._service.rules.remove(caller.tenant, rule)
        return RuleConditions(name=rule.name)

    @endpoint(
        name="send_test_notification",
        summary="Test the receivers and actions of a rule.",
        method="POST",
        path="/v1/notification-rules/{id}/test",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def send_test(self, caller: Caller, given: OneNotificationRule) -> DeliveryOut:
        """Send a message now, once."""
        rule = await self._get(caller, given.id)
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
        user = self._service.receiver(caller.tenant, rule.user)
        sent = await self._service.sender.send(user, rule, test)
        return DeliveryOut(reached=len(sent.reached), problem=sent.problem)

    @endpoint(
        name="preview_notification_rule",
        summary="Count a rule's messages for the last week.",
        method="POST",
        path="/v1/notification-previews",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        repeats=True,
    )
    async def preview(self, caller: Caller, given: PreviewNotificationRule) -> RulePreviewOut:
        """Apply a rule to stored events, as the caller sees them."""
        rule = NotificationRule(owner=caller.actor, **dict(given.rule))
        if rule.trigger == "health":
            raise InvalidField("rule.trigger", "not all faults are stored: choose event or search")
        targets = await self._targets.load(caller, [rule])
        await self._check(caller, rule, targets, Condition(description=rule.description))
        user = caller.principal
        zones = [each for each in targets.zones_of(rule, user) if each.name in rule.zones]
        cameras = {each.camera for each in zones} if rule.zones else targets.cameras_of(rule, user)
        if not cameras:
            return RulePreviewOut(messages=0, since=None)
        named = caller.narrow(sorted(cameras) if rule.zones or rule.cameras or rule.groups else ())
        drawn_us = max((each.updated_us for each in zones), default=0)
        if rule.absence:
            count, since_us = await self.absences.count_messages(user, rule)
        else:
            count, since_us = await self._previews.count(caller, rule, named, drawn_us)
        return RulePreviewOut(messages=count, since=format_time(since_us) if since_us else None)

    @endpoint(
        name="list_zones",
        summary="List the zones that notification rules can name.",
        method="GET",
        path="/v1/zones",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def zones(self, caller: Caller, _given: Nothing) -> ZoneList:
        """The zones of the caller's cameras."""
        targets = await self._targets.load(caller)
        naming: defaultdict[CameraZone, list[NotificationRule]] = defaultdict(list)
        for rule in await self._documents.list(caller.tenant, NotificationRule):
            if rule.zones and rule.trigger != "health":
                for zone in targets.zones_of(rule, self._owner(caller, rule)):
                    if zone.name in rule.zones:
                        naming[zone].append(rule)
        items = []
        for zone in targets.zones:
            if caller.principal.sees(zone.camera):
                names = sorted(rule.name for rule in naming[zone] if _may_change(caller, rule))
                others = len(naming[zone]) - len(names)
                items.append(
                    ZoneOut(
                        camera=zone.camera,
                        name=zone.name,
                        title=zone.title or zone.name,
                        rules=names,
                        other_rules=others,
                    )
                )
        return ZoneList(items=items)

    @endpoint(
        name="set_mode",
        summary="Switch between home and away.",
        method="PUT",
        path="/v1/mode",
        needs=Role.OPERATOR,
    )
    async def set_mode(self, caller: Caller, given: PresenceMode) -> PresenceMode:
        """Set the mode for all users of the tenant."""
        if (await self._documents.get_or(caller.tenant, Presence())).mode != given.mode:
            await self._documents.put(caller.tenant, Presence(mode=given.mode, since_us=now_us()))
        return given

    async def _get(self, caller: Caller, id_: str) -> NotificationRule:
        return _checked(caller, await self._documents.get(caller.tenant, NotificationRule, id_))

    def _owner(self, caller: Caller, rule: NotificationRule) -> Principal:
        """The rule of a disabled user is judged by the caller's cameras."""
        return self._service.users.principal(caller.tenant, rule.user) or caller.principal

    async def _check(
        self, caller: Caller, given: RuleConditions, targets: RuleTargets, before: Condition
    ) -> None:
        given.check()
        await self._targets.check(caller, given, before)
        await self._targets.check_recognised(caller, given, targets, before)
        if given.trigger == "search":
            search = targets.searches.get(given.search)
            if not (search and await visible_searches(self._cameras, caller, [search])):
                raise InvalidField("search", "no saved search has this name: save one first")

    async def _out(
        self,
        caller: Caller,
        rule: NotificationRule,
        targets: RuleTargets,
        fired_us: int | None,
        plans: Mapping[str, RegionPlan],
    ) -> NotificationRuleOut:
        is_paused = rule.active_from_us > now_us()
        obstacle = targets.find_obstacle(rule, user := self._owner(caller, rule))
        search = targets.searches.get(rule.search) if rule.trigger == "search" else None
        with use_language(rule.other_language or rule.language):
            warning = await self._targets.warning(
                search.condition if search else rule, targets, user
            )
            zone = rule.zone_or(self._service.users.zone(caller.tenant))
            note = rule.schedule.describe_location(zone) if rule.schedule else ""
        is_unknown = caller.silent_regions and obstacle in ("no_zone", "other_objects")
        return NotificationRuleOut(
            **rule.model_dump(include={*RuleConditions.model_fields, "id", "service_names"}),
            webhook_host=rule.webhook_host,
            turn=rule.turn,
            language=rule.language,
            other_language=rule.other_language,
            user=rule.user,
            paused_until=format_time(rule.active_from_us) if is_paused else None,
            last_fired=None if fired_us is None else format_time(fired_us),
            obstacle=None if is_unknown else obstacle,
            warning=warning,
            note=note,
            outdated_regions=tuple(sorted(name for name in plans if plans[name].lacks(rule))),
        )


def _place(rule: RuleConditions) -> tuple[object, ...]:
    return {*rule.zones}, {*rule.cameras}, {*rule.groups}, {*rule.rules}, rule.direction


def _may_change(caller: Caller, rule: NotificationRule) -> bool:
    return rule.owner == caller.actor or caller.principal.role is Role.ADMIN


def _checked(caller: Caller, rule: NotificationRule) -> NotificationRule:
    if not _may_change(caller, rule):
        raise missing_document(NotificationRule, rule.id)
    return rule
