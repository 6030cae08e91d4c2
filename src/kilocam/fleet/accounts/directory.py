"""The users, camera groups and time zones of all tenants, which every request needs.

They are stored in the database. A copy in memory and in a file lets people sign in while it is
away. A change applies at once, also on other API servers; without the queue they need up to 30 s.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, tzinfo
from pathlib import Path

from pydantic import BaseModel, TypeAdapter

from kilocam.core import now_us
from kilocam.core.background import wait_for_event
from kilocam.core.errors import skip_partial_outage
from kilocam.core.failures import task_failure
from kilocam.core.files import write_atomic
from kilocam.core.retry import RetryDelay
from kilocam.fleet import (
    DEFAULT_TENANT,
    CameraDetails,
    Document,
    Fleet,
    FleetConflict,
    FleetError,
    FleetNotFound,
    Forbidden,
    Principal,
    Unauthenticated,
)
from kilocam.fleet.accounts.user import (
    EXTERNAL_KINDS,
    REFUSED_US,
    RemovedUser,
    User,
    external_user_id,
    list_successive_ids,
    printable_name,
)
from kilocam.fleet.time_zone import ChosenTimeZone

_REFRESH_S = 30
_RECHECK_S = 1.0
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class IngressVisitor:
    """A user of Home Assistant, as its ingress describes the user."""

    id: str
    name: str
    administers_home: bool = False


class _TenantCopy(BaseModel):
    users: dict[str, User] = {}
    removed: dict[str, RemovedUser] = {}
    cameras: dict[str, CameraDetails] = {}
    time_zone: ChosenTimeZone = ChosenTimeZone()


class _InstallationClaim(Document):
    KIND = "installation-claim"

    user: str


_FILE = TypeAdapter(dict[str, _TenantCopy])
_EMPTY = _TenantCopy()


class UserDirectory:
    """Reads from the copy, and writes through to the database; `file` stores the copy.

    Attributes:
        share: tells other API servers that a tenant has changed; None if there are no others.
        on_administrator: gets the tenant and the id of each user who becomes an administrator.
        loaded: set once all tenants have been read.
        default_zone: the time zone of tenants that have not chosen one.
    """

    def __init__(self, fleet: Fleet, file: Path, default_zone: tzinfo = UTC) -> None:
        self.default_zone = default_zone
        self._fleet = fleet
        self._documents = fleet.documents
        self._file = file
        self._tenants: dict[str, _TenantCopy] = {}
        self._principals: defaultdict[str, dict[str, Principal]] = defaultdict(dict)
        self._refreshing = asyncio.Lock()
        self._is_saved = True
        self._rechecks: dict[str, asyncio.Task[None]] = {}
        self._reads: dict[str, asyncio.Event] = {}
        self.share: Callable[[str], Awaitable[None]] | None = None
        self.on_administrator: Callable[[str, str], Awaitable[None]] | None = None
        self.loaded = asyncio.Event()
        try:
            with suppress(FileNotFoundError):
                self._tenants = _FILE.validate_json(file.read_bytes())
        except OSError, ValueError:
            _log.error("%s cannot be read: users can sign in once the database answers", file)

    def tenants(self) -> list[str]:
        """The tenants that have users."""
        return [tenant for tenant, copy in self._tenants.items() if copy.users]

    def users(self, tenant: str) -> Mapping[str, User]:
        """The users of a tenant by id."""
        return self._tenants.get(tenant, _EMPTY).users

    def kept_out(self, tenant: str) -> list[RemovedUser]:
        """The removed users whom another server would sign in again."""
        removed = self._tenants.get(tenant, _EMPTY).removed
        return [each for each in removed.values() if each.is_kept_out]

    def present_id(self, tenant: str, first_id: str) -> str:
        """The id that the user of a name has, or gets: those of removed users are left out."""
        return list_successive_ids(first_id, self._tenants.get(tenant, _EMPTY).removed)[-1]

    async def external_id(self, tenant: str, first_id: str) -> str:
        """Like `present_id` for a user of another server; only a stranger needs the database.

        Raises:
            Forbidden: the user was removed, and has not been let in again.
        """
        if (id_ := self.present_id(tenant, first_id)) in self.users(tenant):
            return id_
        await self.reload(tenant)
        removed = self._tenants.get(tenant, _EMPTY).removed
        *earlier, id_ = list_successive_ids(first_id, removed)
        if earlier and removed[earlier[-1]].is_kept_out and id_ not in self.users(tenant):
            raise Forbidden(
                "this user was removed: ask an administrator of Kilocam to let you in again"
            )
        return id_

    def cameras(self, tenant: str) -> Mapping[str, CameraDetails]:
        """Names and groups of the cameras that have any."""
        return self._tenants.get(tenant, _EMPTY).cameras

    def groups(self, tenant: str, camera: str) -> tuple[str, ...]:
        """The groups of a camera."""
        details = self.cameras(tenant).get(camera)
        return details.groups if details else ()

    def zone(self, tenant: str) -> tzinfo:
        """The time zone of a tenant."""
        return self._tenants.get(tenant, _EMPTY).time_zone.zone_or(self.default_zone)

    def principal(self, tenant: str, user_id: str) -> Principal | None:
        """The present permissions of a user, for messages, links and operations.

        None if the user is removed, disabled, without a role, or not confirmed by the provider.
        """
        user = self.users(tenant).get(user_id)
        if user is None or not (user.enabled and user.has_role and user.is_confirmed(now_us())):
            return None
        return self._permissions(tenant, user)

    def is_paused(self, tenant: str, subject: str) -> bool:
        """Whether the sessions of a token pause, and the invitations by a token or a user.

        They need the OpenID provider to confirm their maker as an administrator.
        """
        kind, _, id_ = subject.partition("/")
        if kind == "token":
            return self._fleet.tokens.is_paused(tenant, id_)
        user = self.users(tenant).get(id_) if kind == "user" else None
        if user is None or user.kind != "oidc":
            return False
        return user.role != "admin" or not user.is_confirmed(now_us())

    def token_makers(self, tenant: str) -> set[str]:
        """The ids of the users of the OpenID provider who have tokens."""
        return self._fleet.tokens.makers(tenant)

    def _permissions(self, tenant: str, user: User) -> Principal:
        known = self._principals[tenant]
        if user.id not in known:
            known[user.id] = user.principal(tenant, self.cameras(tenant).values())
        return known[user.id]

    async def load_principal(self, tenant: str, user_id: str) -> Principal | None:
        """Like `principal`, also for a user whom this process has not read yet."""
        if self.principal(tenant, user_id) is None:
            await self.reload(tenant)
        return self.principal(tenant, user_id)

    def admit(self, tenant: str, user_id: str, stamp: str) -> Principal:
        """The permissions for a session with this stamp; raises `Unauthenticated`."""
        user = self.users(tenant).get(user_id)
        if user is None or not user.enabled:
            raise Unauthenticated("this user is disabled or removed: ask an administrator")
        if user.stamp != stamp or user.confirmed_until_us == REFUSED_US:
            raise Unauthenticated("this session was ended: sign in again")
        return self._permissions(tenant, user)

    async def admit_from_ingress(self, visitor: IngressVisitor) -> Principal:
        """The permissions of a user of Home Assistant; only the first visit needs the database.

        A new user gets no role, except for the first administrator.

        Raises:
            Forbidden: the user is removed or disabled, or has no role yet.
        """
        id_ = await self.external_id(DEFAULT_TENANT, external_user_id("ingress", visitor.id))
        if id_ not in self.users(DEFAULT_TENANT):
            user = User(id=id_, kind="ingress", name=printable_name(visitor.name) or visitor.id)
            with suppress(FleetConflict):  # another request of the same page has added it
                await self.add(DEFAULT_TENANT, user, actor="ingress")
            await self.reload(DEFAULT_TENANT)
        user = self.users(DEFAULT_TENANT)[id_]
        if not user.enabled:
            raise Forbidden("this user is disabled: ask an administrator of Kilocam")
        if not user.has_role and visitor.administers_home and await self._claim_installation(id_):
            await self.change(
                DEFAULT_TENANT, id_, lambda e: e.replace(role="admin", is_first_administrator=True)
            )
        if (principal := self.principal(DEFAULT_TENANT, id_)) is not None:
            return principal
        if not self._has_administrator():
            raise Forbidden(
                "Kilocam is not set up yet: ask an administrator of Home Assistant to open it. If "
                "you are one, update the Supervisor"
            )
        raise Forbidden(
            "you have no cameras yet: ask an administrator of Kilocam to choose them in "
            "Settings → Users"
        )

    def _has_administrator(self) -> bool:
        """A disabled administrator counts."""
        return any(
            e.role == "admin" for copy in self._tenants.values() for e in copy.users.values()
        )

    async def _claim_installation(self, user_id: str) -> bool:
        """Whether a user is the first administrator; the database decides between several."""
        if not self._has_administrator():
            await self.reload_all()
        if self._has_administrator():
            return False
        claim = _InstallationClaim(id="first", user=user_id)
        return await self._documents.change_or(DEFAULT_TENANT, claim, lambda old: old) == claim

    async def add(self, tenant: str, user: User, *, actor: str) -> None:
        """Add a user, and the tenant if it is new; raises `FleetConflict`."""
        await self._fleet.ensure_tenant(tenant, actor=actor)
        await self._documents.put(tenant, user, replace=False)
        await self.refresh(tenant)
        await self._report_administrator(tenant, None, user)

    async def change(self, tenant: str, user_id: str, edit: Callable[[User], User]) -> User:
        """Replace a user by the result of `edit`."""
        before = self.users(tenant).get(user_id)
        user = await self._documents.change(tenant, User, user_id, edit)
        await self.refresh(tenant)
        await self._report_administrator(tenant, before or user, user)
        return user

    async def _report_administrator(self, tenant: str, before: User | None, user: User) -> None:
        is_new = user.role == "admin" and (before is None or before.role != "admin")
        if is_new and self.on_administrator is not None:
            await self.on_administrator(tenant, user.id)

    async def remove(self, tenant: str, user_id: str) -> User:
        """Remove a user and everything that the user owns; raises `FleetNotFound`."""
        user = await self._documents.get(tenant, User, user_id)
        removed = RemovedUser(id=user_id, kind=user.kind, removed_us=now_us())
        if user.kind in EXTERNAL_KINDS:
            removed = removed.replace(name=user.name, is_kept_out=True)
        await self._documents.remove_owned(tenant, f"user/{user_id}")
        await self._documents.exchange(tenant, user, removed)
        await self.refresh(tenant)
        return user

    async def readmit(self, tenant: str, user_id: str) -> RemovedUser:
        """Let a removed user of another server come again, as a new user.

        Raises:
            FleetNotFound: no user with this id was removed.
        """
        removed = await self._documents.get(tenant, RemovedUser, user_id)
        await self._documents.put(tenant, removed.replace(name="", is_kept_out=False))
        await self.refresh(tenant)
        return removed

    async def run(self) -> None:
        """Follow the changes of other processes, until cancelled."""
        retry = RetryDelay(_log, "reading users", first_s=1, longest_s=10)
        await retry.repeat(self.reload_all, every_s=_REFRESH_S)

    async def reload_all(self) -> None:
        """Read all tenants again."""
        for tenant in {*self._tenants, *await self._fleet.tenant_ids()}:
            with skip_partial_outage():
                await self.reload(tenant)
        self.loaded.set()

    async def refresh(self, tenant: str) -> None:
        """Apply a change of a tenant's users or camera groups, on all API servers."""
        if self.share is None:
            await self.reload(tenant)
        else:
            await asyncio.gather(self.reload(tenant), self.share(tenant))

    async def recheck(self, tenant: str) -> None:
        """Read a tenant before a session is refused: another server may have just changed its user.

        It reads once a second at most, and waits no longer.
        """
        if self.share is None:
            return
        if tenant not in self._rechecks:
            self._reads[tenant] = asyncio.Event()
            self._rechecks[tenant] = asyncio.create_task(self._recheck(tenant))
        await wait_for_event(self._reads[tenant], _RECHECK_S)

    async def _recheck(self, tenant: str) -> None:
        try:
            with suppress(FleetError):
                await self.reload(tenant)
            self._reads[tenant].set()
            await asyncio.sleep(_RECHECK_S)
        finally:
            del self._rechecks[tenant], self._reads[tenant]

    async def reload(self, tenant: str) -> None:
        """Read the users and camera groups of a tenant again."""
        async with self._refreshing:  # an older answer must not replace a newer one
            copy = _TenantCopy()
            with suppress(FleetNotFound):
                copy.users = {e.id: e for e in await self._documents.list(tenant, User)}
                copy.removed = {e.id: e for e in await self._documents.list(tenant, RemovedUser)}
                copy.cameras = {e.id: e for e in await self._documents.list(tenant, CameraDetails)}
                copy.time_zone = await self._documents.get_or(tenant, ChosenTimeZone())
                if any(each.kind == "oidc" for each in copy.users.values()):
                    await self._fleet.tokens.reload_makers(tenant)
            if copy != self._tenants.get(tenant, _EMPTY) or not self._is_saved:
                self._tenants[tenant] = copy
                self._principals.pop(tenant, None)
                await asyncio.to_thread(self._save, _FILE.dump_json(self._tenants))

    def _save(self, content: bytes) -> None:
        failure = task_failure("storing the copy of users", "disks")
        try:
            write_atomic(self._file, content)
            self._is_saved = True
            failure.clear()
        except OSError as error:
            failure.report(f"{self._file}: {error.strerror}; free disk space there")
            if self._is_saved:
                _log.error("%s: %s; free disk space there", self._file, error.strerror)
            self._is_saved = False
            with suppress(OSError):  # after a restart, the old file would admit removed users
                self._file.unlink()
