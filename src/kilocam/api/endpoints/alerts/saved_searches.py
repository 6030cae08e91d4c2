"""Endpoints on saved searches and their alerts, also those that `ask` has proposed."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.alerts.condition import ALL_HOURS, Condition
from kilocam.alerts.notifications.search_editor import SearchEditor
from kilocam.alerts.search_rows import wanted_labels
from kilocam.alerts.types import SavedSearch, SavedSearchMatch
from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import Limit
from kilocam.api.endpoints.typed_times import TypedTimes
from kilocam.ask import AlertReading, Plan, Question
from kilocam.core import format_time
from kilocam.core.languages import language_codes
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.api_model import ApiModel, Nothing, WholeList
from kilocam.events.public_event import EventOut, event_out
from kilocam.fleet import DisplayName, InvalidField, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.sites.regions.alerts.alert_reader import AlertReader, resume_number

_MAX_ALERTS = 500
Name = Annotated[str, Field(min_length=1, max_length=100)]


def _check_name(name: str) -> str:
    if name in (".", ".."):  # URLs treat them as folders, also when escaped (WHATWG URL)
        raise ValueError("it means a folder in URLs: choose another name")
    return name


class SaveSearch(TypedTimes):
    """A search for new events."""

    name: Annotated[Name, AfterValidator(_check_name)]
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


class SavedList(WholeList[SavedOut]):
    """All saved searches, by name."""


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


class CreateAlert(TypedTimes):
    """A proposed alert that the user agrees to."""

    name: Annotated[
        DisplayName,
        AfterValidator(_check_name),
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


@dataclass(frozen=True, slots=True)
class SavedSearchEndpoints(EndpointSet):
    """The endpoints; `read_alert` gives the condition of a sentence or a plan."""

    editor: SearchEditor
    reader: AlertReader
    read_alert: Callable[[Caller, Question, TypedTimes], Awaitable[AlertReading]]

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
        search = partial(SavedSearch, name=given.name, query=given.query)
        if given.condition is not None:
            return _saved_out(
                await self.editor.save_condition(caller, search(condition=given.condition))
            )
        if not given.query:
            raise InvalidField("query", "say what to wait for, here or in `condition`")
        reading = await self.read_alert(caller, Question(text=given.query), given)
        read = search(condition=reading.condition, note=reading.note)
        return _saved_out(await self.editor.save_sentence(caller, read))

    @endpoint(
        name="list_searches",
        summary="List saved searches.",
        method="GET",
        path="/v1/searches",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        tool=True,
    )
    async def list(self, caller: Caller, _given: Nothing) -> SavedList:
        """The saved searches that the caller may see."""
        return SavedList(items=[_saved_out(e) for e in await self.editor.list_searches(caller)])

    @endpoint(
        name="remove_search",
        summary="Remove a saved search and its alerts.",
        method="DELETE",
        path="/v1/searches/{name:text}",
        needs=Role.OPERATOR,
        status=204,
    )
    async def remove(self, caller: Caller, given: OneSearch) -> None:
        """Remove a saved search, and its rules."""
        await self.editor.remove(caller, given.name)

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
        found, unread, after = await self.reader.read(caller, given.after, limit)
        items = [alert_out(each) for each in found[-given.limit :]]
        return AlertList(items=items, after=resume_number(after, unread))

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
        """Save the search and its rule."""
        user = self.editor.find_receiver(caller, given.user)
        is_known = given.plan.language in language_codes()
        language = given.plan.language if is_known else self.editor.service.language
        reading = await self.read_alert(caller, Question(plan=given.plan, language=language), given)
        search = SavedSearch(
            name=given.name, query=given.name, condition=reading.condition, note=reading.note
        )
        saved, rule = await self.editor.add_alert(caller, search, user, language)
        return CreatedAlert(**dict(_saved_out(saved)), rule=rule)


def alert_out(alert: SavedSearchMatch) -> AlertOut:
    """An alert in the form of the API."""
    return AlertOut(
        id=alert.number,
        search=alert.search,
        at=format_time(alert.at_us),
        event=event_out(alert.event),
        not_checked=alert.not_checked,
    )


def _saved_out(search: SavedSearch) -> SavedOut:
    condition = search.condition
    return SavedOut(
        name=search.name,
        query=search.query,
        condition=condition,
        classes=wanted_labels(condition),
        cameras=list(condition.cameras),
        words=[*condition.words, *filter(None, [" or ".join(condition.colours)])],
        zones=list(condition.zones),
        hours=None if condition.hours == ALL_HOURS else condition.hours,
        timezone=condition.timezone,
        min_seconds=condition.min_seconds,
        description=condition.description,
        created=format_time(search.created_us),
        note=search.note,
    )
