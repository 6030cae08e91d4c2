"""Takes a video file, and describes it for its import."""

from collections.abc import AsyncIterator, Callable
from datetime import tzinfo
from typing import Annotated

from pydantic import Field

from kilocam.cameras.importing.camera_names import suggest_camera
from kilocam.cameras.importing.client import ImportClient
from kilocam.cameras.importing.errors import VideoRefused
from kilocam.cameras.importing.folders import frigate_camera
from kilocam.cameras.importing.messages import UploadedFile, VideoFacts
from kilocam.cameras.importing.start_times import find_start
from kilocam.cameras.importing.uploads import UPLOAD_KEEP_US
from kilocam.core import DAY_US, format_size, format_time, now_us
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet.access import Problem

MAX_UPLOAD_BYTES = 64_000_000_000
_MAX_DAYS = 31


class PossibleStart(ApiModel):
    """A time at which a video may begin."""

    start: str
    origin: Annotated[str, Field(description="`name`, `metadata` or `frigate`.")]
    reading: Annotated[str, Field(description="Tells those of one origin apart: `day first`.")]


class VideoUpload(ApiModel):
    """A file that waits for its import."""

    id: str
    name: str
    size_bytes: int
    duration_s: Annotated[float, Field(description="By its header; a truncated file has less.")]
    container: str
    video_codec: str
    audio_codec: Annotated[str, Field(description="Empty without sound.")]
    width: int
    height: int
    converted: Annotated[bool, Field(description="Whether the import encodes its video anew.")]
    notes: list[str]
    start: Annotated[str | None, Field(description="Null: it is unknown or ambiguous.")]
    start_candidates: list[PossibleStart]
    timezone: Annotated[str, Field(description="In which times without an offset were read.")]
    camera: Annotated[str, Field(description="The camera in a path of Frigate, or empty.")]
    expires: str
    suggested_camera: Annotated[
        str, Field(description="An id by its path. If those of a folder differ, it has several.")
    ] = ""


async def upload_video(
    client: ImportClient,
    tenant: str,
    name: str,
    body: Callable[[], tuple[int, AsyncIterator[bytes]]],
    *,
    fps: float | None,
    zone: tzinfo,
) -> VideoUpload:
    """Limits are checked before the first byte is read. `body` gives the size and the bytes."""
    name = "".join(each if each.isprintable() else " " for each in name)
    size, chunks = body()
    if not size:
        raise VideoRefused(f"{name} is empty: choose a video file")
    if size > MAX_UPLOAD_BYTES:
        sizes = f"{format_size(size)}, but the limit is {format_size(MAX_UPLOAD_BYTES)}"
        raise Problem(413, "too-large", f"{name} has {sizes}: divide it into several files")
    file = await client.create(tenant, name, size, fps)
    try:
        facts = await client.send(tenant, file, chunks)
        return await _complete(client, tenant, file, facts, size=size, zone=zone)
    except BaseException:
        await client.delete(tenant, [file.id])
        raise


async def _complete(
    client: ImportClient,
    tenant: str,
    file: UploadedFile,
    facts: VideoFacts,
    *,
    size: int,
    zone: tzinfo,
) -> VideoUpload:
    if facts.duration_us > _MAX_DAYS * DAY_US:
        raise VideoRefused(f"{file.name} lasts over {_MAX_DAYS} days: divide it into several files")
    times = find_start(file.name, facts.metadata, zone, now_us(), duration_us=facts.duration_us)
    file.duration_us, file.stored_bytes = facts.duration_us, facts.stored_bytes
    file.hidden_us = facts.hidden_us
    file.is_converted, file.start_us = facts.is_converted, times.start_us
    await client.keep(tenant, file)
    return VideoUpload(
        id=file.id,
        name=file.name,
        size_bytes=size,
        duration_s=facts.duration_us / 1e6,
        container=facts.container,
        video_codec=facts.video_codec,
        audio_codec=facts.audio_codec,
        width=facts.width,
        height=facts.height,
        converted=facts.is_converted,
        notes=facts.notes,
        start=None if times.start_us is None else format_time(times.start_us),
        start_candidates=[
            PossibleStart(start=format_time(e.start_us), origin=e.origin, reading=e.reading)
            for e in times.candidates
        ],
        timezone=str(zone),
        camera=frigate_camera(file.name) or "",
        expires=format_time(now_us() + UPLOAD_KEEP_US),
        suggested_camera=suggest_camera(file.name),
    )
