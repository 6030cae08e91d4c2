"""Creates what needs an administrator: database, roles, schema and extensions.

It runs at every start of the control role and changes only what is wrong. The administrator is the
embedded server's superuser or the login in `database.url`. That login needs CREATEROLE and must own
the database. Roles get the SCRAM verifier of their derived password, never the password itself.
"""

import asyncio
import logging
from contextlib import suppress
from typing import Any

import asyncpg
from asyncpg import exceptions as pg

from kilocam.core.database.credentials import (
    APP,
    MIGRATE,
    OWNER,
    DatabaseSecrets,
    database_name,
    redact_url,
    scram_verifier,
    with_database,
)
from kilocam.core.database.error_mapping import map_driver_errors
from kilocam.core.database.errors import DatabaseAccessDenied, DatabaseUnavailable, IsolationError
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import PoolLimits, using_connection
from kilocam.core.database.primary import connect_to_primary, host_urls
from kilocam.core.database.tenant_database import TenantProofSigner
from kilocam.core.database.tenant_placement import (
    EXTENSION_SCHEMAS,
    HOME,
    MAIN_SCHEMA,
    check_shard_name,
)

_log = logging.getLogger(__name__)
_SQL = load_queries("kilocam.core.database")
_LOCK = 0x6B_63_62_73  # "kcbs"
_LIMITS = PoolLimits(statement_s=60.0)
_EXTENSIONS = ("vector", "pg_trgm", "btree_gin")
UNFINISHED_IMPORT = "unfinished import"
"""The comment on the main schema while a dump is loaded."""


async def bootstrap(url: str, secrets: DatabaseSecrets, shard: str = HOME) -> None:
    """Prepare the database of `url` with the login in `url`.

    Raises:
        DatabaseUnavailable: the database cannot be reached, or is only partly restored.
        DatabaseAccessDenied: the login may not create roles or schemas.
        ConfigError: the database is that of another shard.
    """
    where = redact_url(url)
    try:
        connection = await connect_or_create(url)
    except DatabaseAccessDenied as error:
        raise DatabaseAccessDenied(
            f"the login of database {where} may not create or open it ({error}): create the "
            "database, and give the login CREATEROLE and its ownership"
        ) from error
    with using_connection(connection, url):
        await _check_sessions(url, connection)
        await _check_schema(where, connection)
        with suppress(pg.InvalidSchemaNameError, pg.SyntaxOrAccessError):  # it has none yet
            check_shard_name(shard, await connection.fetchval(_SQL["shard_name"]))
        try:
            await _prepare(connection, secrets, database_name(url))
        except pg.InsufficientPrivilegeError as error:
            raise DatabaseAccessDenied(
                f"the login of database {where} may not prepare it ({error.message}): "
                f"{await _find_remedy(connection)}"
            ) from error
        await _check_replication(url, connection)


async def has_other_keys(url: str, secrets: DatabaseSecrets) -> bool:
    """Whether the database was prepared with other secrets, whose logins `bootstrap` would end.

    Raises:
        DatabaseUnavailable: the database cannot be reached.
    """
    connection = await connect_or_create(url)
    with using_connection(connection, url):
        with suppress(pg.UndefinedTableError, pg.InsufficientPrivilegeError):
            rows = await connection.fetch(f"select id from {MAIN_SCHEMA}.context_key")  # noqa: S608
            own = TenantProofSigner(secrets.context_key()).key_id
            return bool(rows) and all(row["id"] != own for row in rows)
        return False


async def _check_sessions(url: str, first: asyncpg.Connection[Any]) -> None:
    """Refuse a pooler in transaction mode, which would mix up locks and settings.

    Such a pooler gives two idle connections the same session.
    """
    second = await _connect(url)
    try:
        ask = "select pg_backend_pid()"
        if await first.fetchval(ask) != await second.fetchval(ask):
            return
    finally:
        second.terminate()
    raise DatabaseUnavailable(
        f"database {redact_url(url)} is a pooler in transaction mode, which keeps no sessions: "
        "name the server itself in database.url, or a pooler in session mode"
    )


async def _check_schema(where: str, connection: asyncpg.Connection[Any]) -> None:
    """Refuse what a restore has left incomplete."""
    schema = await connection.fetchrow(_SQL["main_schema"], MAIN_SCHEMA, OWNER)
    if schema is None:
        return
    if schema["comment"] == UNFINISHED_IMPORT:
        raise DatabaseUnavailable(
            f"database {where} is only partly restored: wait for `kilocam restore` or "
            "`kilocam move-database`, or run it again"
        )
    if schema["has_foreign_tables"]:
        raise DatabaseAccessDenied(
            f"the tables in database {where} do not belong to role {OWNER}, as after a pg_restore "
            "without Kilocam's roles: use `kilocam restore` with an empty database, or load the "
            "roles of `pg_dumpall --roles-only` first and repeat pg_restore"
        )


async def _find_remedy(connection: asyncpg.Connection[Any]) -> str:
    """What the login lacks."""
    [(login, creates_roles, owns_database)] = await connection.fetch(_SQL["own_rights"])
    if not (creates_roles and owns_database):
        rights = {"CREATEROLE": creates_roles, "the ownership of the database": owns_database}
        return "give it " + " and ".join(name for name, has in rights.items() if not has)
    # From Postgres 16 on, CREATEROLE only reaches the roles that the login has created itself.
    return (
        "another login has created Kilocam's roles or schema; have the server's administrator run "
        f"`grant {OWNER}, {MIGRATE}, {APP} to {_quoted(login)} with admin option` and "
        f"`alter schema {MAIN_SCHEMA} owner to {OWNER}`, if that schema exists"
    )


async def _check_replication(url: str, connection: asyncpg.Connection[Any]) -> None:
    if len(host_urls(url)) > 1 and not await connection.fetchval("show synchronous_standby_names"):
        _log.warning(
            "database %s has no synchronous standby, so a failover can lose the newest events: "
            "set `synchronous_mode: true` in Patroni, or `synchronous_standby_names`",
            redact_url(url),
        )


async def _prepare(
    connection: asyncpg.Connection[Any], secrets: DatabaseSecrets, database: str
) -> None:
    await connection.execute("select pg_advisory_lock($1)", _LOCK)
    await _make_roles(connection, secrets)
    await _make_schema(connection, database)
    await _make_extensions(connection)


async def connect_or_create(url: str) -> asyncpg.Connection[Any]:
    """Connect with the login in `url`, and create its database if that is missing."""
    with map_driver_errors(redact_url(url)):
        with suppress(pg.InvalidCatalogNameError):
            return await _connect(url)
        name = database_name(url)
        first = await _connect(with_database(url, "postgres"))
        try:
            with suppress(
                pg.DuplicateDatabaseError, pg.UniqueViolationError
            ):  # another process created it
                await first.execute(f"create database {_quoted(name)}")
        finally:
            first.terminate()
        return await _connect(url)


async def _connect(url: str) -> asyncpg.Connection[Any]:
    async with asyncio.timeout(_LIMITS.connect_s):
        return await connect_to_primary(
            url,
            command_timeout=_LIMITS.statement_s,
            server_settings={"application_name": "kilocam-bootstrap"},
        )


async def _make_roles(connection: asyncpg.Connection[Any], secrets: DatabaseSecrets) -> None:
    for role in (OWNER, MIGRATE, APP):
        if not await connection.fetchval("select true from pg_roles where rolname = $1", role):
            await connection.execute(f"create role {role} noinherit")
    for role in (MIGRATE, APP):
        verifier = scram_verifier(secrets.password(role))
        try:
            await connection.execute(f"alter role {role} login password '{verifier}'")
        except (
            pg.InternalServerError,
            pg.InvalidPasswordError,
            pg.FeatureNotSupportedError,
        ) as error:
            raise DatabaseUnavailable(
                f"the database does not take the SCRAM verifier of login {role} ({error}): "
                "name a server in database.url that does; Neon does not"
            ) from error
    await connection.execute(f"alter role {MIGRATE} inherit")
    await connection.execute(f"grant {OWNER} to {MIGRATE}")
    unsafe = await connection.fetch(
        "select rolname from pg_roles where rolname = any($1)"
        " and (rolsuper or rolbypassrls or rolcreaterole or rolcreatedb or rolreplication)",
        [OWNER, MIGRATE, APP],
    )
    memberships = await connection.fetch(
        "select roleid::regrole::text as rolname from pg_auth_members where member = $1::regrole",
        APP,
    )
    if unsafe or memberships:
        names = ", ".join(row["rolname"] for row in (*unsafe, *memberships))
        raise IsolationError(
            f"roles of the database are too strong ({names}): none of ours may be superuser or "
            f"bypass row security, and {APP} may be a member of nothing; take that from them"
        )


async def _make_schema(connection: asyncpg.Connection[Any], database: str) -> None:
    administrator = await connection.fetchval("select current_user")
    superuser = await connection.fetchval(
        "select rolsuper from pg_roles where rolname = $1", administrator
    )
    if not superuser:  # only members of a role may transfer ownership to it
        await connection.execute(f"grant {OWNER} to {_quoted(administrator)}")
    name = _quoted(database)
    for statement in (
        # Prevents temporary tables that would hide ours in the search path.
        f"revoke all on database {name} from public",
        "revoke all on schema public from public",
        f"grant connect on database {name} to {MIGRATE}, {APP}",
        f"grant create on database {name} to {OWNER}",
        f"grant usage on schema public to {OWNER}, {MIGRATE}, {APP}",
        f"create schema if not exists {MAIN_SCHEMA} authorization {OWNER}",
        f"grant usage on schema {MAIN_SCHEMA} to {MIGRATE}, {APP}",
    ):
        await connection.execute(statement)


async def _make_extensions(connection: asyncpg.Connection[Any]) -> None:
    for extension in _EXTENSIONS:
        try:
            await connection.execute(f"create extension if not exists {extension} schema public")
        except (
            pg.FeatureNotSupportedError,
            pg.UndefinedFileError,
            pg.InsufficientPrivilegeError,
        ) as error:
            _log.warning("extension %s is missing, so search finds less: %s", extension, error)
    await _find_extensions(connection)
    # Under row security, full-text search uses its index only if the match function is leakproof
    # (1.1 ms instead of 70 ms). It is: it returns a boolean and raises no error with row content.
    with suppress(pg.InsufficientPrivilegeError):
        await connection.execute("alter function ts_match_vq(tsvector, tsquery) leakproof")


async def _find_extensions(connection: asyncpg.Connection[Any]) -> None:
    """Make extensions in other schemas usable for our roles."""
    rows = await connection.fetch(
        "select extname, nspname from pg_extension join pg_namespace n on n.oid = extnamespace"
        " where extname = any($1) and nspname <> 'public'",
        _EXTENSIONS,
    )
    for name, schema in rows:
        known = schema in EXTENSION_SCHEMAS
        remedy = (
            f"grant usage on schema {_quoted(schema)} to {OWNER}, {MIGRATE}, {APP}"
            if known
            else f"alter extension {name} set schema public"
        )
        try:
            await connection.execute(remedy)
        except pg.InsufficientPrivilegeError as error:
            _log.warning(
                "extension %s lies in schema %s, where searches do not find it (%s): have the "
                "database's administrator run `%s`",
                name,
                schema,
                error,
                remedy,
            )


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
