"""The forms in which providers send groups."""

import pytest

from kilocam.fleet.accounts.oidc_groups import explain_missing_groups, find_groups

ZITADEL = "urn:zitadel:iam:org:project:roles"
AUTH0 = "https://cams.example.org/roles"


@pytest.mark.parametrize(
    ("claims", "name", "groups"),
    [
        ({"groups": "it"}, "groups", ["it"]),
        ({"groups": "cooks,it"}, "groups", ["cooks,it"]),
        ({"groups": []}, "groups", []),
        ({"groups": None}, "groups", None),
        ({"groups": [7, None, True, {"name": "it"}]}, "groups", ["7", "it"]),
        ({"groups": {"it": False, "cooks": True}}, "groups", ["cooks"]),
        ({ZITADEL: {"it": {"1": "example.org"}}}, ZITADEL, ["it"]),
        ({AUTH0: ["it"]}, AUTH0, ["it"]),
        ({"access": {"cams": {}, "cams.org": {"roles": ["it"]}}}, "access.cams.org.roles", ["it"]),
        ({"realm_access": ["it"]}, "realm_access.roles", None),
        ({"email": "a@b.org", "email_verified": True}, "email", ["a@b.org"]),
        ({"email": "a@b.org", "email_verified": "true"}, "email", ["a@b.org"]),
        ({"email": "a@b.org", "email_verified": "false"}, "email", None),
        ({"email": "a@b.org"}, "email", None),
    ],
)
def test_groups_are_found(claims, name, groups):
    assert find_groups(claims, name) == groups


def test_missing_groups_have_their_own_explanations():
    assert "email_verified" in explain_missing_groups({"email": "a@b.org"}, "email")
    assert "too many" in explain_missing_groups({"hasgroups": True}, "groups")
    assert "'roles'" in explain_missing_groups({"roles": []}, "groups")
