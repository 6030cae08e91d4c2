"""Sign-in sessions as signed texts. Checking one needs a key, but no database.

`kcs.<key id>.<base64url of JSON claims>.<base64url of HMAC-SHA256>`; the MAC covers all before it.
The one-time link that `kilocam up` prints has the same format.
"""

import base64
import hmac
import json
import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

from kilocam.core import DAY_US, HOUR_US, Clock, SystemClock
from kilocam.fleet.accounts.revocations import Revocations
from kilocam.fleet.errors import Unauthenticated
from kilocam.fleet.keys.keyring import Keyring, KeyUse
from kilocam.fleet.types import Principal, Role

SESSION_US = 12 * HOUR_US
USER_SESSION_US = 30 * DAY_US
"""Sessions of users are renewed while they are used."""
LINK_US = 600_000_000
_SUBJECT_US = 2 * DAY_US
"""The sessions of a revoked token last 12 hours, and the links of its playlists up to 42."""
_SEAL_BYTES = 16
_PREFIX = "kcs"
_MAX_LENGTH = 1000
Purpose = Literal["session", "link", "passkey", "oidc", "share"]
_EXPIRED: dict[Purpose, str] = {
    "session": "the sign-in has expired: sign in again",
    "link": "the sign-in link has expired: `kilocam link` on the server prints a new one",
    "passkey": "the passkey was confirmed too late: try again",
    "oidc": "the sign-in at the provider took too long: try again",
    "share": "this link has ended: ask its sender for a new one",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class LoginSession:
    """A valid session."""

    id: str
    principal: Principal
    expires_us: int
    limit_us: int | None = None
    """It cannot be renewed beyond this time."""


class SessionManager:
    """Issues and checks sessions and sign-in links.

    Args:
        keyring: the keys that sign them.
        clock: the time, to let them expire.
        spent: used links and ended sessions; by default in memory only.
    """

    def __init__(
        self, keyring: Keyring, clock: Clock | None = None, spent: Revocations | None = None
    ) -> None:
        self._keyring = keyring
        self._clock = clock or SystemClock()
        self.revocations = Revocations(clock=self._clock) if spent is None else spent
        """The used links and ended sessions."""

    def issue(self, principal: Principal, *, until_us: int | None = None) -> str:
        """The cookie of a new session for `principal`; it ends at `until_us` at the latest."""
        return self._make(principal, self._expiry(principal, until_us), "session", until_us)

    def renew(self, session: LoginSession) -> str:
        """A cookie for a user's session with its full lifetime again."""
        principal, limit_us = session.principal, session.limit_us
        expiry_us = self._expiry(principal, limit_us)
        return self._make(principal, expiry_us, "session", limit_us, session.id)

    def _expiry(self, principal: Principal, limit_us: int | None) -> int:
        until_us = self._clock.wall_us() + (USER_SESSION_US if principal.stamp else SESSION_US)
        return until_us if limit_us is None else min(until_us, limit_us)

    def issue_link(
        self, principal: Principal, *, until_us: int | None = None, parent: str = ""
    ) -> str:
        """The secret part of a one-time sign-in link for `principal`.

        Its session ends at `until_us` at the latest. The link ends with the session `parent`.
        """
        return self._make(
            principal, self._clock.wall_us() + LINK_US, "link", until_us, parent=parent
        )

    def verify(self, text: str) -> LoginSession:
        """The session that a cookie holds.

        Raises:
            Unauthenticated: it is not valid, has expired, or was ended.
        """
        session = self._check(text, "session")
        if self.has_ended(session.principal, session.id):
            raise Unauthenticated("this session was ended: sign in again")
        return session

    def has_ended(self, principal: Principal, session: str = "") -> bool:
        """Whether the session with this id was ended, or all sessions of the principal."""
        everywhere = _all_sessions_name(principal.tenant, principal.subject)
        return session in self.revocations or everywhere in self.revocations

    def redeem(self, link: str) -> str:
        """A new session for a one-time link. May block.

        Raises:
            Unauthenticated: the link is not valid, has expired, or was used.
        """
        session = self._check(link, "link")
        if self.has_ended(session.principal, self.read("link", link).get("parent", "")):
            raise Unauthenticated(
                "the maker of this sign-in link has signed out: ask for a new one"
            )
        if not self.revocations.add(session.id, session.expires_us):
            raise Unauthenticated(
                "the sign-in link was used already: `kilocam link` on the server prints a new one"
            )
        return self.issue(session.principal, until_us=session.limit_us)

    def end(self, session: LoginSession) -> None:
        """End a session when its user signs out. May block."""
        # A copy of a user's cookie may have been renewed just now.
        renewed_us = self._expiry(session.principal, None) if session.principal.stamp else 0
        self.revocations.add(session.id, max(session.expires_us, renewed_us))

    def use_once(self, name: str) -> bool:
        """Whether a challenge or code is used for the first time in ten minutes. May block."""
        return self.revocations.add(name, self._clock.wall_us() + LINK_US)

    def end_all(self, tenant: str, subject: str, until_us: int = 0) -> None:
        """End all sessions of a subject, whose token was revoked. May block."""
        until_us = max(until_us, self._clock.wall_us() + _SUBJECT_US)
        self.revocations.add(_all_sessions_name(tenant, subject), until_us)

    def _make(
        self,
        principal: Principal,
        until_us: int,
        purpose: Purpose,
        limit_us: int | None,
        session_id: str = "",
        *,
        parent: str = "",
    ) -> str:
        claims = {
            "id": session_id or secrets.token_hex(8),
            "tenant": principal.tenant,
            "role": principal.role,
            "subject": principal.subject,
            "stamp": principal.stamp,
            "session_until": limit_us,
            **({"parent": parent} if parent else {}),
        }
        return self.sign(purpose, claims, until_us)

    def _check(self, text: str, purpose: Purpose) -> LoginSession:
        claims = self.read(purpose, text)
        principal = Principal(
            tenant=claims["tenant"],
            role=Role(claims["role"]),
            subject=claims["subject"],
            stamp=claims.get("stamp", ""),
        )
        return LoginSession(
            id=claims["id"],
            principal=principal,
            expires_us=claims["until"],
            limit_us=claims.get("session_until"),
        )

    def sign(self, purpose: Purpose, claims: Mapping[str, object], until_us: int) -> str:
        """A text that carries `claims` through a browser, which can read but not change them."""
        key = self._keyring.newest(KeyUse.SESSION)
        claims = {**claims, "for": purpose, "until": until_us}
        body = f"{_PREFIX}.{key.id}.{_encode(json.dumps(claims, separators=(',', ':')).encode())}"
        return f"{body}.{_encode(_mac(key.secret, body))}"

    def seal(self, text: str) -> str:
        """A short proof that this installation wrote `text`, for the many links of a playlist."""
        key = self._keyring.newest(KeyUse.SESSION)
        return f"{key.id}.{_seal(key.secret, text)}"

    def is_sealed(self, text: str, seal: str) -> bool:
        """Whether `seal` belongs to `text`."""
        key_id, _, mac = seal.partition(".")
        key = self._keyring.find(KeyUse.SESSION, key_id) if (text + seal).isascii() else None
        return key is not None and hmac.compare_digest(mac, _seal(key.secret, text))

    def read(self, purpose: Purpose, text: str) -> dict[str, Any]:
        """The claims of a signed text, which are JSON; raises `Unauthenticated`."""
        body, _, mac = text.rpartition(".")
        parts = body.split(".")
        if len(text) > _MAX_LENGTH or not text.isascii() or len(parts) != 3 or parts[0] != _PREFIX:
            raise Unauthenticated("this is not a session of Kilocam: sign in again")
        key = self._keyring.find(KeyUse.SESSION, parts[1])
        if key is None or not hmac.compare_digest(mac, _encode(_mac(key.secret, body))):
            raise Unauthenticated("the session is not valid on this server: sign in again")
        claims: dict[str, Any] = json.loads(_decode(parts[2]))  # trusted: the MAC is valid
        if claims["for"] != purpose or claims["until"] <= self._clock.wall_us():
            raise Unauthenticated(_EXPIRED[purpose])
        return claims


def _all_sessions_name(tenant: str, subject: str) -> str:
    """Name for all sessions of a subject; the slash keeps it apart from ids of sessions."""
    return f"{tenant}/{subject}"


def _mac(secret: bytes, body: str) -> bytes:
    return hmac.digest(secret, body.encode(), "sha256")


def _seal(secret: bytes, text: str) -> str:
    return _encode(_mac(secret, f"seal {text}")[:_SEAL_BYTES])


def _encode(raw: bytes) -> str:
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")


def _decode(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))
