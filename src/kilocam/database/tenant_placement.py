"""The placement of tenants: region, shard, isolation mode, epoch.

    rows      rows in the shard's common schema `kilocam`, separated by policies
    schema    the same tables in a schema of the tenant's own
    database  a database of the tenant's own, which is a shard

The policies apply in every mode. The directory of tenants is in the home shard.
"""

from dataclasses import dataclass
from enum import StrEnum

from blake3 import blake3

from kilocam.core import ConfigError, check_id
from kilocam.database.transaction import Row

HOME = "home"
"""The shard with the directory of tenants (`database.url`)."""
SYSTEM = "_system"
"""The tenant of the installation itself, for the list of tenants and tokens for all of them.

No other tenant can have this name, since `check_id` refuses the underscore."""
MAIN_SCHEMA = "kilocam"
EXTENSION_SCHEMAS = ("public", "extensions")
"""Schemas with extensions: ours, and that of providers such as Supabase."""


class IsolationMode(StrEnum):
    """How a tenant is separated from others."""

    ROWS = "rows"
    SCHEMA = "schema"
    DATABASE = "database"


@dataclass(frozen=True, slots=True, kw_only=True)
class Placement:
    """The placement of a tenant; `epoch` grows with every move."""

    region: str
    shard: str = HOME
    mode: IsolationMode = IsolationMode.ROWS
    epoch: int = 1


def read_placement(row: Row) -> Placement:
    """Create a placement from its row in the directory."""
    return Placement(
        region=row["region"],
        shard=row["shard"],
        mode=IsolationMode(row["mode"]),
        epoch=row["epoch"],
    )


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class SchemaLocation:
    """One schema on one shard; the control role reads all its tenants together."""

    shard: str = HOME
    schema: str = MAIN_SCHEMA


@dataclass(frozen=True, slots=True, kw_only=True)
class Shard:
    """One database of the installation; the login in `url` is replaced by that of a role."""

    url: str
    name: str = HOME
    region: str = "home"
    migrations: tuple[tuple[str, int], ...] = ()
    """The last migration of each package; tenants' transactions wait for them after an upgrade."""


def schema_location(tenant: str, placement: Placement) -> SchemaLocation:
    """The schema with the rows of `tenant`."""
    if placement.mode is IsolationMode.SCHEMA:
        # A name in Postgres has 63 bytes at most, and a tenant id may have as many.
        own = f"{MAIN_SCHEMA}_{blake3(tenant.encode()).hexdigest(8)}"
        return SchemaLocation(shard=placement.shard, schema=own)
    return SchemaLocation(shard=placement.shard)


def search_path(location: SchemaLocation) -> str:
    """The search path for `location`, including the schemas with extensions."""
    own = MAIN_SCHEMA if location.schema == MAIN_SCHEMA else f"{location.schema}, {MAIN_SCHEMA}"
    return ", ".join((own, *EXTENSION_SCHEMAS))


def check_tenant(tenant: str) -> str:
    """Return `tenant` if it is a valid name."""
    return tenant if tenant == SYSTEM else check_id("tenant", tenant)


def check_shards(shards: tuple[Shard, ...]) -> dict[str, Shard]:
    """The shards by name.

    Raises:
        ConfigError: two shards have the same name, or the home shard is missing.
    """
    by_name = {shard.name: shard for shard in shards}
    if len(by_name) != len(shards):
        raise ConfigError("two database shards have the same name: rename one")
    if HOME not in by_name:
        raise ConfigError(f"no database shard is called {HOME!r}: database.url is that one")
    return by_name
