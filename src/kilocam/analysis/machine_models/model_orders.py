"""What the installation has decided about each model, for machines that join or return later.

A machine follows an order only if it is newer than the machine's own last change of that model. So
`kilocam models` can still make one machine differ.
"""

from collections.abc import Collection
from typing import ClassVar

from kilocam.core import MINUTE_US, now_us
from kilocam.core.database import SYSTEM
from kilocam.events.kinds.model_states import INTERRUPTED, CatalogueStatus
from kilocam.fleet.documents import Document, DocumentStore

_RETRY_US = 10 * MINUTE_US
"""Between attempts to add a model that has failed."""


class ModelOrder(Document):
    """The last order to add or to remove a model. The id is the model's name."""

    KIND: ClassVar[str] = "model order"

    is_wanted: bool
    at_us: int

    def is_due(self, status: CatalogueStatus, changed_us: int) -> bool:
        """Whether a machine has to act that last added, tried or removed the model at this time."""
        is_new = self.at_us > changed_us
        if not self.is_wanted:
            return is_new and status.state != "available"
        if status.state == "failed":
            return is_new or INTERRUPTED in status.problem or now_us() > changed_us + _RETRY_US
        return is_new and status.state == "available"


class ModelOrders:
    """The stored orders. Methods raise `FleetUnavailable` without the database."""

    def __init__(self, documents: DocumentStore) -> None:
        self._documents = documents

    async def list(self) -> list[ModelOrder]:
        """All of them, also for models that only a later release knows."""
        return await self._documents.list(SYSTEM, ModelOrder)

    async def put(self, name: str, *, is_wanted: bool) -> None:
        """Replace the order for a model."""
        await self._documents.put(SYSTEM, ModelOrder(id=name, is_wanted=is_wanted, at_us=now_us()))

    async def withdraw(self, name: str) -> None:
        """Delete the order to add a model; an order to remove it stays."""
        if name in await self._wanted():
            await self._documents.remove(SYSTEM, ModelOrder, name)

    async def want_exactly(self, names: Collection[str]) -> None:
        """Order these models, and withdraw the orders to add others."""
        for name in (await self._wanted()).symmetric_difference(names):
            await (self.put(name, is_wanted=True) if name in names else self.withdraw(name))

    async def _wanted(self) -> set[str]:
        return {order.id for order in await self.list() if order.is_wanted}
