"""Makes the revocation of a token hold while the database does not answer.

A revoked token has an entry among the ended sessions, which are in memory, in a file, and on all
API servers. If the database has missed the revocation, a second entry lets them repeat it there.
"""

import asyncio
import logging
from contextlib import suppress
from pathlib import Path

from kilocam.core import DAY_US, RetryDelay, check_id, now_us, skip_partial_outage
from kilocam.core.background import run_together
from kilocam.fleet import FleetConflict, FleetNotFound, FleetUnavailable, TokenStore, token_subject
from kilocam.fleet.accounts.revocations import Revocations
from kilocam.fleet.accounts.sessions import SessionManager

_UNSTORED = "unstored "
"""Begins the name of an entry; tenant, token and actor follow."""
_UNSTORED_US = 30 * DAY_US
_MAX_UNSTORED = 100
"""For each tenant. Without the database nobody knows whether the tokens exist."""
_EVERY_S = 1.0
_log = logging.getLogger(__name__)


class RevocationUnstored(FleetUnavailable):
    """The token is refused, but the database does not have the revocation yet."""


class TokenRevoker:
    """Revokes tokens together with their sessions and playlists."""

    def __init__(self, tokens: TokenStore, sessions: SessionManager) -> None:
        self._tokens = tokens
        self._sessions = sessions
        self._stored: set[str] = set()

    async def revoke(self, tenant: str, token: str, *, actor: str) -> None:
        """Raises the errors of `TokenStore.revoke`, and `RevocationUnstored`."""
        end = self._sessions.end_all
        try:
            await self._tokens.revoke(tenant, token, actor=actor)
        except FleetConflict:
            # An earlier call may have failed after revoking the token, before ending its sessions.
            await asyncio.to_thread(end, tenant, token_subject(token))
            raise
        except FleetUnavailable:
            check_id("token", token)
            prefix = f"{_UNSTORED}{tenant} "
            if sum(each.startswith(prefix) for each in self._unstored()) >= _MAX_UNSTORED:
                raise
            until_us, add = now_us() + _UNSTORED_US, self._sessions.revocations.add
            await asyncio.to_thread(add, f"{prefix}{token} {actor}", until_us)
            await asyncio.to_thread(end, tenant, token_subject(token), until_us)
            raise RevocationUnstored(
                f"token {token!r} is refused from now on, but the database does not answer: when "
                "it is back, check that the list of tokens shows the revocation"
            ) from None
        await asyncio.to_thread(end, tenant, token_subject(token))

    async def run(self) -> None:
        """Keep the database and this process up to date, until cancelled."""
        retry = RetryDelay(_log, "storing revoked tokens", first_s=1, longest_s=5)
        await run_together(retry.repeat(self.store_missed, every_s=_EVERY_S), self._tokens.run())

    async def store_missed(self) -> None:
        """Repeat the revocations that the database has missed."""
        for name in self._unstored():
            _, tenant, token, actor = name.split(" ", 3)
            with skip_partial_outage():
                with suppress(FleetConflict, FleetNotFound):
                    await self._tokens.revoke(tenant, token, actor=actor)
                self._stored.add(name)

    def _unstored(self) -> list[str]:
        names = self._sessions.revocations.entries
        return [each for each in names if each.startswith(_UNSTORED) and each not in self._stored]


def forget_revoked_token(tokens: TokenStore, name: str) -> None:
    """Take a token out of the cache if `name` is its entry among the ended sessions."""
    tenant, is_token, token = name.partition("/" + token_subject(""))
    if is_token and not name.startswith(_UNSTORED):
        tokens.drop_from_cache(tenant, token)


async def follow_revoked_tokens(tokens: TokenStore, file: Path) -> None:
    """For other processes: follow the database and the API's `file`, until cancelled."""

    async def follow_file() -> None:
        known: set[str] = set()
        version = 0
        while True:
            with suppress(OSError):  # no session has ended yet
                if (changed := (await asyncio.to_thread(file.stat)).st_mtime_ns) != version:
                    names = set((await asyncio.to_thread(Revocations, file)).entries)
                    for name in names - known:
                        forget_revoked_token(tokens, name)
                    known, version = names, changed
            await asyncio.sleep(_EVERY_S)

    await run_together(follow_file(), tokens.run())
