"""Placement of tenants on shards."""

import pytest

from kilocam.core import ConfigError
from kilocam.core.database import SYSTEM, Shard
from kilocam.core.database.tenant_placement import (
    check_shards,
    check_tenant,
)


def test_system_tenant_is_valid_and_other_reserved_names_are_not() -> None:
    assert check_tenant(SYSTEM) == SYSTEM
    for odd in ("_other", "", "A", "a'b", "a/b", "x" * 64):
        with pytest.raises(ConfigError, match="tenant id"):
            check_tenant(odd)


def test_shard_names_are_unique_and_include_home() -> None:
    home, far = Shard(url="postgresql:///x"), Shard(url="postgresql:///y", name="far")
    assert set(check_shards((home, far))) == {"home", "far"}
    with pytest.raises(ConfigError, match="same name"):
        check_shards((home, home))
    with pytest.raises(ConfigError, match="'home'"):
        check_shards((far,))
