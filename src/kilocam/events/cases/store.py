"""Cases for callers. A link to one works only while its author may share its clips."""

import asyncio
import secrets
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from kilocam.core import DAY_US, CameraKey, now_us
from kilocam.core.languages import translate
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import (
    DocumentStore,
    FleetNotFound,
    InvalidField,
    Role,
    TokenStore,
    hash_secret,
    missing_document,
    parse_duration_field,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.accounts import UserDirectory, hash_password
from kilocam.recording.evidence import Case, ClipFiles, ShareLink

_MAX_LINK_US = 365 * DAY_US


@dataclass(frozen=True, slots=True)
class CaseStore:
    """A link's author is checked at each use, as permissions change with groups and providers."""

    documents: DocumentStore
    files: ClipFiles
    users: UserDirectory
    tokens: TokenStore

    async def get(self, caller: Caller, id_: str) -> Case:
        """A case that the caller may open."""
        return check_case(caller, await self.documents.get(caller.tenant, Case, id_))

    async def list_permitted(self, caller: Caller) -> list[Case]:
        """The cases that the caller may open, newest first."""
        cases = await self.documents.list(caller.tenant, Case)
        return sorted((e for e in cases if _may_open(caller, e)), key=lambda e: -e.created_us)

    async def change(self, caller: Caller, id_: str, edit: Callable[[Case], Case]) -> Case:
        """Edit a case that the caller may open."""
        return await self.documents.change(
            caller.tenant, Case, id_, lambda case: edit(check_case(caller, case)).check_size()
        )

    async def remove(self, caller: Caller, id_: str) -> Case:
        """Delete a case with its clips."""
        case = await self.get(caller, id_)
        # First, or a store that is away would keep footage that nobody can find and delete.
        await self.files.remove_copies(caller.tenant, [clip.id for clip in case.clips])
        await self.documents.remove(caller.tenant, Case, case.id)
        for clip in case.clips:
            await self.files.remove(caller.tenant, clip.id)
        return case

    async def add_link(
        self, caller: Caller, case: Case, *, name: str, expires_in: str, password: str
    ) -> tuple[ShareLink, str]:
        """A new link to the present clips of a case, and its secret."""
        lifetime_us = parse_duration_field("expires_in", expires_in)
        if not 0 < lifetime_us <= _MAX_LINK_US:
            raise InvalidField("expires_in", "a link lasts between a second and 365 days")
        secret = secrets.token_urlsafe(24)
        link = ShareLink(
            name=name,
            clips=tuple(clip.id for clip in case.clips),
            secret_hash=hash_secret(secret),
            password_hash=password and await asyncio.to_thread(hash_password, password),
            created_us=now_us(),
            expires_us=now_us() + lifetime_us,
            author=name_author(caller),
            author_subject=caller.actor,
            author_tenant=caller.principal.tenant,
        )
        await self.change(caller, case.id, lambda old: old.replace(links=(*old.links, link)))
        return link, secret

    async def revoke_link(self, caller: Caller, id_: str, link: str) -> Case:
        """Remove one link of a case."""

        def edit(case: Case) -> Case:
            others = [each for each in case.links if each.id != link]
            if len(others) == len(case.links):
                raise FleetNotFound(f"case {case.id} has no link {link[:100]!r}")
            return case.replace(links=others)

        return await self.change(caller, id_, edit)

    async def may_share(self, case: Case, link: ShareLink) -> bool:
        """Whether the author of a link is still permitted; true if it is no user or token."""
        kind, _, id_ = link.author_subject.partition("/")
        if kind == "token":
            return await self.tokens.find_working(link.author_tenant, id_) is not None
        if kind != "user":
            return True
        if (user := self.users.principal(link.author_tenant, id_)) is None:
            return False
        author = Caller.of(user)
        return all(author.operates(each.camera) for each in case.clips if each.id in link.clips)

    async def remove_links(self, tenant: str, subject: str) -> None:
        """Remove the links of an author. A new user of the same name would revive them."""

        def edit(case: Case) -> Case:
            return case.replace(links=[e for e in case.links if e.author_subject != subject])

        for case in await self.documents.list(tenant, Case):
            if any(each.author_subject == subject for each in case.links):
                with suppress(FleetNotFound):  # removed meanwhile
                    await self.documents.change(tenant, Case, case.id, edit)


def _may_open(caller: Caller, case: Case) -> bool:
    """Clips show masked areas, so the caller must be operator of all cameras."""
    return all(caller.operates(clip.camera) for clip in case.clips)


def check_case(caller: Caller, case: Case) -> Case:
    """The case; one that the caller may not open does not exist."""
    if not _may_open(caller, case):
        raise missing_document(Case, case.id)
    return case


async def check_masks_of_link(caller: Caller, case: Case, cameras: CameraLookup) -> None:
    """Raise 403 if a link would show what masks hide: only an administrator may choose that."""
    if caller.principal.role is Role.ADMIN:
        return
    for camera in {clip.camera for clip in case.clips if not clip.masked}:
        if await cameras.masks(CameraKey(caller.tenant, camera)):
            text = translate(
                "this case shows what the masks of camera {camera} hide: ask an administrator to "
                "share it, or save the footage again with masks",
                camera=camera,
            )
            raise Problem(403, "forbidden", text)


def name_author(caller: Caller) -> str:
    """The caller's name in a case."""
    return caller.principal.name or caller.actor
