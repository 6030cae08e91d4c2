"""Endpoints of administrators on users."""

from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import Field

from kilocam.alerts.notifications import Inbox
from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.accounts.tokens import TokenOut, token_out
from kilocam.core import format_time, now_us
from kilocam.core.types.api_model import ApiModel, Nothing, OneObject, WholeList
from kilocam.events.cases.store import CaseStore
from kilocam.fleet import DEFAULT_TENANT, DisplayName, FleetConflict, InvalidField, Role, random_id
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts import (
    Credentials,
    Grant,
    RemovedUser,
    User,
    UserDirectory,
    UserRole,
    user_id,
)
from kilocam.fleet.accounts.access_revoker import AccessRevoker


class Permissions(ApiModel):
    """The roles of a user."""

    role: Annotated[UserRole | None, Field(description="For all cameras. Null: only `grants`.")] = (
        None
    )
    grants: Annotated[tuple[Grant, ...], Field(max_length=20)] = ()


class InviteUser(Permissions):
    """A new user."""

    name: Annotated[DisplayName, Field(description="The name to sign in with.")]
    kind: Annotated[
        Literal["person", "screen"],
        Field(description="A wall `screen` has no password and sees only live pictures."),
    ] = "person"


class ChangeUser(Permissions, OneObject):
    """Changed fields of a user; all others stay."""

    enabled: Annotated[
        bool, Field(description="False also ends the user's sessions, tokens and invitations.")
    ] = True


class PasskeyOut(ApiModel):
    """A passkey."""

    id: str
    name: str


class UserOut(ApiModel):
    """A user without secrets."""

    id: str
    name: str
    kind: Annotated[
        str,
        Field(
            description="`person`, `screen`, `oidc` from the provider, or `ingress` from Home "
            "Assistant."
        ),
    ]
    role: UserRole | None
    grants: list[Grant]
    enabled: bool
    confirmed: Annotated[
        bool,
        Field(
            description="False: the provider does not confirm this user. Messages and links pause "
            "until the next sign-in."
        ),
    ]
    uses_codes: bool
    passkeys: list[PasskeyOut]
    invited_until: Annotated[str | None, Field(description="End of an unused invitation.")]


class UserList(WholeList[UserOut]):
    """All users, by name."""


class RemovedUserOut(ApiModel):
    """A removed user of the provider or of Home Assistant, who is kept out."""

    id: str
    name: str
    kind: str
    removed: str


class RemovedUserList(WholeList[RemovedUserOut]):
    """The users who are kept out, by name."""


class UserTokenList(WholeList[TokenOut]):
    """The valid tokens that a user has made, oldest first."""


class InvitationOut(UserOut):
    """A user with an invitation, which only this answer shows."""

    link: Annotated[str, Field(description="Works once. Relative to the server's address.")]


@dataclass(eq=False, repr=False)
class UserEndpoints(EndpointSet):
    """The endpoints on users."""

    users: UserDirectory
    credentials: Credentials
    inbox: Inbox
    cases: CaseStore
    rules: StoredRules
    revoker: AccessRevoker

    @endpoint(
        name="list_users",
        summary="List the users.",
        method="GET",
        path="/v1/users",
        needs=Role.ADMIN,
    )
    async def list(self, caller: Caller, _given: Nothing) -> UserList:
        """All users."""
        users = sorted(self.users.users(caller.tenant).values(), key=lambda e: e.name.casefold())
        return UserList(items=[user_out(each) for each in users])

    @endpoint(
        name="invite_user",
        summary="Add a user or a wall screen, and get the invitation.",
        method="POST",
        path="/v1/users",
        needs=Role.ADMIN,
        status=201,
    )
    async def invite(self, caller: Caller, given: InviteUser) -> InvitationOut:
        """A new user."""
        await self.users.reload(caller.tenant)  # another server may have just removed a namesake
        id_ = self.users.present_id(caller.tenant, user_id(given.name))
        user = _check_permissions(User(id=id_, **dict(given)))
        try:
            await self.users.add(caller.tenant, user, actor=caller.actor)
        except FleetConflict:
            raise InvalidField("name", "a user has this name already: choose another") from None
        return await self.renew_invitation(caller, OneObject(id=user.id))

    @endpoint(
        name="renew_invitation",
        summary="Invite a user again, also to reset a password.",
        method="POST",
        path="/v1/users/{id}/invitation",
        needs=Role.ADMIN,
        status=201,
    )
    async def renew_invitation(self, caller: Caller, given: OneObject) -> InvitationOut:
        """A link with the secret in its fragment, which reaches no log of a server."""
        user, invitation = await self.credentials.invite(
            caller.tenant,
            given.id,
            actor=caller.actor,
            is_first_administrator=self._is_first(caller, given.id),
        )
        return InvitationOut(**dict(user_out(user)), link=f"/#/invitation/{invitation}")

    def _is_first(self, caller: Caller, id_: str) -> bool:
        """Whoever holds an invitation can take the account, so it gives no right that they lack."""
        if caller.tenant != DEFAULT_TENANT or not caller.manages_installation:
            return False
        users = self.users.users(caller.tenant).values()
        admins = {each.id: each for each in users if each.role == "admin" and each.enabled}
        return id_ in admins and not any(
            each.is_first_administrator for each in admins.values() if each.id != id_
        )

    @endpoint(
        name="change_user",
        summary="Change the permissions of a user, or disable the user.",
        method="PATCH",
        path="/v1/users/{id}",
        needs=Role.ADMIN,
    )
    async def change(self, caller: Caller, given: ChangeUser) -> UserOut:
        """Change a user; open sessions get the new permissions."""
        _refuse_self(caller, given.id)
        changes = {name: getattr(given, name) for name in given.model_fields_set}

        def edit(user: User) -> User:
            changed = user.replace(**changes, stamp=user.stamp if given.enabled else random_id())
            if (changed.role, changed.grants) == (user.role, user.grants):
                return changed
            if user.kind == "oidc":
                raise InvalidField("role", "the provider's groups decide this: change them there")
            return changed if user.kind == "ingress" else _check_permissions(changed)

        before = self.users.users(caller.tenant).get(given.id)
        user = await self.users.change(caller.tenant, given.id, edit)
        if not given.enabled or ("role" in changes and user.role != "admin"):
            was_admin = (before or user).role == "admin"
            await self.revoker.revoke_made_by(
                caller.tenant, given.id, actor=caller.actor, was_admin=was_admin
            )
        return user_out(user)

    @endpoint(
        name="list_user_tokens",
        summary="List the tokens that end when a user is demoted, disabled or removed.",
        method="GET",
        path="/v1/users/{id}/tokens",
        needs=Role.ADMIN,
    )
    async def list_tokens(self, caller: Caller, given: OneObject) -> UserTokenList:
        """Those that the user has made, also by means of other tokens."""
        tokens = await self.revoker.tokens.list_made_by(caller.tenant, f"user/{given.id}")
        return UserTokenList(items=[token_out(e) for e in tokens if e.revoked_us is None])

    @endpoint(
        name="remove_user",
        summary="Remove a user with private layouts, rules, links, tokens and invitations.",
        method="DELETE",
        path="/v1/users/{id}",
        needs=Role.ADMIN,
        status=204,
    )
    async def remove(self, caller: Caller, given: OneObject) -> UserOut:
        """Remove a user; the result is for the audit log."""
        _refuse_self(caller, given.id)
        return user_out(await self.remove_user(caller.tenant, given.id, actor=caller.actor))

    async def remove_user(self, tenant: str, id_: str, *, actor: str) -> User:
        """The user is disabled first and deleted last, so a second call completes a broken one."""
        subject = f"user/{id_}"
        user = await self.users.change(tenant, id_, lambda user: user.replace(enabled=False))
        await self.revoker.revoke_made_by(tenant, id_, actor=actor, was_admin=user.role == "admin")
        await self.cases.remove_links(tenant, subject)
        for watch in (await self.rules.load(tenant)).all:
            if watch.condition.owner == subject:
                await self.rules.remove(tenant, watch.condition)
        await self.inbox.clear(tenant, subject)
        return await self.users.remove(tenant, id_)

    @endpoint(
        name="list_removed_users",
        summary="List the removed users of the provider and of Home Assistant, who are kept out.",
        method="GET",
        path="/v1/removed-users",
        needs=Role.ADMIN,
    )
    async def list_removed(self, caller: Caller, _given: Nothing) -> RemovedUserList:
        """Other users need a new invitation anyway."""
        removed = sorted(self.users.kept_out(caller.tenant), key=lambda e: e.name.casefold())
        return RemovedUserList(items=[_removed_out(each) for each in removed])

    @endpoint(
        name="readmit_user",
        summary="Let a removed user sign in again, as a new user.",
        method="DELETE",
        path="/v1/removed-users/{id}",
        needs=Role.ADMIN,
        status=204,
    )
    async def readmit(self, caller: Caller, given: OneObject) -> RemovedUserOut:
        """The result is for the audit log."""
        return _removed_out(await self.users.readmit(caller.tenant, given.id))


def _removed_out(user: RemovedUser) -> RemovedUserOut:
    return RemovedUserOut(
        id=user.id, name=user.name, kind=user.kind, removed=format_time(user.removed_us)
    )


def _refuse_self(caller: Caller, id_: str) -> None:
    if caller.principal.user == id_:
        raise InvalidField("role", "you would lock yourself out: ask another administrator")


def _check_permissions(user: User) -> User:
    if user.role is None and not any(each.groups or each.cameras for each in user.grants):
        raise InvalidField("grants", "this user would see nothing: choose a role or some cameras")
    if user.kind == "screen" and {user.role, *(e.role for e in user.grants)} - {None, "viewer"}:
        raise InvalidField("role", "a wall screen only watches: choose the role viewer")
    return user


def user_out(user: User) -> UserOut:
    """A user in the form of the API."""
    return UserOut(
        id=user.id,
        name=user.name,
        kind=user.kind,
        role=user.role,
        grants=list(user.grants),
        enabled=user.enabled,
        confirmed=user.is_confirmed(now_us()),
        uses_codes=bool(user.code_key),
        passkeys=[PasskeyOut(id=each.id, name=each.name) for each in user.passkeys],
        invited_until=format_time(user.invited_until_us) if user.invitation_hash else None,
    )
