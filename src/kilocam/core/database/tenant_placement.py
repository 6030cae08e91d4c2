"""Shards, and the placement of tenants on them. The directory of tenants is in the home shard."""

from dataclasses import dataclass, field

from kilocam.core import ConfigError, check_id

HOME = "home"
"""The shard with the directory of tenants (`database.url`)."""
SYSTEM = "_system"
"""The tenant of the installation itself, for the list of tenants and tokens for all of them.

No other tenant can have this name, since `check_id` refuses the underscore."""
MAIN_SCHEMA = "kilocam"
EXTENSION_SCHEMAS = ("public", "extensions")
"""Schemas with extensions: ours, and that of providers such as Supabase."""
SEARCH_PATH = ", ".join((MAIN_SCHEMA, *EXTENSION_SCHEMAS))


@dataclass(frozen=True, slots=True, kw_only=True)
class Placement:
    """The placement of a tenant; `epoch` grows with every move."""

    shard: str = HOME
    epoch: int = 1


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class SchemaLocation:
    """The tables of one shard; the control role reads all its tenants together."""

    shard: str = HOME


@dataclass(frozen=True, slots=True, kw_only=True)
class Shard:
    """One database of the installation; the login in `url` is replaced by that of a role."""

    url: str = field(repr=False)
    name: str = HOME
    read_url: str = field(default="", repr=False)
    is_open: bool = True
    max_bytes: int | None = None
    migrations: tuple[tuple[str, int], ...] = ()
    """The last migration of each package; tenants' transactions wait for them after an upgrade."""


def explain_misplacement(tenant: str, placement: Placement) -> str:
    """The message for a tenant whose copy does not fit the directory."""
    return (
        f"tenant {tenant!r} has no valid copy on database shard {placement.shard!r} (epoch "
        f"{placement.epoch}): wait for its move to end; if none runs, check the shard's url, or "
        "restore all shards from a backup made after the last move"
    )


def check_shard_name(name: str, stored: str | None) -> None:
    """Raise `ConfigError` if the database of shard `name` has stored another name."""
    if stored not in (None, name):
        raise ConfigError(
            f"database shard {name!r} is the database of shard {stored!r}: give each shard a "
            "database of its own, and keep its name"
        )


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
