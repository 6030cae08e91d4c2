"""The sections `oidc` and `security`."""

from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.core.network.network_rule import check_network
from kilocam.core.settings.fields import DurationUs, Section, checked_id, written_as
from kilocam.core.units import parse_duration

_ISSUER = written_as(
    r"((https://[^/\s@]+|http://(localhost|127\.0\.0\.1)(:\d+)?)(/\S*)?)?",
    "write it with https, such as https://login.example.org/realms/staff",
)
_ROLE_OR_GRANT = written_as(
    r"admin|(operator|viewer)(:[^,]{1,100})?",
    "{!r} is no role: write admin, operator or viewer, or viewer:GROUP for a group of cameras",
)


class OidcSettings(Section):
    """Sign-in with an OpenID Connect provider."""

    issuer: Annotated[str, _ISSUER] = ""
    """Address of the provider, without `/.well-known/openid-configuration`. Default: none."""
    client_id: str = "kilocam"
    """Id under which Kilocam is registered there."""
    client_secret: Annotated[str, Field(repr=False)] = ""
    """Its secret. Default: a public client."""
    scopes: str = "openid profile email"
    """Scopes to request. Some providers send groups only with the scope `groups`. Kilocam adds
    `offline_access` if the provider offers it."""
    groups_claim: str = "groups"
    """Claim that lists the groups of a user. Dots lead into it: `realm_access.roles`."""
    roles: dict[str, Annotated[str, _ROLE_OR_GRANT]] = {}
    """Role for each group of the provider: `{ it = "admin", guards = "viewer:Harbour" }`. A group
    of cameras may follow the colon. Users in none of the groups are refused."""
    tenant: Annotated[str, checked_id("tenant")] = "default"
    """Tenant of these users."""
    session: Annotated[DurationUs, Field(gt=0)] = parse_duration("12h")
    """How long a sign-in lasts. If the provider gives no refresh token, the user's alerts and links
    pause after it, too."""


class SecuritySettings(Section):
    """The keys of this installation, and the networks of its tenants."""

    key_file: str = ""
    """File with the keys that encrypt the passwords of the cameras. Default: `keys.json` in the
    data directory."""
    tenant_networks: dict[
        Annotated[str, checked_id("tenant")],
        tuple[Annotated[str, AfterValidator(check_network)], ...],
    ] = {}
    """Networks in which a further tenant may add cameras and notification services:
    `{ acme = ["public", "192.168.7.0/24"] }`. Default for each tenant: `["public"]`, the internet.
    Set it on all machines."""
