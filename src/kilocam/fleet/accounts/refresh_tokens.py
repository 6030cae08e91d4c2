"""The refresh tokens with which the OpenID provider is asked about users who are not present."""

from dataclasses import dataclass

from pydantic import Field

from kilocam.core import DAY_US
from kilocam.fleet import AddressCipher, Document, DocumentStore

CONFIRMED_US = 7 * DAY_US
"""How long the provider's last answer counts for a user with a token, if no further one comes."""


class RefreshToken(Document):
    """It has the id of its user, and is removed with that `owner`."""

    KIND = "refresh token"

    owner: str
    sealed: str = Field(repr=False)
    signed_in_us: int
    checked_us: int = 0
    """When an API server has last begun to ask the provider with it."""
    has_worked: bool = False
    has_userinfo_groups: bool = False
    """UserInfo or the access token has listed groups, so it would list them again."""


@dataclass(frozen=True, slots=True)
class RefreshTokens:
    """The encrypted tokens of the users of one tenant. They do not decrypt for another `issuer`."""

    tenant: str
    issuer: str
    documents: DocumentStore
    cipher: AddressCipher

    async def list(self) -> list[RefreshToken]:
        """All tokens."""
        return await self.documents.list(self.tenant, RefreshToken)

    async def store(self, user_id: str, secret: str, now_us: int) -> None:
        """Store the token of a sign-in in place of the user's earlier one."""
        token = RefreshToken(
            id=user_id,
            owner=f"user/{user_id}",
            sealed=self._seal(user_id, secret),
            signed_in_us=now_us,
        )
        await self.documents.put(self.tenant, token)

    def unseal(self, token: RefreshToken) -> str:
        """The token as the provider knows it; raises `DecryptionFailed`."""
        return self.cipher.unseal(token.sealed, self._context(token.id))

    async def claim(self, token: RefreshToken, now_us: int) -> bool:
        """Whether this process may use the token. A provider may revoke one that comes twice."""
        return await self._change(token, checked_us=now_us)

    async def renew(self, token: RefreshToken, secret: str) -> bool:
        """Store what the provider has answered to a claimed token; false after a new sign-in."""
        return await self._change(token, sealed=self._seal(token.id, secret), has_worked=True)

    async def note_userinfo_groups(self, user_id: str) -> None:
        """Set `has_userinfo_groups`."""
        await self.documents.change(
            self.tenant, RefreshToken, user_id, lambda e: e.replace(has_userinfo_groups=True)
        )

    async def drop(self, token: RefreshToken) -> None:
        """Remove a claimed token, unless a new sign-in has replaced it."""
        if await self._change(token):
            await self.documents.remove(self.tenant, RefreshToken, token.id)

    async def _change(self, token: RefreshToken, **changes: object) -> bool:
        is_unchanged = False

        def edit(stored: RefreshToken) -> RefreshToken:
            nonlocal is_unchanged
            is_unchanged = stored == token
            return stored.replace(**changes) if is_unchanged else stored

        await self.documents.change(self.tenant, RefreshToken, token.id, edit)
        return is_unchanged

    def _seal(self, user_id: str, secret: str) -> str:
        return self.cipher.seal(secret, self._context(user_id))

    def _context(self, user_id: str) -> str:
        return f"{self.tenant}/refresh token/{user_id} at {self.issuer.rstrip('/')}"
