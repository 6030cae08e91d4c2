"""The endpoint that confirms an alert which `ask` has proposed."""

from dataclasses import replace
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.alerts.checker import EventJudge
from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications import NotificationService
from kilocam.alerts.notifications.rule_targets import find_zone_obstacle
from kilocam.alerts.types import SavedSearch
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.alerts.condition_targets import ConditionTargets
from kilocam.api.endpoints.alerts.saved_searches import (
    ReadAlert,
    SavedOut,
    check_search_name,
    check_words,
    saved_out,
)
from kilocam.api.endpoints.typed_times import TypedTimes
from kilocam.ask import Question
from kilocam.ask.public_plan import Plan
from kilocam.core import now_us
from kilocam.core.languages import language_codes, translate, use_language
from kilocam.core.types.api_model import Nothing
from kilocam.events import InvalidEventRequest
from kilocam.fleet import DisplayName, InvalidFleetRequest, Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.rules import CameraRuleStore
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.sent_conditions import RegionConditions
from kilocam.sites.regions.zones import AllZones, check_zones_known


class CreateAlert(TypedTimes):
    """A proposed alert that the user agrees to."""

    name: Annotated[
        DisplayName,
        AfterValidator(check_search_name),
        Field(description="Of the saved search, and the title of its messages."),
    ]
    plan: Annotated[Plan, Field(description="From `ask`, with the intent `alert`.")]
    user: Annotated[
        str, Field(description="Id of the user to notify, for administrators. Default: you.")
    ] = ""


class CreatedAlert(SavedOut):
    """The saved search, and its notification rule. An absence or a problem has only the rule."""

    rule: Annotated[
        str | None, Field(description="Id of the rule. Null: the caller is no person to notify.")
    ]


class AlertPlanEndpoints(EndpointSet):
    """The endpoint `create_alert`."""

    def __init__(
        self,
        service: NotificationService,
        camera_rules: CameraRuleStore,
        read_alert: ReadAlert,
        judge: EventJudge,
        regions: Regions,
        *,
        conditions: RegionConditions,
        targets: ConditionTargets,
    ) -> None:
        self._service = service
        self._searches = service.searches
        self._rules = service.rules
        self._zones = AllZones(camera_rules, regions)
        self._conditions = conditions
        regions.share("has_vision_model", Nothing, bool, self._has_vision)
        self._read_alert = read_alert
        self._judge = judge
        self._targets = targets

    @endpoint(
        name="create_alert",
        summary="Confirm an alert that ask has proposed, and be notified.",
        method="POST",
        path="/v1/alerts",
        needs=Role.OPERATOR,
        status=201,
        tool=True,
        writes=True,
    )
    async def create(self, caller: Caller, given: CreateAlert) -> CreatedAlert:
        """Save the search, then its rule; a repeated call adds what is missing."""
        tenant, user_id = caller.tenant, given.user or caller.principal.user
        if user_id != caller.principal.user:
            caller.need(Role.ADMIN, "an alert for another user")
        user = self._service.receiver(tenant, user_id) if user_id else None
        is_known = given.plan.language in language_codes()
        language = given.plan.language if is_known else self._service.language
        reading = await self._read_alert(
            caller, Question(plan=given.plan, language=language), given
        )
        condition = reading.condition
        with use_language(language):
            await self._check_zones(caller, condition)
            await check_words(self._searches, caller, condition)
            warning = await self._targets.review(caller, condition, user)
            note = "" if user else translate("Nobody is notified. For that, sign in as a person.")
        search = SavedSearch(
            name=given.name,
            query=given.name,
            condition=condition,
            note=f"{reading.note} {warning}".strip(),
        )
        if condition.absence or condition.problems:
            if user is None:
                raise InvalidEventRequest(note)
            id_ = await self._rules.add_alert_rule(user, given.name, language, condition)
            return CreatedAlert(**dict(saved_out(replace(search, created_us=now_us()))), rule=id_)
        note = f"{search.note} {note}".strip()
        search, is_new = await self._searches.add(tenant, search)
        try:
            rule = await self._rules.add_alert_rule(user, search.name, language) if user else None
        except InvalidFleetRequest:  # the tenant has too many rules
            if is_new:
                await self._searches.delete(tenant, search.name)
            raise
        with use_language(language):
            note = f"{note} {await self._conditions.publish(caller, search)}".strip()
        return CreatedAlert(**{**dict(saved_out(search)), "note": note}, rule=rule)

    async def _has_vision(self, _caller: Caller, _given: Nothing) -> bool:
        """Each region checks its pictures itself."""
        return bool((await self._judge.models()).vision)

    async def _check_zones(self, caller: Caller, condition: Condition) -> None:
        cameras = () if condition.groups else condition.cameras
        _, zones = await self._zones.load(caller, cameras)
        zones = [each for each in zones if not cameras or each.camera in cameras]
        for name in condition.zones:
            if find_zone_obstacle([name], zones, condition.wanted_classes):
                check_zones_known(caller)
                raise InvalidEventRequest(
                    translate(
                        'The cameras of this alert have no zone "{zone}" for these objects. Draw '
                        "it first.",
                        zone=name,
                    )
                )
