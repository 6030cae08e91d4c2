"""Ties links to cases to their authors: a link works only while its author may share its clips."""

from contextlib import suppress
from dataclasses import dataclass

from kilocam.fleet import DocumentStore, FleetNotFound, TokenStore
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.accounts import UserDirectory
from kilocam.recording.evidence import Case, ShareLink


@dataclass(frozen=True, slots=True)
class LinkAuthors:
    """Checks the author at each use, because permissions also change with groups and providers."""

    documents: DocumentStore
    users: UserDirectory
    tokens: TokenStore

    async def may_share(self, case: Case, link: ShareLink) -> bool:
        """Whether the author of a link is still permitted; true if it is no user or token."""
        kind, _, id_ = link.author_subject.partition("/")
        if kind == "token":
            token = await self.tokens.describe(link.author_tenant, id_)
            return token is not None and token.revoked_us is None
        if kind != "user":
            return True
        if (user := self.users.principal(link.author_tenant, id_)) is None:
            return False
        author = Caller(tenant=user.tenant, principal=user)
        return all(author.operates(each.camera) for each in case.clips if each.id in link.clips)

    async def remove_links(self, tenant: str, subject: str) -> None:
        """Remove the links of an author. A new user of the same name would revive them."""

        def edit(case: Case) -> Case:
            return case.replace(links=[e for e in case.links if e.author_subject != subject])

        for case in await self.documents.list(tenant, Case):
            if any(each.author_subject == subject for each in case.links):
                with suppress(FleetNotFound):  # removed meanwhile
                    await self.documents.change(tenant, Case, case.id, edit)
