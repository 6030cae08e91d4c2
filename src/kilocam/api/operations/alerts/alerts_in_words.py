"""The operation that confirms an alert which `ask` has proposed."""

from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.alerts.checker import EventJudge
from kilocam.alerts.released_searches import ReleasedSearch, from_released
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Caller, Catalogue, Nothing, Operation
from kilocam.api.operations.alerts.saved_searches import SavedOut, check_search_name, saved_out
from kilocam.api.operations.typed_times import TypedTimes
from kilocam.api.regions.sent_conditions import RegionConditions
from kilocam.api.regions.zones import AllZones, check_zones_known
from kilocam.api.sites.regions import Regions
from kilocam.ask.alert_plans import check_alert_plan, search_of_plan
from kilocam.ask.public_plan import Plan, from_public
from kilocam.core import now_us
from kilocam.core.languages import language_codes, translate, use_language
from kilocam.events import InvalidEventRequest
from kilocam.fleet import DisplayName, InvalidFleetRequest, Role
from kilocam.fleet.rules import CameraRuleStore
from kilocam.notifications import NotificationService
from kilocam.notifications.rule_targets import find_zone_obstacle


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
    """The saved search, and its notification rule."""

    rule: Annotated[
        str | None, Field(description="Id of the rule. Null: the caller is no person to notify.")
    ]


class AlertPlanOperations:
    """The operation `create_alert`."""

    def __init__(
        self, service: NotificationService, camera_rules: CameraRuleStore, cameras: CameraLookup,
        judge: EventJudge, regions: Regions, *, conditions: RegionConditions,
    ) -> None:  # fmt: skip
        self._service = service
        self._searches = service.searches
        self._zones = AllZones(camera_rules, regions)
        self._conditions = conditions
        self._vision = regions.share("has_vision_model", Nothing, bool, self._has_vision)
        self._cameras = cameras
        self._judge = judge

    def register(self, catalogue: Catalogue) -> None:
        """Add the operation to the catalogue."""
        catalogue.add(Operation(
            name="create_alert", summary="Confirm an alert that ask has proposed, and be notified.",
            method="POST", path="/v1/alerts", needs=Role.OPERATOR, status=201, tool=True,
            writes=True, takes=CreateAlert, gives=CreatedAlert, call=self.create,
        ))  # fmt: skip

    async def create(self, caller: Caller, given: CreateAlert) -> CreatedAlert:
        """Save the search, then its rule; a repeated call adds what is missing."""
        tenant, user_id = caller.tenant, given.user or caller.principal.user
        if user_id != caller.principal.user:
            caller.need(Role.ADMIN, "an alert for another user")
        user = self._service.receiver(tenant, user_id) if user_id else None
        is_known = given.plan.language in language_codes()
        language = given.plan.language if is_known else self._service.language
        with use_language(language):
            search = from_released(await self._checked_search(caller, given))
            note = "" if user else translate("Nobody is notified. For that, sign in as a person.")
        note = f"{search.note} {note}".strip()
        search, is_new = await self._searches.add(tenant, search)
        try:
            rule = await self._service.add_alert_rule(user, search.name, language) if user else None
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

    async def _checked_search(self, caller: Caller, given: CreateAlert) -> ReleasedSearch:
        context = await self._cameras.query_context(caller)
        plan = from_public(given.plan, cameras=context.cameras, now_us=now_us())
        has_vision = await self._vision.gather(caller, Nothing(), given.plan.cameras)
        check_alert_plan(plan, has_vision_model=any(has_vision.values()))
        timezone = given.zone(caller.tenant, self._service.users.zone)
        search = search_of_plan(plan, given.name, str(timezone))
        _, zones = await self._zones.load(caller, search.cameras)
        zones = [each for each in zones if not search.cameras or each.camera in search.cameras]
        for name in search.zones:
            if find_zone_obstacle([name], zones, search.labels):
                check_zones_known(caller)
                raise InvalidEventRequest(translate(
                    'The cameras of this alert have no zone "{zone}" for these objects. Draw it '
                    "first.", zone=name,
                ))  # fmt: skip
        if search.words and not await self._searches.can_find(caller.tenant, search.words):
            raise InvalidEventRequest(translate(
                'This alert would never fire, because I cannot recognise "{words}". Put spoken or '
                "written words in quotation marks.", words=search.words,
            ))  # fmt: skip
        return search
