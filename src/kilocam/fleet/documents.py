"""Stores small objects of a tenant as JSON: users, layouts, cases and the like."""

import secrets
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import ClassVar, Self

from pydantic import BaseModel, ConfigDict, Field

from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.errors import FleetConflict, FleetNotFound, InvalidFleetRequest
from kilocam.fleet.event_sourcing import fetch_tenant_rows, tenant_transaction

_SQL = load_queries("kilocam.fleet")


def random_id() -> str:
    """An id for a new object."""
    return secrets.token_hex(8)


class Document(BaseModel):
    """A stored object. Give each new field a default, so that older documents open."""

    model_config = ConfigDict(frozen=True, hide_input_in_errors=True)
    KIND: ClassVar[str]
    """Its name in the table and in messages."""
    MAX_COUNT: ClassVar[int] = 2000
    """For each tenant."""

    id: str = Field(default_factory=random_id)

    def replace(self, **changes: object) -> Self:
        """A copy with other values."""
        return self.model_validate({**dict(self), **changes})


class DocumentStore:
    """The documents of all tenants; methods raise `FleetUnavailable` without the database."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def list_owned[D: Document](
        self, tenant: str, kind: type[D], owners: Sequence[str]
    ) -> list[D]:
        """The documents of a kind whose field `owner` is one of these subjects."""
        rows = await fetch_tenant_rows(
            self._database, _SQL["owned_documents"], tenant, kind.KIND, owners
        )
        return [kind.model_validate(row["data"]) for row in rows]

    async def list[D: Document](
        self, tenant: str, kind: type[D], ids: Sequence[str] | None = None
    ) -> list[D]:
        """All documents of a kind, or those of `ids` that exist."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return await list_documents(transaction, tenant, kind, ids)

    async def get[D: Document](self, tenant: str, kind: type[D], id_: str) -> D:
        """One document; raises `FleetNotFound`."""
        if found := await self.list(tenant, kind, [id_]):
            return found[0]
        raise missing_document(kind, id_)

    async def get_or[D: Document](self, tenant: str, default: D) -> D:
        """The document with the id of `default`, or else `default`."""
        return next(iter(await self.list(tenant, type(default), [default.id])), default)

    async def put(self, tenant: str, document: Document, *, replace: bool = True) -> None:
        """Store a document.

        Raises:
            FleetConflict: it exists, and `replace` is false.
            InvalidFleetRequest: the tenant has too many of this kind.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            await put_document(transaction, tenant, document, replace=replace)

    async def change[D: Document](
        self, tenant: str, kind: type[D], id_: str, edit: Callable[[D], D]
    ) -> D:
        """Replace a document by the result of `edit`; simultaneous changes wait for each other."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return await change_document(transaction, tenant, kind, id_, edit)

    async def change_or[D: Document](self, tenant: str, default: D, edit: Callable[[D], D]) -> D:
        """Like `change`; `default` is stored first if no document has its id."""
        with suppress(FleetConflict):
            await self.put(tenant, default, replace=False)
        return await self.change(tenant, type(default), default.id, edit)

    async def remove(self, tenant: str, kind: type[Document], id_: str) -> None:
        """Remove a document if it exists."""
        async with tenant_transaction(self._database, tenant) as transaction:
            await remove_document(transaction, tenant, kind, id_)

    async def exchange(self, tenant: str, old: Document, new: Document) -> None:
        """Remove a document and store another one, in one transaction."""
        async with tenant_transaction(self._database, tenant) as transaction:
            await remove_document(transaction, tenant, type(old), old.id)
            await put_document(transaction, tenant, new)

    async def remove_owned(self, tenant: str, owner: str) -> None:
        """Remove the documents whose field `owner` is this subject, unless they are `shared`."""
        async with tenant_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["drop_owned_documents"], tenant, owner)


async def list_documents[D: Document](
    transaction: Transaction, tenant: str, kind: type[D], ids: Sequence[str] | None = None
) -> list[D]:
    """`DocumentStore.list` in the caller's transaction."""
    rows = await transaction.fetch(_SQL["documents"], tenant, kind.KIND, ids)
    return [kind.model_validate(row["data"]) for row in rows]


async def put_document(
    transaction: Transaction, tenant: str, document: Document, *, replace: bool = True
) -> None:
    """`DocumentStore.put` in the caller's transaction."""
    kind = document.KIND
    others = await transaction.fetchval(_SQL["count_documents"], tenant, kind, document.id)
    if others >= document.MAX_COUNT:
        raise InvalidFleetRequest(f"{kind}: there are {others} already; remove one first")
    if not await _write(transaction, tenant, document, replace=replace):
        raise FleetConflict(f"{kind} {document.id!r} exists already")


async def change_document[D: Document](
    transaction: Transaction, tenant: str, kind: type[D], id_: str, edit: Callable[[D], D]
) -> D:
    """`DocumentStore.change` in the caller's transaction."""
    data = await transaction.fetchval(_SQL["hold_document"], tenant, kind.KIND, id_)
    if data is None:
        raise missing_document(kind, id_)
    changed = edit(kind.model_validate(data))
    await _write(transaction, tenant, changed, replace=True)
    return changed


async def remove_document(
    transaction: Transaction, tenant: str, kind: type[Document], id_: str
) -> None:
    """`DocumentStore.remove` in the caller's transaction."""
    await transaction.execute(_SQL["drop_document"], tenant, kind.KIND, id_)


def missing_document(kind: type[Document], id_: str) -> FleetNotFound:
    """The error for a document that does not exist, or that the caller must not know of."""
    return FleetNotFound(f"{kind.KIND} {id_[:100]!r} does not exist; it may have been removed")


async def _write(
    transaction: Transaction, tenant: str, document: Document, *, replace: bool
) -> int:
    data = document.model_dump(mode="json")
    return await transaction.execute(
        _SQL["put_document"], tenant, document.KIND, document.id, data, replace
    )
