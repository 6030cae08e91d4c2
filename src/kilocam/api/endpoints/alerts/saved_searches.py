"""Endpoints on saved searches and their alerts."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.alerts.condition import ALL_HOURS, Condition, check_condition
from kilocam.alerts.released_searches import released_labels, released_words
from kilocam.alerts.saved_searches import SavedSearchStore, describe_taken_name
from kilocam.alerts.types import Alert, SavedSearch
from kilocam.alerts.visibility import visible_searches
from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.alerts.condition_targets import ConditionTargets, check_places
from kilocam.api.endpoints.events.events import Limit
from kilocam.api.endpoints.typed_times import TypedTimes
from kilocam.ask import AlertReading, Question
from kilocam.core import format_time
from kilocam.core.languages import translate
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.events import InvalidEventRequest
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.alert_reader import AlertReader, resume_number
from kilocam.sites.regions.alerts.sent_conditions import RegionConditions

_MAX_ALERTS = 500
Name = Annotated[str, Field(min_length=1, max_length=100)]
ReadAlert = Callable[[Caller, Question, TypedTimes], Awaitable[AlertReading]]
"""Gives the condition of a sentence or a plan."""


def check_search_name(name: str) -> str:
    """Return the name if a URL can have it."""
    if name in (".", ".."):  # URLs treat them as folders, also when escaped (WHATWG URL)
        raise ValueError("it means a folder in URLs: choose another name")
    return name


class SaveSearch(TypedTimes):
    """A search for new events."""

    name: Annotated[Name, AfterValidator(check_search_name)]
    query: Annotated[
        str,
        Field(
            max_length=500,
            description="An alert in plain words, as for `read_condition`: 'person at gate'.",
        ),
    ] = ""
    condition: Annotated[
        Condition | None, Field(description="With it, `query` is not read, and may be left out.")
    ] = None


class SavedOut(ApiModel):
    """A saved search with its filters."""

    name: str
    query: str
    condition: Annotated[Condition, Field(description="All that it waits for.")]
    classes: list[str]
    cameras: list[str]
    words: Annotated[
        list[str],
        Field(
            description="An event matches if it has all of them. 'red or blue' needs one of the "
            "two."
        ),
    ]
    zones: list[str]
    hours: Annotated[ActiveHours | None, Field(description="Null: at all times.")]
    timezone: Annotated[str, Field(description="Time zone of `hours`.")]
    min_seconds: Annotated[int, Field(description="How long an object must stay.")]
    description: Annotated[str, Field(description="What a vision model must see in the picture.")]
    created: str
    note: Annotated[
        str, Field(description="When it is saved: what its alerts do not check, as a sentence.")
    ] = ""


class SavedList(ApiModel):
    """All saved searches, by name."""

    items: list[SavedOut]
    next_cursor: None = None


class OneSearch(ApiModel):
    """A saved search."""

    name: Name


class ListAlerts(ApiModel):
    """A page of alerts."""

    after: Annotated[
        int | None,
        Field(ge=0, description="`after` of the last answer. Default: the newest alerts."),
    ] = None
    limit: Limit = 100


class AlertOut(ApiModel):
    """An event that matches a saved search; you get it once for each search."""

    id: Annotated[
        int, Field(description="Growing number. An alert that you get twice has the same one.")
    ]
    search: str
    at: Annotated[str, Field(description="Time of the match.")]
    event: EventOut
    not_checked: Annotated[
        bool, Field(description="No model has compared the picture with the search's description.")
    ]


class AlertList(RegionalAnswer):
    """Alerts in order of time."""

    items: list[AlertOut]
    after: Annotated[
        int,
        Field(
            description="Send it as `after` with the next request. It stays before the alerts that "
            "a silent region holds back, so later ones may come twice."
        ),
    ]


class SavedSearchEndpoints(EndpointSet):
    """The endpoints on saved searches."""

    def __init__(
        self,
        searches: SavedSearchStore,
        cameras: CameraLookup,
        read_alert: ReadAlert,
        *,
        remove_rules: Callable[[str, str], Awaitable[None]] | None = None,
        regions: Regions | None = None,
        targets: ConditionTargets | None = None,
        conditions: RegionConditions | None = None,
        has_captions: bool = False,
    ) -> None:
        """`remove_rules` removes the notification rules that belong to a tenant's search."""
        self._remove_rules = remove_rules
        self._read_alert = read_alert
        self._has_captions = has_captions
        self._searches = searches
        self._cameras = cameras
        self._targets = targets
        self._conditions = conditions
        self._reader = AlertReader(searches, cameras, regions or Regions())

    @endpoint(
        name="save_search",
        summary="Save a search; each new event that matches is an alert.",
        method="POST",
        path="/v1/searches",
        needs=Role.OPERATOR,
        status=201,
    )
    async def save(self, caller: Caller, given: SaveSearch) -> SavedOut:
        """Save a search."""
        if given.condition is not None:
            saved = await self._save_condition(caller, given, given.condition)
        elif given.query:
            saved = await self._save_query(caller, given)
        else:
            raise InvalidField("query", "say what to wait for, here or in `condition`")
        late = await self._conditions.publish(caller, saved) if self._conditions else ""
        return saved_out(replace(saved, note=f"{saved.note} {late}".strip()))

    async def _save_condition(
        self, caller: Caller, given: SaveSearch, condition: Condition
    ) -> SavedSearch:
        check_condition(condition)
        if condition.absence:
            raise InvalidField("absence", "a saved search finds events: use a notification rule")
        if self._targets:
            await self._targets.check(caller, condition)
            targets = await self._targets.load(caller, [condition])
            check_places(caller, condition, targets, caller.principal)
        note = await self._targets.review(caller, condition) if self._targets else ""
        search = SavedSearch(name=given.name, query=given.query, condition=condition, note=note)
        return (await self._searches.add(caller.tenant, search))[0]

    async def _save_query(self, caller: Caller, given: SaveSearch) -> SavedSearch:
        question = Question(text=given.query, is_search=True, has_captions=self._has_captions)
        reading = await self._read_alert(caller, question, given)
        condition = reading.condition
        if condition.absence or not set(condition.problems) <= set(FAULT_LABELS):
            raise InvalidEventRequest(
                "a saved search finds events, and this is none: put the `condition` of POST "
                "/v1/conditions/read into a notification rule, or confirm it with POST /v1/alerts"
            )
        if faults := [
            kind.rpartition("_")[2] for kind in condition.problems
        ]:  # they are events too
            condition = condition.model_copy(
                update={"problems": (), "words": (" or ".join(faults),)}
            )
        await check_words(self._searches, caller, condition)
        warning = await self._targets.review(caller, condition) if self._targets else ""
        note = f"{reading.note} {warning}".strip()
        search = SavedSearch(name=given.name, query=given.query, condition=condition, note=note)
        saved, is_new = await self._searches.add(caller.tenant, search)
        if not is_new:
            raise InvalidEventRequest(describe_taken_name(given.name))
        return saved

    @endpoint(
        name="list_searches",
        summary="List saved searches.",
        method="GET",
        path="/v1/searches",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        tool=True,
    )
    async def list(self, caller: Caller, given: Nothing) -> SavedList:
        """The saved searches, except those with cameras or names that the caller may not see."""
        del given
        searches = await self._searches.list_searches(caller.tenant)
        visible = await visible_searches(self._cameras, caller, searches)
        return SavedList(items=[saved_out(each) for each in visible])

    @endpoint(
        name="remove_search",
        summary="Remove a saved search and its alerts.",
        method="DELETE",
        path="/v1/searches/{name:text}",
        needs=Role.OPERATOR,
        status=204,
    )
    async def remove(self, caller: Caller, given: OneSearch) -> Nothing:
        """Remove a saved search; its rules go first, so that a crash leaves none without it."""
        if self._remove_rules is not None:
            await self._remove_rules(caller.tenant, given.name)
        await self._searches.delete(caller.tenant, given.name)
        if self._conditions:
            await self._conditions.publish(caller)
        return Nothing()

    @endpoint(
        name="list_alerts",
        summary="List the alerts of saved searches.",
        method="GET",
        path="/v1/alerts",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        tool=True,
    )
    async def alerts(self, caller: Caller, given: ListAlerts) -> AlertList:
        """A page of alerts."""
        # The newest alerts may be those of cameras that the caller does not see.
        filtered = given.after is None and caller.principal.cameras is not None
        limit = _MAX_ALERTS if filtered else given.limit
        found, unread, after = await self._reader.read(caller, given.after, limit)
        items = [alert_out(each) for each in found[-given.limit :]]
        return AlertList(items=items, after=resume_number(after, unread))


async def check_words(searches: SavedSearchStore, caller: Caller, condition: Condition) -> None:
    """Refuse the words of a sentence if full-text search ignores them all."""
    words = " ".join(condition.words)
    if words and not await searches.can_find(caller.tenant, words):
        raise InvalidEventRequest(
            translate(
                'This alert would never fire, because I cannot recognise "{words}". Put spoken or '
                "written words in quotation marks.",
                words=words,
            )
        )


def alert_out(alert: Alert) -> AlertOut:
    """An alert in the form of the API."""
    return AlertOut(
        id=alert.number,
        search=alert.search,
        at=format_time(alert.at_us),
        event=event_out(alert.event),
        not_checked=alert.not_checked,
    )


def saved_out(search: SavedSearch) -> SavedOut:
    """A saved search in the form of the API."""
    condition = search.condition
    return SavedOut(
        name=search.name,
        query=search.query,
        condition=condition,
        classes=list(released_labels(condition)),
        cameras=list(condition.cameras),
        words=released_words(condition),
        zones=list(condition.zones),
        hours=None if condition.hours == ALL_HOURS else condition.hours,
        timezone=condition.timezone,
        min_seconds=condition.min_seconds,
        description=condition.description,
        created=format_time(search.created_us),
        note=search.note,
    )
