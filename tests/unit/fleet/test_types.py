"""Principals."""

import pytest

from kilocam.core.database import SYSTEM
from kilocam.fleet import Forbidden, Principal, Role


def test_tenants_principal_acts_in_its_own_tenant_only() -> None:
    alice = Principal(tenant="shop", role=Role.ADMIN, subject="user/alice")
    assert alice.tenant_for(None) == "shop"
    assert alice.tenant_for("shop") == "shop"
    with pytest.raises(Forbidden, match=r"user/alice.*'default'"):
        alice.tenant_for("default")


def test_system_principal_acts_in_any_tenant() -> None:
    root = Principal(tenant=SYSTEM, role=Role.ADMIN, subject="token/1")
    assert root.tenant_for("shop") == "shop"
    assert root.tenant_for(None) == "default"
