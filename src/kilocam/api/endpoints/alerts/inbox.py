"""Endpoints of users on their notifications and their push devices."""

from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import Field

from kilocam.alerts.notifications import NotificationSender
from kilocam.alerts.notifications.problems.names import problem_of
from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.accounts.account import Secret
from kilocam.api.endpoints.events.events import Limit
from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel, Nothing, PagedList
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach
from kilocam.sites.regions.alerts.notified_events import RegionEvents


class ListNotifications(ApiModel):
    """A page of notifications."""

    cursor: Annotated[str | None, Field(pattern="^[0-9]{1,18}$")] = None
    limit: Limit = 50
    about: Annotated[
        Literal["visitors", "system"] | None,
        Field(description="`system` has the problems, each with `ended` in place of its end."),
    ] = None


class NotificationOut(ApiModel):
    """The first of `count` occurrences that followed each other closely."""

    id: int
    rule_name: str
    kind: Annotated[
        str,
        Field(
            description="`event`, `search`, `retention`, `machine_away`, a fault that a rule "
            "can name, or another kind of problem. At the end of a problem, `_over` is appended."
        ),
    ]
    camera: str
    label: Annotated[str, Field(description="Class of the event, or subject of the problem.")]
    problem_kind: Annotated[str, Field(description="As in `get_health`; empty for an event.")]
    is_over: Annotated[bool, Field(description="It tells that the problem has ended.")]
    ended: Annotated[
        str | None,
        Field(description="When its last problem ended, which acknowledges it."),
    ]
    cause: Annotated[str, Field(description="As in `get_health`.")]
    event_id: str
    at: str
    count: int
    acknowledged: bool
    problem: Annotated[str, Field(description="Why a device or service did not get it.")]
    not_checked: Annotated[
        bool, Field(description="No model has compared the picture with the alert's description.")
    ]
    detail: Annotated[
        Mapping[str, str],
        Field(
            description="For the hit of a drawn rule: `rule`, `kind` and a line's `direction`. For "
            "an absence: `absence` is `nothing`, or `blind` if the camera could not see it all; "
            "with `since`, and the number of `other_cameras`."
        ),
    ]


class NotificationList(PagedList[NotificationOut], RegionalAnswer):
    """Notifications, newest first."""


class Acknowledge(ApiModel):
    """Notifications that you have seen."""

    ids: Annotated[tuple[Annotated[int, Field(ge=0, lt=2**63)], ...], Field(max_length=500)]


class PushKeyOut(ApiModel):
    """The `applicationServerKey` to subscribe with."""

    key: str


class AddPushDevice(ApiModel):
    """A browser's `PushSubscription`. To end it, unsubscribe in the browser."""

    endpoint: Annotated[str, Field(max_length=2000, repr=False)]
    p256dh: Secret
    auth: Secret


class InboxEndpoints(EndpointSet):
    """The endpoints; each concerns only the caller's own data."""

    def __init__(self, sender: NotificationSender, events: RegionEvents) -> None:
        self._events = events
        self._sender = sender
        self._inbox = sender.inbox

    @endpoint(
        name="list_notifications",
        summary="List your notifications.",
        method="GET",
        path="/v1/notifications",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def list(self, caller: Caller, given: ListNotifications) -> NotificationList:
        """A page of notifications."""
        before = int(given.cursor) if given.cursor else None
        found = await self._inbox.newest(
            caller.tenant, caller.principal, before, given.limit + 1, given.about
        )
        page = found[: given.limit]
        items = [
            NotificationOut(
                id=each.id,
                rule_name=each.rule_name,
                kind=each.kind,
                camera=each.camera,
                label=each.subject,
                event_id=each.event,
                at=format_time(each.at_us),
                count=each.count,
                acknowledged=each.acknowledged,
                problem=each.problem,
                not_checked=each.not_checked,
                ended=each.detail.get("ended"),
                cause=each.detail.get("cause", ""),
                detail=each.detail if each.kind in ("event", "search") else {},
                problem_kind=problem_of(each.kind)[0],
                is_over=problem_of(each.kind)[1],
            )
            for each in await self._events.with_labels(caller, page)
        ]
        return NotificationList(
            items=items, next_cursor=str(items[-1].id) if len(found) > len(items) else None
        )

    @endpoint(
        name="acknowledge_notifications",
        summary="Mark notifications as seen.",
        method="POST",
        path="/v1/notifications/acknowledge",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        status=204,
    )
    async def acknowledge(self, caller: Caller, given: Acknowledge) -> None:
        """Mark notifications."""
        await self._inbox.acknowledge(caller.tenant, caller.actor, given.ids)

    @endpoint(
        name="get_push_key",
        summary="Get the key for web push.",
        method="GET",
        path="/v1/push",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def push_key(self, _caller: Caller, _given: Nothing) -> PushKeyOut:
        """The public key."""
        return PushKeyOut(key=self._sender.push.public_key)

    @endpoint(
        name="add_push_device",
        summary="Get your notifications on a device by web push.",
        method="POST",
        path="/v1/push",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        status=204,
    )
    async def add_device(self, caller: Caller, given: AddPushDevice) -> None:
        """Store a subscription."""
        await self._sender.add_device(caller.principal, **dict(given))
