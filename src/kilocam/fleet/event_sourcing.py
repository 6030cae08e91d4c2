"""Appends events to the event store and updates the projections, in one transaction.

Only `update_projections` writes the tables.
"""

from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from typing import Any

from kilocam.core import ConfigError, database
from kilocam.core.database import DatabaseConflict, Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.camera_rotation import rotate_rules
from kilocam.fleet.errors import FleetConflict, FleetNotFound, FleetUnavailable, InvalidFleetRequest
from kilocam.fleet.names.known_names import FACE_SETTINGS_KIND
from kilocam.fleet.types import FleetEvent

_SQL = load_queries("kilocam.fleet")

CAMERA_ADDED = "camera_added"
CAMERA_CHANGED = "camera_changed"
CAMERA_REMOVED = "camera_removed"
RULE_PUT = "rule_put"
RULE_REMOVED = "rule_removed"
TENANT_ADDED = "tenant_added"
TOKEN_CREATED = "token_created"  # noqa: S105 - the name of an event
TOKEN_REVOKED = "token_revoked"  # noqa: S105


@asynccontextmanager
async def tenant_transaction(database: TenantDatabase, tenant: str) -> AsyncIterator[Transaction]:
    """A transaction of one tenant, which raises errors of the fleet."""
    with map_fleet_errors():
        async with database.for_tenant(tenant) as transaction:
            yield transaction


async def fetch_tenant_rows(
    database: TenantDatabase, sql: str, tenant: str, *args: object
) -> list[Row]:
    """The rows of a statement whose `$1` is the tenant, in its own `tenant_transaction`."""
    async with tenant_transaction(database, tenant) as transaction:
        return await transaction.fetch(sql, tenant, *args)


async def fetch_tenant_row(
    database: TenantDatabase, sql: str, tenant: str, *args: object
) -> Row | None:
    """The first row of `fetch_tenant_rows`, if there is one."""
    return next(iter(await fetch_tenant_rows(database, sql, tenant, *args)), None)


async def append_event(
    transaction: Transaction,
    tenant: str,
    aggregate: str,
    kind: str,
    data: Mapping[str, Any],
    *,
    actor: str,
    version: int | None = None,
) -> FleetEvent:
    """Append an event as `version` of `aggregate`, or as its next one, and update the projections.

    Raises:
        FleetConflict: this version exists already.
    """
    if kind in (CAMERA_ADDED, CAMERA_CHANGED):  # its rules stay on what they cover
        camera, rotation = aggregate.partition("/")[2], data.get("options", {}).get("rotation", 0)
        for name, rule in (await rotate_rules(transaction, tenant, camera, rotation)).items():
            turned = f"rule/{camera}/{name}"
            await append_event(transaction, tenant, turned, RULE_PUT, rule, actor=actor)
    if version is None:
        version = 1 + await transaction.fetchval(_SQL["last_version"], tenant, aggregate)
    try:
        row = await transaction.fetchrow(
            _SQL["append_event"], tenant, aggregate, version, kind, dict(data), actor
        )
    except DatabaseConflict as error:
        raise FleetConflict(
            f"{aggregate} of tenant {tenant!r} has changed since it was read: "
            "read it again and repeat"
        ) from error
    assert row is not None
    event = FleetEvent(
        **row,
        tenant=tenant,
        aggregate=aggregate,
        version=version,
        kind=kind,
        data=data,
        actor=actor,
    )
    await update_projections(transaction, event)
    if kind == CAMERA_REMOVED:  # the next camera with its id needs the notice on faces again
        camera = aggregate.partition("/")[2]
        await transaction.execute(_SQL["drop_chosen_camera"], tenant, FACE_SETTINGS_KIND, camera)
    return event


async def update_projections(transaction: Transaction, event: FleetEvent) -> None:
    """Apply `event` to the tables."""
    object_id = event.aggregate.partition("/")[2]
    data = event.data
    match event.kind:
        case "camera_added" | "camera_changed":
            await transaction.execute(
                _SQL["put_camera"],
                event.tenant,
                object_id,
                data["url"],
                data["detect_url"],
                data["sealed_url"],
                data["sealed_detect_url"],
                data["transport"],
                data["keep_us"],
                data["enabled"],
                data["declared"],
                event.version,
                event.at_us,
                data.get("weight", 1.0),  # events from before migration 0003 have none
                data.get("options", {}),  # nor these before 0006
            )
        case "camera_removed":
            await transaction.execute(_SQL["drop_camera"], event.tenant, object_id)
        case "rule_put":
            camera, _, name = object_id.partition("/")
            await transaction.execute(
                _SQL["put_rule"],
                event.tenant,
                camera,
                name,
                data["definition"],
                event.version,
                data.get("drawn_us", event.at_us),
            )
        case "rule_removed":
            camera, _, name = object_id.partition("/")
            await transaction.execute(_SQL["drop_rule"], event.tenant, camera, name)
        case "tenant_added":
            await transaction.execute(
                _SQL["put_tenant"], event.tenant, object_id, data["name"], event.at_us
            )
        case "token_created":
            await transaction.execute(
                _SQL["put_token"],
                event.tenant,
                object_id,
                data["role"],
                data["name"],
                data["hash"],
                event.at_us,
                data["expires_us"],
            )
        case "token_revoked":
            await transaction.execute(_SQL["revoke_token"], event.tenant, object_id, event.at_us)
        case unknown:
            raise ValueError(f"event {event.id} has the unknown kind {unknown!r}")


@contextmanager
def map_fleet_errors() -> Iterator[None]:
    """Translate errors of the database, and those of malformed ids, to errors of the fleet."""
    try:
        with database.map_database_errors(FleetNotFound, InvalidFleetRequest, FleetUnavailable):
            yield
    except database.DatabaseConflict as error:
        raise FleetConflict(
            "another request changed the same object at the same time: read it again and repeat"
        ) from error
    except ConfigError as error:
        raise InvalidFleetRequest(str(error)) from error
