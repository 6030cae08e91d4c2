"""Removes the users, tokens and known people again that a restored database has brought back."""

import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from kilocam.core import now_us
from kilocam.events.retention.erasures import add_removal, list_removal_ids
from kilocam.fleet import DocumentStore, FleetConflict, FleetNotFound, Principal, Role
from kilocam.fleet.access import Caller
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.accounts.user import RemovedUser, User
from kilocam.fleet.people.types import KnownPerson
from kilocam.recording.types.erasures import Removal

CallEndpoint = Callable[[str, Caller, dict[str, str]], Awaitable[object]]
"""Runs the endpoint of a name, with its entry in the audit log."""
_ENDPOINTS = {
    "token": "revoke_token",
    "user": "remove_user",
    "person": "remove_person",
    "photo": "remove_person_photo",
}
"""In this order, so that access ends first."""
_AGAIN_S = 300.0
"""Interval at which a tenant's removals are compared with its shard again, because a shard can be
restored while Kilocam runs."""


@dataclass(frozen=True, slots=True)
class LostRemovals:
    """It calls the endpoints, so a removal has all its effects again."""

    long: LongCalls
    documents: DocumentStore
    call: CallEndpoint
    _compared: dict[str, tuple[int, float]] = field(default_factory=dict)
    """By tenant: the number of its removals at the last comparison, and until when that holds."""

    async def repeat(self, tenant: str, known: Sequence[Removal]) -> None:
        """Repeat those of a tenant's removals that its database lacks."""
        count, until_s = self._compared.get(tenant, (0, 0.0))
        if not known or (count == len(known) and time.monotonic() < until_s):
            return
        async with self.long.store.transaction(tenant) as transaction:
            stored = await list_removal_ids(transaction, tenant)
        lost = [each for each in known if each.id not in stored and each.kind in _ENDPOINTS]
        for each in sorted(lost, key=lambda each: [*_ENDPOINTS].index(each.kind)):
            with suppress(FleetNotFound, FleetConflict):  # it is newer than the backup, or gone
                await self._remove(each)
            async with self.long.store.transaction(tenant) as transaction:
                await add_removal(transaction, each)
        self._compared[tenant] = len(known), time.monotonic() + _AGAIN_S

    async def _remove(self, removal: Removal) -> None:
        tenant, given = removal.tenant, {"id": removal.subject}
        if removal.kind == "photo":
            people = await self.documents.list(tenant, KnownPerson)
            if not (owners := [each.id for each in people if removal.subject in each.photos]):
                return
            given = {"id": owners[0], "photo_id": removal.subject}
        if removal.kind == "user" and not await self.documents.list(tenant, User, [given["id"]]):
            await self._keep_out(tenant, removal.subject)
            return
        principal = Principal(tenant=tenant, role=Role.ADMIN, subject="kilocam", name="Kilocam")
        caller = Caller(tenant=tenant, principal=principal, audit_log=self.long.audit_log)
        await self.call(_ENDPOINTS[removal.kind], caller, given)

    async def _keep_out(self, tenant: str, id_: str) -> None:
        """The user came after the backup. Another server would let them in again."""
        gone = RemovedUser(id=id_, removed_us=now_us())
        if (kind := id_.partition("-")[0]) in ("ingress", "oidc"):
            gone = gone.replace(kind=kind, name=id_, is_kept_out=True)
        if not await self.documents.list(tenant, RemovedUser, [id_]):
            await self.documents.put(tenant, gone)
