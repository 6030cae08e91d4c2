"""What the checks of health have in common."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from kilocam.alerts.notifications.problems.findings import Audience, HealthFinding
from kilocam.core.units import SECOND_US

STARTING_US = 30 * SECOND_US
"""For so long, a camera, process or output that does not run yet is no problem."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthCheck:
    """The check of one part, such as the disks."""

    area: str
    find: Callable[[str], Awaitable[Sequence[HealthFinding]]]
    """Takes the tenant. If it fails or takes too long, the part is unchecked."""
    audience: Audience = Audience.ALL
    """Who sees the part. A finding can name others."""
    is_for_tenant: bool = True
    """Otherwise all tenants share its result."""
    is_shown_if_off: bool = True
    lifetime_us: int = 10 * SECOND_US
