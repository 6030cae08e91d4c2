"""Keeps a site that has lost its database from giving the ids of earlier cameras to new ones.

A central server names a camera by its id at the site, so only the site's list of removed cameras
keeps them apart. A new database lacks that list. The central server notices one by its random id.
"""

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Self

from pydantic import Field

from kilocam.core import check_id
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.documents import Document, DocumentStore, random_id
from kilocam.fleet.errors import FleetConflict
from kilocam.fleet.event_sourcing import (
    CAMERA_REMOVED,
    append_event,
    fetch_tenant_rows,
    tenant_transaction,
)
from kilocam.fleet.types import token_subject

_SQL = load_queries("kilocam.fleet", "site_cameras.sql")
_NAMED_COUNT = 3


class SiteReplaced(FleetConflict):
    """A site with a new database has cameras with the ids of earlier ones."""

    def __init__(self, site: str, cameras: Collection[str]) -> None:
        super().__init__(
            "the site has a new database, and cameras with earlier ids. Give it a token with "
            "another name; or, if they are the same cameras, one from `kilocam token create "
            f"--role site --name {site} --same-site`. Ids: "
            + ", ".join(sorted(cameras)[:_NAMED_COUNT])
        )


class SiteOrigin(Document):
    """At a central server: the database from which the cameras of the site `id` come."""

    KIND = "site origin"
    MAX_COUNT = 100_000

    database: str = ""
    addresses: dict[str, str] = Field(default_factory=dict)
    """Hashes of the addresses in the site's settings file, by camera."""
    same_site_token: str = ""
    """The subject of a token that may bring another database, until its first use."""

    def follow(
        self, database: str, cameras: Mapping[str, str], known: Collection[str], subject: str
    ) -> Self:
        """The site has reported its database; raises `SiteReplaced`.

        Args:
            database: its id.
            cameras: all ids that it has used, with their `addresses` or else an empty text.
            known: the ids at the site of the cameras that this server has or had.
            subject: of the site's token.
        """
        is_chosen = subject == self.same_site_token
        if self.database not in {"", database} and not is_chosen:
            # As on one machine, an unchanged entry of the settings file is the same camera.
            same = {id_ for id_, each in cameras.items() if each == self.addresses.get(id_)}
            if reused := (cameras.keys() - same).intersection(known):
                raise SiteReplaced(self.id, reused)
        kept = {id_: each for id_, each in self.addresses.items() if id_ not in cameras}
        return self.replace(
            database=database,
            addresses=kept | {id_: each for id_, each in cameras.items() if each},
            same_site_token="" if is_chosen else self.same_site_token,
        )


async def allow_same_site(documents: DocumentStore, tenant: str, site: str, token: str) -> None:
    """At a central server: the cameras that come with this token continue those of the site."""
    await documents.change_or(
        tenant, SiteOrigin(id=site), lambda each: each.replace(same_site_token=token_subject(token))
    )


class _DatabaseId(Document):
    KIND = "database id"

    id: str = "own"
    value: str = Field(default_factory=random_id)


async def load_database_id(database: TenantDatabase, tenant: str) -> str:
    """At a site: a random text that lasts as long as the tenant's data, also through a backup."""
    documents, new = DocumentStore(database), _DatabaseId()
    if not await documents.list(tenant, _DatabaseId):
        with suppress(FleetConflict):
            await documents.put(tenant, new, replace=False)
    return (await documents.get(tenant, _DatabaseId, new.id)).value


async def load_used_ids(database: TenantDatabase, tenant: str, limit: int) -> list[str]:
    """The ids of present and removed cameras, those with the latest change first."""
    rows = await fetch_tenant_rows(database, _SQL["used_camera_ids"], tenant, limit)
    return [row["id"] for row in rows]


async def reserve_camera_id(database: TenantDatabase, tenant: str, camera: str) -> None:
    """At a site: let an id that is new here count as that of a removed camera."""
    with suppress(FleetConflict):  # the id is not new
        async with tenant_transaction(database, tenant) as transaction:
            aggregate = f"camera/{check_id('camera', camera)}"
            await append_event(
                transaction, tenant, aggregate, CAMERA_REMOVED, {}, actor="centre", version=1
            )
