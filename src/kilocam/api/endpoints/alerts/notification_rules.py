"""Endpoints on notification rules, on their zones, and on the mode home or away."""

from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import Field

from kilocam.alerts.notifications import Presence, RuleConditions
from kilocam.alerts.notifications.rule_actions import TURN_STAY_S
from kilocam.alerts.notifications.rule_editor import (
    OneNotificationRule,
    PutNotificationRule,
    RuleEditor,
    RuleStatus,
    may_change,
)
from kilocam.alerts.notifications.rule_targets import Obstacle
from kilocam.alerts.notifications.rules import PresetTurn, RuleLanguage
from kilocam.api.catalogue import Catalogue, EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.cameras.camera_controls import PresetList
from kilocam.core import format_time, now_us
from kilocam.core.languages import ENGLISH, use_language
from kilocam.core.types.api_model import ApiModel, Language, Nothing, WholeList
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach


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
        Field(
            description="Why it misses events, in its language: a sound, state, parcel, face or "
            "name is not set up, or a mask hides a camera's own detections."
        ),
    ] = ""
    note: Annotated[str, Field(description="Whose sun a schedule without a place has.")] = ""


class ZoneOut(ApiModel):
    """A zone of a camera, and the notification rules that name it."""

    camera: str
    name: str
    title: Annotated[str, Field(description="Its name for people.")]
    rules: Annotated[list[str], Field(description="Names of the rules that you may change.")]
    other_rules: Annotated[int, Field(description="Number of further rules.")]


class ZoneList(WholeList[ZoneOut], RegionalAnswer):
    """The zones of all cameras that you see, by name."""


class PresenceMode(ApiModel):
    """Rules can apply in only one of these modes."""

    mode: Literal["home", "away"]


class NotificationRuleList(WholeList[NotificationRuleOut], PresenceMode):
    """Your rules by name, and the present mode. Administrators get the rules of all users."""


class PreviewNotificationRule(ApiModel):
    """A rule for events or for a saved search, which need not be stored."""

    rule: RuleConditions
    language: Annotated[Language, Field(description="Of the warning. Default: English.")] = ""


class RulePreviewOut(RegionalAnswer):
    """The messages that you would have got in the last seven days, in either mode.

    No model looks at pictures for it, so a rule with a description gets the most that is possible.
    """

    messages: int
    since: Annotated[
        str | None,
        Field(description="Start of a shorter time: there are many events, or the search is new."),
    ]
    warning: Annotated[
        str, Field(description="Names the cameras whose own detections a mask hides from it.")
    ] = ""


class DeliveryOut(ApiModel):
    """The result of a test message."""

    reached: Annotated[int, Field(description="Number of receivers and actions that took it.")]
    problem: str


class NotificationRuleEndpoints(EndpointSet):
    """The endpoints on notification rules."""

    def __init__(self, editor: RuleEditor) -> None:
        self._editor = editor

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
        return NotificationRuleList(
            items=[_rule_out(each) for each in await self._editor.list_rules(caller)],
            mode=await self._editor.mode(caller.tenant),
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
        return _rule_out(await self._editor.put(caller, given))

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
        """Remove a rule. The result is for the audit log."""
        return RuleConditions(name=(await self._editor.remove(caller, given.id)).name)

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
        sent = await self._editor.send_test(caller, given.id)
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
        count, since_us = await self._editor.preview(caller, given.rule)
        with use_language(given.language or ENGLISH):
            warning = await self._editor.preview_warning(caller, given.rule)
        since = format_time(since_us) if since_us else None
        return RulePreviewOut(messages=count, since=since, warning=warning)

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
        return ZoneList(
            items=[
                ZoneOut(
                    camera=zone.camera,
                    name=zone.name,
                    title=zone.title or zone.name,
                    rules=sorted(rule.name for rule in rules if may_change(caller, rule)),
                    other_rules=sum(not may_change(caller, rule) for rule in rules),
                )
                for zone, rules in await self._editor.list_zones(caller)
            ]
        )

    @endpoint(
        name="set_mode",
        summary="Switch between home and away.",
        method="PUT",
        path="/v1/mode",
        needs=Role.OPERATOR,
    )
    async def set_mode(self, caller: Caller, given: PresenceMode) -> PresenceMode:
        """Set the mode for all users of the tenant."""
        await Presence.switch(self._editor.service.documents, caller.tenant, given.mode)
        return given


def _rule_out(found: RuleStatus) -> NotificationRuleOut:
    rule = found.rule
    return NotificationRuleOut(
        **rule.model_dump(include={*RuleConditions.model_fields, "id", "service_names"}),
        webhook_host=rule.webhook_host,
        turn=rule.turn,
        language=rule.language,
        other_language=rule.other_language,
        user=rule.user,
        paused_until=format_time(rule.active_from_us) if rule.active_from_us > now_us() else None,
        last_fired=None if found.fired_us is None else format_time(found.fired_us),
        obstacle=found.obstacle,
        warning=found.warning,
        note=found.note,
        outdated_regions=found.outdated_regions,
    )


@dataclass(frozen=True, slots=True)
class PresetCalls:
    """For `RuleActions`: calls endpoints as a request does, so that it reaches a site's camera."""

    catalogue: Catalogue

    async def list_presets(self, caller: Caller, camera: str) -> list[tuple[str, str]]:
        """The id and the name of each preset."""
        found = await self._call(caller, "list_presets", id=camera)
        assert isinstance(found, PresetList)
        return [(each.preset, each.name) for each in found.items]

    async def go_to_preset(self, caller: Caller, camera: str, preset: str) -> None:
        """Turn a camera for `TURN_STAY_S`."""
        await self._call(
            caller, "go_to_preset", id=camera, preset=preset, return_after_s=TURN_STAY_S
        )

    async def _call(self, caller: Caller, name: str, **values: object) -> object:
        called = self.catalogue[name]
        return await called.call(called.authorise(caller, values), called.takes(**values))
