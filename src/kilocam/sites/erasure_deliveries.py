"""Passes erasures on: from a site to its central server, and the other way round.

A delivery is stored with its erasure, and is repeated until the other side has finished.
"""

import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Annotated, Literal
from uuid import UUID

from pydantic import BaseModel, Field, ValidationError

from kilocam.core import HOUR_US, KilocamError, RetryDelay, now_us
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.api_model import Ids, Micro
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.sites.central_client import CentralClient

_log = logging.getLogger(__name__)
DELIVER_EVERY_S = 2.0
_FAILURE_VALID_S = 120.0


class RemainingCopy(BaseModel):
    """A place that may still have something of an erased time."""

    kind: Annotated[
        str,
        Field(
            max_length=40,
            description="`backups`, `downloads`, `notifications`, `output`, `machine`, "
            "`object_store`, `site`, `central_server` or `case`. More may be added.",
        ),
    ]
    name: Annotated[str, Field(max_length=300)] = ""
    text: Annotated[str, Field(max_length=2000)]


class PassedErasure(BaseModel):
    """An erasure on its way. The other side begins one operation for each id."""

    id: UUID
    camera: Ids
    start_us: Micro
    end_us: Micro


class ErasureReceipt(BaseModel):
    """How far the other side is."""

    is_done: bool = False
    pending: Annotated[Sequence[RemainingCopy], Field(max_length=1000)] = ()
    unreachable: Annotated[Sequence[RemainingCopy], Field(max_length=1000)] = ()


class ErasureDelivery(Document):
    """An erasure for a site, or without one for the central server."""

    KIND = "erasure delivery"
    MAX_COUNT = 10_000

    erasure: PassedErasure
    site: str = ""
    reason: str = ""
    actor: str = ""
    actor_name: str = ""
    receipt: ErasureReceipt = ErasureReceipt()
    problem: str = ""
    """Why the last attempt has failed."""
    tried_us: int = Field(default_factory=now_us)

    @property
    def receiver(self) -> str:
        """For sentences."""
        return f"site {self.site}" if self.site else "the central server"


SendErasure = Callable[[ErasureDelivery], Awaitable[ErasureReceipt]]


async def deliver_erasure(
    documents: DocumentStore, tenant: str, delivery: ErasureDelivery, send: SendErasure
) -> ErasureDelivery:
    """Make one attempt and store its outcome; Health shows a lasting failure."""
    subject = f"erasing footage at {delivery.receiver}"
    failure = LastingFailure(TASK_FAILING, "sites", subject, tenant=tenant)
    try:
        tried = delivery.replace(receipt=await send(delivery), problem="", tried_us=now_us())
    except KilocamError as error:
        tried = delivery.replace(problem=str(error)[:500], tried_us=now_us())
        failure.report(tried.problem, valid_s=_FAILURE_VALID_S)
    if delivery.problem and not tried.problem:
        failure.clear()
    if not tried.problem or tried.problem != delivery.problem:
        await documents.put(tenant, tried)
    return tried


async def deliver_erasures(
    documents: DocumentStore, tenant: str, to: Literal["sites", "central"], send: SendErasure
) -> None:
    """Try all open deliveries. A receipt stays for an hour, for the result of its operation."""
    for each in await documents.list(tenant, ErasureDelivery):
        if bool(each.site) != (to == "sites"):
            continue
        if not each.receipt.is_done:
            await deliver_erasure(documents, tenant, each, send)
        elif now_us() - each.tried_us > HOUR_US:
            await documents.remove(tenant, ErasureDelivery, each.id)


async def report_erasures(documents: DocumentStore, tenant: str, central: CentralClient) -> None:
    """At a site: have the central server erase its copies, until cancelled. Reasons stay here."""

    async def send(delivery: ErasureDelivery) -> ErasureReceipt:
        body = {"erasure": delivery.erasure.model_dump(mode="json")}
        try:
            return ErasureReceipt.model_validate(await central.post("/v1/site/erasures", body))
        except ValidationError:
            raise KilocamError("its answer is not valid: check edge.centre") from None

    retry = RetryDelay(_log, "reporting erasures to the central server", first_s=1, longest_s=10)
    deliver = partial(deliver_erasures, documents, tenant, "central", send)
    await retry.repeat(deliver, every_s=DELIVER_EVERY_S)
