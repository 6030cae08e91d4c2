"""Reads the groups of a user from the claims of an OpenID Connect provider."""

from collections.abc import Iterable, Mapping

_NEED_VERIFICATION = ("email", "phone_number")
"""Users may choose these themselves (OpenID Connect Core section 5.1)."""
_NAMES_IN_OBJECTS = ("name", "value", "id", "display", "displayName")


def find_groups(claims: Mapping[str, object], name: str) -> list[str] | None:
    """The groups in a claim; None if it is missing or not verified.

    Dots in `name` lead into objects, as in Keycloak's `realm_access.roles`. The claim is a text, a
    list of texts or of objects, or an object with the groups as keys, like Zitadel's roles.
    """
    value = _find_claim(claims, name)
    if value is None or _is_unverified(claims, name):
        return None
    if isinstance(value, dict):
        return [key for key, member in value.items() if member is not None and member is not False]
    found: list[object] = []
    for each in value if isinstance(value, list) else [value]:
        found += map(each.get, _NAMES_IN_OBJECTS) if isinstance(each, dict) else [each]
    return [str(each) for each in found if type(each) in (str, int)]


def has_too_many_groups(claims: Mapping[str, object], name: str) -> bool:
    """Whether the provider says that it left the groups out, as Entra ID does above 200."""
    elsewhere = claims.get("_claim_names")  # OpenID Connect Core section 5.6.2
    if isinstance(elsewhere, dict) and name in elsewhere:
        return True
    return name == "groups" and claims.get("hasgroups") in (True, "true")


def explain_missing_groups(claims: Mapping[str, object], name: str) -> str:
    """Why `find_groups` found nothing, and what helps."""
    if has_too_many_groups(claims, name):
        return (
            f"the provider left out the claim {name!r}, because you are in too many groups: ask an "
            "administrator to send only the groups that are assigned to Kilocam, or app roles"
        )
    if name in claims and _is_unverified(claims, name):
        return (
            f"the provider does not confirm the claim {name!r} with {name}_verified: verify it "
            "there, or ask an administrator to change oidc.groups_claim"
        )
    return (
        f"the provider sent no groups: the claim {name!r} is missing among {list_names(claims)}. "
        "Ask an administrator to check your groups there, oidc.groups_claim and oidc.scopes"
    )


def list_names(names: Iterable[str], max_length: int = 250) -> str:
    """Names for a message, in quotes and on one line."""
    text = ", ".join(map(repr, names)) or "none"
    return text if len(text) <= max_length else f"{text[:max_length]}…"


def _is_unverified(claims: Mapping[str, object], name: str) -> bool:
    # Amazon Cognito sends a text.
    return name in _NEED_VERIFICATION and claims.get(f"{name}_verified") not in (True, "true")


def _find_claim(claims: Mapping[str, object], path: str) -> object:
    """Names may contain dots themselves, like the URLs of Auth0 and the ids of clients."""
    if path in claims:
        return claims[path]
    for name, inner in claims.items():
        if isinstance(inner, dict) and path.startswith(f"{name}."):
            found = _find_claim(inner, path.removeprefix(f"{name}."))
            if found is not None:
                return found
    return None
