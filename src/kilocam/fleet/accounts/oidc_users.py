"""The name and the roles of a user, from the answers of an OpenID Connect provider."""

from kilocam.core.settings import OidcSettings
from kilocam.fleet.accounts.oidc_errors import ProviderFailed
from kilocam.fleet.accounts.oidc_groups import find_groups, has_too_many_groups
from kilocam.fleet.accounts.oidc_provider import Json, OidcProvider
from kilocam.fleet.accounts.user import Grant, printable_name


async def read_groups(
    provider: OidcProvider, settings: OidcSettings, claims: Json, access_token: str
) -> tuple[Json, list[str] | None]:
    """All claims, and the groups of the ID token, else of UserInfo or of the access token."""
    name, failure = settings.groups_claim, None
    groups = find_groups(claims, name)
    for read in (provider.read_userinfo, provider.read_access_token):
        if groups is not None:
            break
        try:
            more = await read(access_token)
        except ProviderFailed as error:
            more, failure = {}, error
        if more.get("sub") == claims["sub"]:  # OpenID Connect Core section 5.3.2
            claims, groups = more | claims, find_groups(more, name)
    if groups is None and failure and not has_too_many_groups(claims, name):
        raise failure
    return claims, groups


def name_of(claims: Json) -> str:
    """The name to show."""
    name = next(filter(None, map(claims.get, ("name", "preferred_username", "email"))), "")
    return printable_name(str(name or claims["sub"]))


def roles_of(settings: OidcSettings, groups: list[str]) -> Json:
    """The fields `role` and `grants` of a user in these groups."""
    roles = [role for group, role in settings.roles.items() if group in groups]
    return {
        "role": next((each for each in ("admin", "operator", "viewer") if each in roles), None),
        "grants": [
            Grant.model_validate({"role": role, "groups": [group]})
            for role, _, group in (each.partition(":") for each in roles)
            if group
        ],
    }
