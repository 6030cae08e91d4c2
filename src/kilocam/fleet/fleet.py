"""Operations on tenants and cameras; the event store records each change."""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Literal

from kilocam.core import CameraKey, Clock, Span, SystemClock, check_id, skip_partial_outage
from kilocam.core.database import (
    HOME,
    SYSTEM,
    Row,
    TenantDatabase,
    Transaction,
    UnknownTenant,
    load_last_known,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.names import NamedCamera
from kilocam.core.types.camera_address import CameraHosts, connected_hosts
from kilocam.fleet.camera_details import CameraDetails
from kilocam.fleet.camera_rows import (
    CameraRows,
    camera_from_row,
    load_camera_names,
    lock_camera_row,
)
from kilocam.fleet.documents import DocumentStore
from kilocam.fleet.errors import DecryptionFailed, FleetConflict, FleetNotFound, InvalidFleetRequest
from kilocam.fleet.event_sourcing import (
    CAMERA_ADDED,
    CAMERA_CHANGED,
    CAMERA_REMOVED,
    TENANT_ADDED,
    append_event,
    fetch_tenant_rows,
    map_fleet_errors,
    tenant_transaction,
)
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.keys.keyring import Keyring
from kilocam.fleet.pagination import check_limit, make_page, read_all_pages
from kilocam.fleet.removed_cameras import RemovedCamera, RemovedCameraId, choose_camera_id
from kilocam.fleet.rules import CameraRuleStore
from kilocam.fleet.tokens import TokenStore
from kilocam.fleet.types import (
    DEFAULT_TENANT,
    Assignment,
    Camera,
    CameraChange,
    CameraInput,
    ListPage,
    Tenant,
)

_SQL = load_queries("kilocam.fleet")

UndeclaredFate = Callable[[CameraKey], Literal["keep", "remove", "release"]]
"""For a camera that is no longer declared; a released one can be changed through the API."""
AddressCheck = Callable[[Sequence[str]], Awaitable[None]]
"""Raises if a caller of a further tenant may not use these as `url` and `detect_url`."""
_MAX_CAMERAS = 1_000_000
_MAX_NAME_LENGTH = 200


async def load_camera_weights(transaction: Transaction) -> Mapping[str, float]:
    """Weights of the tenant's cameras that differ from 1."""
    return {row["id"]: row["weight"] for row in await transaction.fetch(_SQL["weights"])}


async def load_camera_classes(transaction: Transaction) -> Mapping[str, Sequence[str]]:
    """The objects to detect, for those of the tenant's cameras that have their own choice."""
    rows = await transaction.fetch(_SQL["camera_classes"], CameraDetails.KIND)
    return {row["id"]: row["classes"] for row in rows}


async def load_cameras_without_address(database: TenantDatabase, tenant: str) -> frozenset[str]:
    """The ids of the cameras that only have imported footage."""
    rows = await fetch_tenant_rows(database, _SQL["without_address"], tenant)
    return frozenset(row["id"] for row in rows)


class Fleet:
    """Tenants and their cameras. The event store records `actor` with each change.

    Every method raises `FleetUnavailable` if the database does not answer, and `FleetNotFound` if
    the tenant does not exist.
    """

    def __init__(
        self, database: TenantDatabase, keyring: Keyring, clock: Clock | None = None
    ) -> None:
        self._database = database
        self._camera_rows = CameraRows(AddressCipher(keyring))
        self.tokens = TokenStore(database, clock or SystemClock())
        self.rules = CameraRuleStore(database)
        self.documents = DocumentStore(database)

    # Tenants

    async def ensure_tenant(self, tenant: str, *, actor: str) -> bool:
        """Add a tenant unless it exists; return whether it was added.

        A second call after a crash completes the first one.
        """
        try:
            await self.add_tenant(tenant, actor=actor)
        except FleetConflict:
            return False
        return True

    async def add_tenant(
        self, tenant: str, *, actor: str, name: str = "", shard: str | None = None
    ) -> Tenant:
        """Add a tenant on `shard`, or on the emptiest open one; the default tenant at home.

        Raises:
            FleetConflict: it exists.
            InvalidFleetRequest: its id or name is not valid, or it was erased.
        """
        with map_fleet_errors():
            check_id("tenant", tenant)
            if len(name) > _MAX_NAME_LENGTH:
                raise InvalidFleetRequest(
                    f"tenant {tenant!r}: the name is longer than {_MAX_NAME_LENGTH} characters"
                )
            try:
                await self._database.place_tenant(
                    tenant, shard=HOME if tenant == DEFAULT_TENANT else shard
                )
            except UnknownTenant:
                raise InvalidFleetRequest(
                    f"tenant {tenant!r} was erased, and its name cannot be used again: "
                    "choose another name"
                ) from None
        aggregate = f"tenant/{tenant}"
        async with tenant_transaction(self._database, SYSTEM) as transaction:
            if await transaction.fetchval(_SQL["last_version"], SYSTEM, aggregate):
                raise FleetConflict(f"tenant {tenant!r} exists already")
            event = await append_event(
                transaction, SYSTEM, aggregate, TENANT_ADDED, {"name": name}, actor=actor, version=1
            )
        return Tenant(id=tenant, name=name, created_us=event.at_us)

    async def tenants(self, *, cursor: str | None = None, limit: int = 100) -> ListPage[Tenant]:
        """A page of all tenants by id."""
        rows = await fetch_tenant_rows(
            self._database, _SQL["tenants"], SYSTEM, cursor or "", check_limit(limit) + 1
        )
        return make_page([Tenant(**row) for row in rows], limit, lambda tenant: tenant.id)

    async def tenant_ids(self) -> list[str]:
        """The ids of all tenants."""
        return [each.id for each in await read_all_pages(self.tenants)]

    # Cameras

    async def all_cameras(self, tenant: str) -> list[Camera]:
        """All cameras of a tenant by id."""
        return await read_all_pages(partial(self.cameras, tenant))

    async def camera_hosts(self) -> list[CameraHosts]:
        """Where the cameras of all tenants are."""
        found = []
        for tenant in await self.tenant_ids():
            rows: Sequence[Row] | None = None
            with suppress(FleetNotFound), skip_partial_outage():  # erased, or its shard is away
                rows = await fetch_tenant_rows(
                    self._database, _SQL["cameras"], tenant, "", _MAX_CAMERAS, None
                )
            if rows is None:
                async with tenant_transaction(self._database, SYSTEM) as transaction:
                    rows = (await load_last_known(transaction, "cameras", [tenant])).get(tenant, ())
            for row in rows:
                with suppress(DecryptionFailed):
                    each = self._camera_rows.assignment(row)
                    hosts = connected_hosts(each.url, each.detect_url)
                    found.append(CameraHosts(each.key, hosts, each.restricted))
        return found

    async def add_camera(
        self,
        tenant: str,
        camera: CameraInput,
        *,
        actor: str,
        declared: bool = False,
        same_camera: bool = False,
    ) -> Camera:
        """Add a camera, and its tenant if there is none yet; `same_camera` continues a removed one.

        Raises:
            RemovedCameraId: a removed camera has the id.
            FleetConflict: the id is taken.
            InvalidFleetRequest: an id, an address or a duration is not valid.
        """
        with map_fleet_errors():
            check_id("camera", camera.id)
        data = self._camera_rows.event_data(tenant, camera, declared=declared)
        aggregate = f"camera/{camera.id}"
        await self.ensure_tenant(tenant, actor=actor)
        async with tenant_transaction(self._database, tenant) as transaction:
            # Read the version first: a camera added at the same time is then found, or conflicts.
            version = 1 + await transaction.fetchval(_SQL["last_version"], tenant, aggregate)
            if await transaction.fetchrow(_SQL["camera"], tenant, camera.id):
                raise FleetConflict(f"camera {camera.id!r} exists already in tenant {tenant!r}")
            if version > 1 and not same_camera:
                raise RemovedCameraId(camera.id)
            await append_event(
                transaction, tenant, aggregate, CAMERA_ADDED, data, actor=actor, version=version
            )
            return camera_from_row(await lock_camera_row(transaction, tenant, camera.id))

    async def ensure_camera(
        self,
        tenant: str,
        camera: str,
        *,
        actor: str,
        name: str = "",
        same_camera: bool | None = None,
    ) -> Camera:
        """The camera with this id, or else a new one without an address; see `choose_camera_id`."""
        with suppress(FleetNotFound):
            return await self.camera(tenant, camera)
        with map_fleet_errors():
            check_id("camera", camera)
        await self.ensure_tenant(tenant, actor=actor)
        camera = choose_camera_id(
            camera, await self.removed_cameras(tenant), same_camera=same_camera
        )
        with suppress(FleetConflict):  # a camera that exists or returns keeps its name and groups
            await self.documents.put(tenant, CameraDetails(id=camera, name=name), replace=False)
        with suppress(FleetConflict):
            new = CameraInput(id=camera, url="", enabled=False)
            await self.add_camera(tenant, new, actor=actor, same_camera=bool(same_camera))
        return await self.camera(tenant, camera)

    async def removed_cameras(self, tenant: str) -> dict[str, RemovedCamera]:
        """The removed cameras by id, newest first; none if the tenant does not exist yet."""
        try:
            rows = await fetch_tenant_rows(
                self._database, _SQL["removed_cameras"], tenant, CameraDetails.KIND
            )
        except FleetNotFound:
            return {}
        return {
            e["id"]: RemovedCamera(
                id=e["id"], name=e["name"], url=e["url"], removed_us=e["removed_us"]
            )
            for e in rows
        }

    async def cameras(
        self,
        tenant: str,
        *,
        cursor: str | None = None,
        limit: int = 100,
        only: Collection[str] | None = None,
    ) -> ListPage[Camera]:
        """A page of the tenant's cameras by id, or of those in `only`."""
        ids = None if only is None else list(only)
        rows = await fetch_tenant_rows(
            self._database, _SQL["cameras"], tenant, cursor or "", check_limit(limit) + 1, ids
        )
        return make_page([camera_from_row(row) for row in rows], limit, lambda camera: camera.id)

    async def camera_names(self, tenant: str) -> tuple[NamedCamera, ...]:
        """All cameras by id, with their names and groups."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return await load_camera_names(transaction, tenant)

    async def enabled_cameras(self, tenant: str) -> Mapping[str, int]:
        """Enabled cameras, and when each was added (microseconds)."""
        rows = await fetch_tenant_rows(self._database, _SQL["recorded"], tenant)
        return {row["id"]: row["created_us"] for row in rows}

    async def cameras_without_address(self, tenant: str) -> frozenset[str]:
        """See `load_cameras_without_address`."""
        return await load_cameras_without_address(self._database, tenant)

    async def camera(self, tenant: str, camera: str) -> Camera:
        """One camera.

        Raises:
            FleetNotFound: there is none with this id.
        """
        return camera_from_row(await self._read_row(tenant, camera))

    async def switched_off_times(self, key: CameraKey, from_us: int, to_us: int) -> list[Span]:
        """When a camera with an address was switched off, within a time."""
        given = key.tenant, f"camera/{key.camera}", from_us, to_us
        rows = await fetch_tenant_rows(self._database, _SQL["switched_off_times"], *given)
        return [Span(**row) for row in rows]

    async def enabled_assignment(self, tenant: str, camera: str) -> Assignment | None:
        """One camera with its credentials; None if it is switched off. Raises `FleetNotFound`."""
        row = await self._read_row(tenant, camera)
        return self._camera_rows.assignment(row) if row["enabled"] else None

    async def has_secret(self, tenant: str, camera: str) -> bool:
        """Whether the address of a camera contains more than is shown of it."""
        row = await self._read_row(tenant, camera)
        return bool(self._camera_rows.assignment(row).url != row["url"])

    async def update_camera(
        self,
        tenant: str,
        camera: str,
        change: CameraChange,
        *,
        actor: str,
        expected: int | None = None,
        check: AddressCheck | None = None,
    ) -> Camera:
        """Change a camera; `expected` is the version that the caller has read.

        An address without credentials, as the API shows it, leaves the stored address unchanged.
        Callers of further tenants have a `check`, and their new addresses restrict the camera.

        Raises:
            FleetNotFound: there is none with this id.
            FleetConflict: its version is not `expected`, or the configuration file declares it.
            InvalidFleetRequest: a value is not valid.
        """
        if check is not None:
            await self.check_change(tenant, camera, change, check)
        rows = self._camera_rows
        async with tenant_transaction(self._database, tenant) as transaction:
            row = await lock_camera_row(transaction, tenant, camera)
            _check_changeable(row, expected)
            wanted = rows.restrict(row, rows.apply_change(row, change), by_tenant=bool(check))
            await self._store(transaction, row, wanted, declared=False, actor=actor)
            return camera_from_row(await lock_camera_row(transaction, tenant, camera))

    async def check_change(
        self, tenant: str, camera: str, change: CameraChange, check: AddressCheck
    ) -> None:
        """Check the new addresses of a change; outside a transaction, as names are looked up."""
        row = await self._read_row(tenant, camera)
        wanted = self._camera_rows.apply_change(row, change)
        if not row["declared"] and self._camera_rows.new_addresses(row, wanted):
            await check((wanted.url, wanted.detect_url))

    async def remove_camera(
        self, tenant: str, camera: str, *, actor: str, expected: int | None = None
    ) -> None:
        """Remove a camera; its footage stays until its retention ends.

        Raises:
            FleetNotFound: there is none with this id.
            FleetConflict: its version is not `expected`, or the configuration file declares it.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            row = await lock_camera_row(transaction, tenant, camera)
            _check_changeable(row, expected)
            await _append(transaction, row, CAMERA_REMOVED, {}, actor)

    async def restore_camera(
        self,
        tenant: str,
        camera: str,
        version: int,
        *,
        actor: str,
        check: AddressCheck | None = None,
    ) -> Camera:
        """Give a changed or removed camera the settings of an earlier version again.

        Raises:
            FleetNotFound: the API never stored this version.
            FleetConflict: the configuration file declares the camera.
        """
        aggregate = f"camera/{camera}"
        async with tenant_transaction(self._database, tenant) as transaction:
            last = await transaction.fetchval(_SQL["last_version"], tenant, aggregate)
            data = await transaction.fetchval(_SQL["camera_version"], tenant, aggregate, version)
            if data is None or data["declared"]:
                raise FleetNotFound(f"camera {camera!r} has no version {version} to restore")
            if row := await transaction.fetchrow(_SQL["camera"], tenant, camera):
                _check_changeable(row, None)
        if check is not None:  # another tenant may have a camera at the old address by now
            wanted = self._camera_rows.from_event(tenant, camera, data)
            if self._camera_rows.new_addresses(row, wanted):
                await check((wanted.url, wanted.detect_url))
            wanted = self._camera_rows.restrict(row, wanted, by_tenant=True)
            data = self._camera_rows.event_data(tenant, wanted, declared=False)
        async with tenant_transaction(self._database, tenant) as transaction:
            kind = CAMERA_CHANGED if row else CAMERA_ADDED
            await append_event(
                transaction, tenant, aggregate, kind, data, actor=actor, version=last + 1
            )
            return camera_from_row(await lock_camera_row(transaction, tenant, camera))

    async def set_declared_cameras(
        self,
        tenant: str,
        cameras: Sequence[CameraInput],
        *,
        actor: str,
        fate_of: UndeclaredFate = lambda _: "remove",
    ) -> None:
        """Replace the tenant's declared cameras.

        A declaration replaces a camera with the same id. Cameras that are no longer declared are
        removed, unless `fate_of` says otherwise; cameras that were never declared stay.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            before = {
                row["id"] for row in await transaction.fetch(_SQL["declared_cameras"], tenant)
            }
            for camera in cameras:
                row = await transaction.fetchrow(_SQL["camera"], tenant, camera.id)
                if row is None:
                    data = self._camera_rows.event_data(tenant, camera, declared=True)
                    await append_event(
                        transaction, tenant, f"camera/{camera.id}", CAMERA_ADDED, data, actor=actor
                    )
                else:
                    await self._store(transaction, row, camera, declared=True, actor=actor)
            for vanished in sorted(before - {camera.id for camera in cameras}):
                row = await lock_camera_row(transaction, tenant, vanished)
                fate = fate_of(CameraKey(tenant, vanished))
                if fate == "remove":
                    await _append(transaction, row, CAMERA_REMOVED, {}, actor)
                elif fate == "release":
                    # A device, a file or a lost address cannot be a camera of the API.
                    with suppress(InvalidFleetRequest, DecryptionFailed):
                        same = self._camera_rows.apply_change(row, CameraChange())
                        await self._store(transaction, row, same, declared=False, actor=actor)

    async def _read_row(self, tenant: str, camera: str) -> Row:
        async with tenant_transaction(self._database, tenant) as transaction:
            return await lock_camera_row(transaction, tenant, camera)

    async def _store(
        self, transaction: Transaction, row: Row, wanted: CameraInput, *, declared: bool, actor: str
    ) -> None:
        """Append an event if the camera changes."""
        if not self._camera_rows.is_unchanged(row, wanted) or row["declared"] != declared:
            data = self._camera_rows.event_data(row["tenant"], wanted, declared=declared)
            await _append(transaction, row, CAMERA_CHANGED, data, actor)


def _check_changeable(row: Row, expected: int | None) -> None:
    """Refuse to change a declared camera, or another version than `expected`."""
    if row["declared"]:
        raise FleetConflict(
            f"camera {row['id']!r} is declared in the configuration file: change it there"
        )
    if expected is not None and row["version"] != expected:
        raise FleetConflict(
            f"camera {row['id']!r} has version {row['version']}, not {expected}: "
            "read it again and repeat"
        )


async def _append(
    transaction: Transaction, row: Row, kind: str, data: Mapping[str, object], actor: str
) -> None:
    """Append the next version of a stored camera."""
    aggregate, version = f"camera/{row['id']}", row["version"] + 1
    await append_event(
        transaction, row["tenant"], aggregate, kind, data, actor=actor, version=version
    )
