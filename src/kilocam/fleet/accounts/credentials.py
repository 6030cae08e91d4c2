"""Invitations, and sign-in with a password and a one-time code."""

import asyncio
import base64
import hmac
import secrets

from kilocam.core import DAY_US, Clock, SystemClock
from kilocam.fleet import (
    AddressCipher,
    InvalidField,
    Principal,
    Unauthenticated,
    hash_secret,
    random_id,
)
from kilocam.fleet.accounts.directory import UserDirectory
from kilocam.fleet.accounts.passwords import (
    code_generator,
    find_code_step,
    hash_password,
    verify_password,
)
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.user import EXTERNAL_KINDS, User, user_id

INVITATION_US = 7 * DAY_US


class Credentials:
    """Sets and checks the secrets of users."""

    def __init__(
        self,
        directory: UserDirectory,
        sessions: SessionManager,
        cipher: AddressCipher,
        clock: Clock | None = None,
    ) -> None:
        self._directory = directory
        self._sessions = sessions
        self._cipher = cipher
        self._clock = clock or SystemClock()

    async def invite(
        self, tenant: str, id_: str, *, actor: str, is_first_administrator: bool = False
    ) -> tuple[User, str]:
        """A new invitation for a user. Accepting it replaces all of the user's secrets."""
        secret = secrets.token_urlsafe(24)

        def edit(user: User) -> User:
            if user.kind in EXTERNAL_KINDS:
                raise InvalidField("id", "this user signs in at the provider: change it there")
            until_us = self._clock.wall_us() + INVITATION_US
            return user.replace(
                invitation_hash=hash_secret(secret),
                invited_until_us=until_us,
                invited_by=actor,
                is_first_administrator=is_first_administrator,
            )

        return await self._directory.change(tenant, id_, edit), f"{tenant}.{id_}.{secret}"

    def find_invited(self, invitation: str) -> tuple[str, User]:
        """Tenant and user of a valid invitation; raises `Unauthenticated`."""
        tenant, id_, *_ = f"{invitation}.".split(".")
        user = self._check_invitation(self._directory.users(tenant).get(id_), invitation)
        if self._directory.is_paused(tenant, user.invited_by):
            raise Unauthenticated(
                "this invitation is paused until its maker signs in again: ask for a new one"
            )
        return tenant, user

    def _check_invitation(self, user: User | None, invitation: str) -> User:
        given = hash_secret(invitation.rpartition(".")[2])
        if user is None or not hmac.compare_digest(user.invitation_hash, given):
            raise Unauthenticated(
                "this invitation was used or replaced, or is incomplete: ask for a new one"
            )
        if user.invited_until_us <= self._clock.wall_us():
            raise Unauthenticated("this invitation has expired: ask for a new one")
        return user

    async def accept(self, invitation: str, password: str) -> Principal:
        """Use an invitation, once. Wall screens get no password."""
        tenant, user = self.find_invited(invitation)
        stored = "" if user.kind == "screen" else await asyncio.to_thread(hash_password, password)

        def edit(user: User) -> User:
            return self._check_invitation(user, invitation).replace(
                password_hash=stored,
                code_key="",
                passkeys=(),
                stamp=random_id(),
                invitation_hash="",
                invited_until_us=0,
            )

        user = await self._directory.change(tenant, user.id, edit)
        return self._directory.admit(tenant, user.id, user.stamp)

    async def sign_in(self, tenant: str, name: str, password: str, code: str) -> Principal:
        """Check a password, and the one-time code of a user who has turned codes on.

        Raises:
            Unauthenticated: name or password is wrong.
            InvalidField: the code is missing or wrong.
        """
        user = self._directory.users(tenant).get(self._directory.present_id(tenant, user_id(name)))
        stored = user.password_hash if user else ""
        if not await asyncio.to_thread(verify_password, password, stored) or user is None:
            raise Unauthenticated(
                "name or password is wrong: try again, or ask an administrator for an invitation"
            )
        if user.code_key:
            key = self._cipher.unseal(user.code_key, f"{tenant}/user/{user.id}")
            step = self._check_code(key, code)
            if not await asyncio.to_thread(self._sessions.use_once, f"code {user.stamp} {step}"):
                raise InvalidField("code", "this code was used already: wait for the next one")
        return self._directory.admit(tenant, user.id, user.stamp)

    async def confirm(self, user: User, password: str) -> None:
        """Check the password again, so that an unattended browser cannot change secrets."""
        if not await asyncio.to_thread(verify_password, password, user.password_hash):
            raise InvalidField("current_password", "this is not your password: type it again")

    async def set_password(self, tenant: str, id_: str, password: str) -> None:
        """Set a password, and end all sessions of the user."""
        stored = await asyncio.to_thread(hash_password, password)
        await self._directory.change(
            tenant, id_, lambda user: user.replace(password_hash=stored, stamp=random_id())
        )

    def propose_code_key(self, user: User) -> tuple[str, str]:
        """A new key for an authenticator app: in base 32, and as the URI for a QR code."""
        key = secrets.token_bytes(20)
        uri = code_generator(key).get_provisioning_uri(user.name, "Kilocam")
        return base64.b32encode(key).decode(), uri

    async def set_code_key(self, tenant: str, id_: str, key: str, code: str) -> User:
        """Turn codes on, if `code` shows that the app has the key; an empty key turns them off."""
        if key:
            self._check_code(key, code)
        sealed = key and self._cipher.seal(key, f"{tenant}/user/{id_}")
        return await self._directory.change(tenant, id_, lambda user: user.replace(code_key=sealed))

    def _check_code(self, key: str, code: str) -> int:
        if not code:
            raise InvalidField("code", "type the code that your authenticator app shows")
        step = find_code_step(base64.b32decode(key), code, self._clock.wall_us() // 1_000_000)
        if step is None:
            raise InvalidField("code", "the code is wrong: type a new one, and check your clock")
        return step
