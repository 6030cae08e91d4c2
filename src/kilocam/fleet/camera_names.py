"""Reads what people call the cameras of a tenant."""

from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.names import NamedCamera
from kilocam.fleet.camera_details import CameraDetails

_SQL = load_queries("kilocam.fleet")


async def load_camera_names(transaction: Transaction, tenant: str) -> tuple[NamedCamera, ...]:
    """All cameras by id, with their names and groups."""
    rows = await transaction.fetch(_SQL["camera_names"], tenant, CameraDetails.KIND)
    return tuple(
        NamedCamera(id=row["id"], name=row["name"] or "", groups=tuple(row["groups"] or ()))
        for row in rows
    )
