"""Endpoints on API tokens."""

from functools import partial
from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core import format_time, now_us, parse_duration
from kilocam.core.types.api_model import ApiModel, OneObject, PagedList
from kilocam.fleet import Fleet, FleetConflict, Role, Token
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.token_revocations import RevocationUnstored, TokenRevoker
from kilocam.fleet.pagination import read_all_pages
from kilocam.fleet.site_cameras import site_of_address
from kilocam.fleet.site_origins import allow_same_site


class CreateToken(ApiModel):
    """A new token."""

    role: Literal["admin", "operator", "viewer", "service", "site"]
    name: Annotated[str, Field(description="Name of the program, or of the site.")] = ""
    expires_in: Annotated[
        str | None,
        Field(
            max_length=30, description="Lifetime, such as 30d. Default: the token never expires."
        ),
    ] = None
    same_site: Annotated[
        bool,
        Field(
            description="Needed for a site that has lost its database, or whose cameras and tokens "
            "are all gone: its cameras then get their old footage, masks and viewers."
        ),
    ] = False


class TokenOut(ApiModel):
    """A token without its secret part."""

    id: str
    tenant: str
    role: str
    name: str
    created: str
    expires: str | None
    revoked: str | None
    paused: Annotated[
        bool, Field(description="The OpenID provider does not confirm its maker as administrator.")
    ] = False


class NewTokenOut(TokenOut):
    """A new token; only this answer shows it."""

    token: str


class TokenList(PagedList[TokenOut]):
    """A page of tokens."""


class ListTokens(ApiModel):
    """A page of tokens."""

    cursor: str | None = None
    limit: Annotated[int, Field(ge=1, le=500)] = 100


class TokenEndpoints(EndpointSet):
    """The endpoints on tokens."""

    def __init__(self, fleet: Fleet, sessions: SessionManager) -> None:
        self._fleet = fleet
        self._tokens = fleet.tokens
        self._revoker = TokenRevoker(fleet.tokens, sessions)

    @endpoint(
        name="create_token",
        summary="Create an API token; the answer alone shows it.",
        method="POST",
        path="/v1/tokens",
        needs=Role.ADMIN,
        status=201,
        in_system=True,
    )
    async def create(self, caller: Caller, given: CreateToken) -> NewTokenOut:
        """A new token with its secret."""
        if given.role == "site" and not given.same_site:
            await self._refuse_removed_site(caller.tenant, given.name)
        expires = None
        # An empty text is refused: a variable of a script may be unset.
        if given.expires_in is not None:
            expires = now_us() + parse_duration(given.expires_in)
        created = await self._tokens.create(
            caller.tenant, Role(given.role), actor=caller.actor, name=given.name, expires_us=expires
        )
        if given.role == "site" and given.same_site:
            documents = self._fleet.documents
            await allow_same_site(documents, caller.tenant, given.name, created.token.id)
        return NewTokenOut(**token_out(created.token).model_dump(), token=created.secret)

    async def _refuse_removed_site(self, tenant: str, site: str) -> None:
        """A new site with that name would report new cameras with the ids of removed ones."""
        removed = (await self._fleet.removed_cameras(tenant)).values()
        if not site or not any(site_of_address(each.url) == site for each in removed):
            return
        if any(site_of_address(e.url) == site for e in await self._fleet.all_cameras(tenant)):
            return
        tokens = await read_all_pages(partial(self._tokens.list, tenant))
        if not any((e.role, e.name, e.revoked_us) == (Role.SITE, site, None) for e in tokens):
            raise FleetConflict(
                f"a removed site has the name {site!r}: choose another name. If it is the same "
                "site, set same_site (--same-site): its cameras then get their old footage, masks "
                "and viewers"
            )

    @endpoint(
        name="list_tokens",
        summary="List the API tokens of a tenant, also revoked ones.",
        method="GET",
        path="/v1/tokens",
        needs=Role.ADMIN,
        in_system=True,
    )
    async def list(self, caller: Caller, given: ListTokens) -> TokenList:
        """A page of the tenant's tokens."""
        page = await self._tokens.list(caller.tenant, cursor=given.cursor, limit=given.limit)
        paused = partial(self._tokens.is_paused, caller.tenant)
        items = [token_out(each, is_paused=paused(each.id)) for each in page.items]
        return TokenList(items=items, next_cursor=page.next_cursor)

    @endpoint(
        name="revoke_token",
        summary="Revoke an API token.",
        method="DELETE",
        path="/v1/tokens/{id}",
        needs=Role.ADMIN,
        status=204,
        in_system=True,
    )
    async def revoke(self, caller: Caller, given: OneObject) -> None:
        """Revoke a token, and end its sessions and playlists."""
        try:
            await self._revoker.revoke(caller.tenant, given.id, actor=caller.actor)
        except RevocationUnstored:
            caller.audit("revoke_token", detail=f'id="{given.id}"')
            raise


def token_out(token: Token, *, is_paused: bool = False) -> TokenOut:
    """A token in the form of the API."""
    return TokenOut(
        id=token.id,
        tenant=token.tenant,
        role=token.role,
        name=token.name,
        created=format_time(token.created_us),
        expires=None if token.expires_us is None else format_time(token.expires_us),
        revoked=None if token.revoked_us is None else format_time(token.revoked_us),
        paused=is_paused,
    )
