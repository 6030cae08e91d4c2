"""The time zone in which the times of a search or a question are read."""

from collections.abc import Callable
from datetime import tzinfo
from functools import cache
from typing import Annotated
from zoneinfo import ZoneInfo, available_timezones

from pydantic import AfterValidator, Field

from kilocam.core.types.api_model import ApiModel

ZoneOf = Callable[[str], tzinfo]
"""Returns the time zone of a tenant."""


@cache
def _known_zones() -> frozenset[str]:
    return frozenset(available_timezones() - {"localtime", "Factory"})


def check_zone_name(name: str) -> str:
    """Return an IANA name or an empty text; raises `ValueError` for others."""
    if name and name not in _known_zones():
        raise ValueError("this time zone does not exist: write an IANA name such as Europe/Berlin")
    return name


class TypedTimes(ApiModel):
    """A request whose text may contain times."""

    timezone: Annotated[
        str,
        Field(
            max_length=64,
            description="Time zone of the times in the text, such as Europe/Berlin. Default: that "
            "of the cameras.",
        ),
        AfterValidator(check_zone_name),
    ] = ""

    def zone(self, tenant: str, zone_of: ZoneOf) -> tzinfo:
        """The zone of the request, or else the tenant's."""
        return ZoneInfo(self.timezone) if self.timezone else zone_of(tenant)
