"""Stores one person's sightings on several cameras, with embeddings that make them a route."""

from collections.abc import Sequence

from tests.acceptance.page.shared_system import RunningServer

from kilocam.analysis import Contribution, TimedBox, WindowResult, event_id
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import TenantDatabase
from kilocam.core.types.geometry import Box
from kilocam.events import SimilarityIndex, WindowWriter
from kilocam.events.kinds.analysis_results import ObjectEmbedding


def store_route(
    system: RunningServer,
    sightings: Sequence[tuple[CameraKey, int]],
    vector: tuple[float, float] = (1.0, 0.0),
    box: Box = (0.4, 0.3, 0.12, 0.4),
) -> list[str]:
    """Store an event of two seconds for each camera and time, and return their ids.

    Another vector is another person. Store fewer than 12 in a tenant: from then on each camera's
    mean is subtracted.
    """

    async def store(database: TenantDatabase, _: object) -> list[str]:
        return [await _store_sighting(database, *each, vector, box) for each in sightings]

    return system.write(store)


async def _store_sighting(
    database: TenantDatabase, key: CameraKey, at_us: int, vector: tuple[float, ...], box: Box
) -> str:
    id_ = event_id(key, at_us, 0)
    window = Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000)
    person = Contribution(
        event_id=id_,
        opens=True,
        label="person",
        still=False,
        colours=("red", "black"),
        boxes=(TimedBox(at_us=at_us + 1_000_000, box=box, score=0.9),),
    )
    await WindowWriter(database, "test").write(
        WindowResult(
            window=window,
            version="test",
            partition=key.partition,
            position=StreamPosition(7, at_us),
            looked_us=at_us,
            objects=(person,),
            changed=None,
            stages={},
        )
    )
    await SimilarityIndex(database).save(
        ObjectEmbedding(
            window=window, event_id=id_, label="person", at_us=at_us, model="test@1", vector=vector
        )
    )
    return id_
