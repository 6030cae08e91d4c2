"""Ends what a user has given out: API tokens and invitations."""

from contextlib import suppress
from dataclasses import dataclass

from kilocam.fleet import FleetConflict, FleetNotFound, TokenStore, token_subject
from kilocam.fleet.accounts.directory import UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.token_revocations import TokenRevoker
from kilocam.fleet.accounts.user import User


@dataclass(frozen=True, slots=True)
class AccessRevoker:
    """Whoever has made a token or an invitation has seen its secret, and could return with it."""

    users: UserDirectory
    tokens: TokenStore
    sessions: SessionManager

    async def revoke_made_by(
        self, tenant: str, user_id: str, *, actor: str, was_admin: bool
    ) -> None:
        """Revoke the tokens and invitations of a user, and those that were made with the tokens.

        An invitation that does not name its maker may be that of any administrator.
        """
        subject, revoker = f"user/{user_id}", TokenRevoker(self.tokens, self.sessions)
        tokens = await self.tokens.list_made_by(tenant, subject)
        for token in (each for each in tokens if each.revoked_us is None):
            with suppress(FleetConflict):  # revoked meanwhile
                await revoker.revoke(tenant, token.id, actor=actor)
        makers = {
            subject,
            *(token_subject(each.id) for each in tokens),
            *([""] if was_admin else []),
        }

        def withdraw(user: User) -> User:
            if user.invited_by not in makers:  # invited again meanwhile
                return user
            return user.replace(invitation_hash="", invited_until_us=0)

        for user in list(self.users.users(tenant).values()):
            if user.invitation_hash and user.invited_by in makers:
                with suppress(FleetNotFound):
                    await self.users.change(tenant, user.id, withdraw)
