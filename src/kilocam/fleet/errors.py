"""Errors of the fleet.

KilocamError
└── FleetError
    ├── FleetNotFound        the tenant, camera, rule or token does not exist
    ├── FleetConflict        it exists already, or has changed since it was read
    ├── InvalidFleetRequest  a value is not valid; the message says which one, and why
    │   └── InvalidField     the same with the name of the field, for forms
    ├── Unauthenticated      the token or session is unknown, expired or revoked
    ├── Forbidden            the role or the tenant of the caller does not allow it
    ├── DecryptionFailed     no key of the key file decrypts a stored secret
    └── FleetUnavailable     the database does not answer; try again later
"""

from kilocam.core import ConfigError, KilocamError, parse_duration


class FleetError(KilocamError):
    """An operation on the fleet failed."""


class FleetNotFound(FleetError):
    """The tenant, camera, rule or token does not exist."""


class FleetConflict(FleetError):
    """It exists already, or has changed since it was read."""


class InvalidFleetRequest(FleetError):
    """A value is not valid."""


class InvalidField(InvalidFleetRequest):
    """The value of `field` is not valid."""

    def __init__(self, field: str, message: str) -> None:
        super().__init__(message)
        self.field = field


class Unauthenticated(FleetError):
    """The token or session is unknown, expired or revoked."""


class Forbidden(FleetError):
    """The role or the tenant of the caller does not allow it."""


class DecryptionFailed(FleetError):
    """The key of a stored secret is missing, or the secret belongs to another context."""


class FleetUnavailable(FleetError):
    """The database does not answer."""


def missing_camera(tenant: str, camera: str) -> FleetNotFound:
    """The error for a camera that does not exist, or that the caller must not know of."""
    return FleetNotFound(f"camera {camera!r} does not exist in tenant {tenant!r}")


def parse_duration_field(field: str, text: str) -> int:
    """Microseconds of a duration; an error names the field."""
    try:
        return parse_duration(text)
    except ConfigError as error:
        raise InvalidField(field, str(error)) from None
