"""What the checks of health have in common."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from kilocam.alerts.notifications.problems.findings import Audience, HealthFinding
from kilocam.core.units import SECOND_US

STARTING_US = 30 * SECOND_US
"""A camera, process or output may take this time to start before that counts as a problem."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthCheck:
    """The check of one part, such as the disks."""

    area: str
    find: Callable[[str], Awaitable[Sequence[HealthFinding]]]
    """Returns the findings for a tenant. If it fails or takes too long, the part is unchecked."""
    audience: Audience = Audience.ALL
    """Who may see this part's findings, unless a finding names its own audience."""
    is_for_tenant: bool = True
    """Whether the check runs for each tenant; otherwise all tenants share one result."""
    is_shown_if_off: bool = True
    lifetime_us: int = 10 * SECOND_US
