"""Passkeys (WebAuthn). A challenge is a signed text, so the server stores only used ones.

Signature counters are not checked: synchronised passkeys have none, and sign-in needs no database.
"""

import asyncio
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from kilocam.core import now_us
from kilocam.fleet import InvalidField, Principal, Unauthenticated
from kilocam.fleet.accounts.directory import UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.user import Passkey, User

MAX_PASSKEYS = 20
_CHALLENGE_US = 300_000_000


class Passkeys:
    """Adds and checks passkeys. `credential` is a browser's `PublicKeyCredential` as JSON.

    A passkey works only on the origin at which it was added. The library is imported on first use,
    because it delays the start.
    """

    def __init__(self, directory: UserDirectory, sessions: SessionManager) -> None:
        self._directory = directory
        self._sessions = sessions

    def challenge(self) -> str:
        """A text for the authenticator to sign, once and within five minutes."""
        claims = {"id": secrets.token_hex(16)}
        return self._sessions.sign("passkey", claims, now_us() + _CHALLENGE_US)

    async def user_handle(self, tenant: str, user_id: str) -> str:
        """The user handle for the passkeys of a user (WebAuthn section 14.6.1).

        It is random: an authenticator keeps one passkey for each site and handle, and users of
        two tenants can have the same name and id.
        """

        def edit(user: User) -> User:
            return user.replace(passkey_handle=user.passkey_handle or secrets.token_urlsafe(32))

        return (await self._directory.change(tenant, user_id, edit)).passkey_handle

    async def add(
        self, tenant: str, user_id: str, name: str, challenge: str, credential: dict[str, Any]
    ) -> User:
        """Add a passkey to a user who is signed in."""
        from webauthn import helpers, verify_registration_response

        with _refusal():
            parsed = helpers.parse_registration_credential_json(credential)
            origin = helpers.parse_client_data_json(parsed.response.client_data_json).origin
            verified = verify_registration_response(
                credential=parsed, **_expected(challenge, origin)
            )
        await self._use(challenge)
        passkey = Passkey(
            id=helpers.bytes_to_base64url(verified.credential_id),
            public_key=helpers.bytes_to_base64url(verified.credential_public_key),
            name=name,
            origin=origin,
        )

        def edit(user: User) -> User:
            if len(user.passkeys) >= MAX_PASSKEYS:
                raise InvalidField("name", f"you have {MAX_PASSKEYS} passkeys: remove one first")
            return user.replace(passkeys=(*user.passkeys, passkey))

        return await self._directory.change(tenant, user_id, edit)

    async def sign_in(self, challenge: str, credential: dict[str, Any]) -> Principal:
        """Check a signature."""
        from webauthn import helpers, verify_authentication_response

        with _refusal():
            parsed = helpers.parse_authentication_credential_json(credential)
            tenant, user, passkey = self._find(
                (parsed.response.user_handle or b"").decode(), parsed.id
            )
            verify_authentication_response(
                credential=parsed,
                credential_public_key=helpers.base64url_to_bytes(passkey.public_key),
                credential_current_sign_count=0,
                **_expected(challenge, passkey.origin),
            )
        await self._use(challenge)
        return self._directory.admit(tenant, user.id, user.stamp)

    def _find(self, handle: str, passkey_id: str) -> tuple[str, User, Passkey]:
        """Passkeys that were made without `user_handle` have the id of their user as handle."""
        for tenant in self._directory.tenants():
            for user in self._directory.users(tenant).values():
                for passkey in user.passkeys:
                    if passkey.id == passkey_id and handle in {user.passkey_handle, user.id} - {""}:
                        return tenant, user, passkey
        raise Unauthenticated("this passkey is unknown here: sign in with your password")

    async def _use(self, challenge: str) -> None:
        name = self._sessions.read("passkey", challenge)["id"]
        if not await asyncio.to_thread(self._sessions.use_once, name):
            raise Unauthenticated("this answer of the passkey was used already: try again")


def _expected(challenge: str, origin: str) -> dict[str, Any]:
    return {
        "expected_challenge": challenge.encode(),
        "expected_origin": origin,
        "expected_rp_id": urlsplit(origin).hostname or "",
        "require_user_verification": True,
    }


@contextmanager
def _refusal() -> Iterator[None]:
    from webauthn.helpers.exceptions import WebAuthnException

    try:
        yield
    except WebAuthnException, ValueError, LookupError, TypeError, AttributeError:
        raise InvalidField("credential", "the passkey's answer is not valid: try again") from None
