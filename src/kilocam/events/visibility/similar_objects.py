"""Finds the events of this Kilocam that look like an event or a picture, for a caller."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace

from pydantic import BaseModel, ConfigDict

from kilocam.core.types.geometry import Box
from kilocam.events import (
    EncodeImage,
    Event,
    EventFilter,
    EventsUnavailable,
    NoEmbedding,
    SimilarEvent,
    SimilarityIndex,
)
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visual_search.embeddings.same_object import SameObjects, SameObjectSearch
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.documents import DocumentStore
from kilocam.fleet.privacy import load_privacy_switches

_SWITCHED_OFF = (
    "following people and vehicles is switched off; "
    "an administrator can switch it on in Settings, Privacy"
)


class PictureUpload(BaseModel):
    """A picture, and where to look for its object."""

    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64", defer_build=True)

    picture: bytes
    box: Box
    wanted: EventFilter
    limit: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SimilarObjects:
    """Similarity search with the caller's cameras and masks, and the tenant's privacy switch.

    Attributes:
        index: finds events that look like a picture.
        same_objects: finds events that look like an event.
        problem: why there is no similarity search now; empty if there is.
        encode: makes the embedding of a picture.
    """

    index: SimilarityIndex
    same_objects: SameObjectSearch
    cameras: CameraLookup
    problem: Callable[[], Awaitable[str]]
    encode: EncodeImage
    documents: DocumentStore

    async def check_switch(self, caller: Caller) -> None:
        """Raise 403 if an administrator has switched these searches off."""
        if not (await load_privacy_switches(self.documents, caller.tenant)).routes:
            raise Problem(403, "forbidden", _SWITCHED_OFF)

    async def find_same(
        self, caller: Caller, event: Event, wanted: EventFilter, limit: int, wait_s: float
    ) -> SameObjects:
        """The events that look like one. Check the switch before reading that event."""
        try:
            same = await self.same_objects.find(
                caller.tenant, event, wanted, limit=limit, wait_s=wait_s
            )
        except NoEmbedding as error:
            if problem := await self.problem():
                raise NoEmbedding(f"{error} Similarity search is off: {problem}") from None
            raise
        return replace(same, found=await self.cameras.redact_results(caller, same.found))

    async def find_by_picture(
        self, caller: Caller, upload: PictureUpload
    ) -> tuple[Sequence[SimilarEvent], str]:
        """The most similar events, and the model that has compared them."""
        encoded = await self.encode(upload.picture, upload.box)
        await self.check_switch(caller)
        wanted = replace(upload.wanted, cameras=caller.narrow(upload.wanted.cameras))
        found = await self.index.find_by_image_embedding(
            caller.tenant, encoded, wanted, limit=upload.limit
        )
        if not found and (problem := await self.problem()):
            raise EventsUnavailable(
                f"no similar event was found, and similarity search is off: {problem}"
            )
        return await self.cameras.redact_results(caller, found), encoded.model
