"""Endpoints on the time zone of a tenant's cameras."""

from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core import ConfigError, find_timezone
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Fleet, InvalidField, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.time_zone import ChosenTimeZone

_FILES_OF_A_MACHINE = ("localtime", "posixrules", "Factory", "posix/", "right/")
"""They lie among the time zones, but browsers and other machines do not know them."""


class SetTimeZone(ApiModel):
    """The clock for notification rules, searches, questions and digests."""

    timezone: Annotated[
        str, Field(max_length=64, description="Such as Europe/Berlin. Empty: the default.")
    ]


class TimeZoneOut(ApiModel):
    """The clock at the cameras."""

    timezone: str
    source: Annotated[
        Literal["chosen", "settings", "machine"],
        Field(description="`machine`: nobody has confirmed it."),
    ]
    default: Annotated[str, Field(description="`site.timezone`, or else that of the machine.")]
    is_default_set: Annotated[bool, Field(description="Whether `site.timezone` is set.")]


class TimeZoneEndpoints(EndpointSet):
    """The endpoints; `is_in_settings` says that the settings file names the default zone."""

    def __init__(self, fleet: Fleet, users: UserDirectory, *, is_in_settings: bool) -> None:
        self._fleet = fleet
        self._users = users
        self._is_in_settings = is_in_settings

    @endpoint(
        name="get_timezone",
        summary="Get the time zone of the cameras.",
        method="GET",
        path="/v1/timezone",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def get(self, caller: Caller, _given: Nothing) -> TimeZoneOut:
        """The zone, and where it comes from."""
        return self._out(await self._fleet.documents.get_or(caller.tenant, ChosenTimeZone()))

    @endpoint(
        name="set_timezone",
        summary="Choose the time zone of the cameras; it applies at once.",
        method="PUT",
        path="/v1/timezone",
        needs=Role.ADMIN,
    )
    async def put(self, caller: Caller, given: SetTimeZone) -> TimeZoneOut:
        """Store the zone, and tell all API servers."""
        if given.timezone.startswith(_FILES_OF_A_MACHINE):
            raise InvalidField("timezone", "write an IANA name such as Europe/Berlin")
        try:
            find_timezone(given.timezone)
        except ConfigError as error:
            raise InvalidField("timezone", str(error)) from None
        chosen = ChosenTimeZone(name=given.timezone, is_provisional=not self._is_in_settings)
        await self._fleet.ensure_tenant(caller.tenant, actor=caller.actor)
        await self._fleet.documents.put(caller.tenant, chosen)
        await self._users.refresh(caller.tenant)
        return self._out(chosen)

    def _out(self, chosen: ChosenTimeZone) -> TimeZoneOut:
        default = self._users.default_zone
        return TimeZoneOut(
            timezone=str(chosen.zone_or(default)),
            source="chosen" if chosen.name else "settings" if self._is_in_settings else "machine",
            default=str(default),
            is_default_set=self._is_in_settings,
        )
