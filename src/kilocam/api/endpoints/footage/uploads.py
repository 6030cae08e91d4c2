"""Takes video files and describes them; `import_footage.py` puts them into a camera."""

from collections.abc import Callable
from datetime import tzinfo
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import BodyStream, EndpointSet, endpoint
from kilocam.cameras.importing.camera_names import suggest_camera
from kilocam.cameras.importing.client import ImportClient
from kilocam.cameras.importing.errors import (
    ImportUnavailable,
    NoRoomForImport,
    UploadNotFound,
    VideoRefused,
)
from kilocam.cameras.importing.folders import frigate_camera
from kilocam.cameras.importing.messages import UploadedFile, VideoFacts
from kilocam.cameras.importing.start_times import find_start
from kilocam.cameras.importing.uploads import UPLOAD_KEEP_US
from kilocam.core import KilocamError, format_time, now_us
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.core.units import DAY_US, format_size
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.problem import Problem

MAX_UPLOAD_BYTES = 64_000_000_000
MAX_IMPORT_FILES = 10_000
"""A week of files of a minute. The request for so many still fits the limit of 1 MiB."""
_MAX_DAYS = 31
IMPORT_PROBLEMS: dict[type[KilocamError], tuple[int, str]] = {
    UploadNotFound: (404, "not-found"),
    VideoRefused: (422, "invalid"),
    NoRoomForImport: (507, "storage"),
    ImportUnavailable: (503, "unavailable"),
}
UploadId = Annotated[str, Field(max_length=64, description="Id of the upload.")]


class UploadLimits(ApiModel):
    """The limits of uploads."""

    max_bytes: Annotated[int, Field(description="Of one file.")]
    free_bytes: Annotated[int, Field(description="The largest file for which there is room now.")]
    max_files: Annotated[int, Field(description="Of one import.")]


class UploadVideo(ApiModel):
    """A video file."""

    name: Annotated[
        str,
        Field(min_length=1, max_length=500, description="Its name or path, which may have a time."),
    ] = "video"
    fps: Annotated[
        float | None,
        Field(ge=0.1, le=240, description="Pictures a second of raw H.264 or H.265."),
    ] = None
    body: BodyStream


class OneUpload(ApiModel):
    """An upload."""

    id: UploadId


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


class UploadEndpoints(EndpointSet):
    """The endpoints on uploads."""

    def __init__(self, client: ImportClient, zone_of: Callable[[str], tzinfo]) -> None:
        self._client, self._zone_of = client, zone_of

    @endpoint(
        name="get_upload_limits",
        summary="Get the largest size of a video file to import.",
        method="GET",
        path="/v1/uploads/limits",
        needs=Role.ADMIN,
    )
    async def limits(self, caller: Caller, _: Nothing) -> UploadLimits:
        """For browsers, which cannot read a refusal before they have sent the file."""
        free_bytes = min(MAX_UPLOAD_BYTES, await self._client.largest_upload(caller.tenant))
        return UploadLimits(
            max_bytes=MAX_UPLOAD_BYTES, free_bytes=free_bytes, max_files=MAX_IMPORT_FILES
        )

    @endpoint(
        name="upload_video",
        summary="Upload a video file of up to 64 GB for an import, and get its length and start.",
        method="POST",
        path="/v1/uploads",
        needs=Role.ADMIN,
        status=201,
        repeats=True,
        accepts=("application/octet-stream",),
        streams_body=True,
    )
    async def upload(self, caller: Caller, given: UploadVideo) -> VideoUpload:
        """Limits are checked before the first byte is read."""
        name = "".join(each if each.isprintable() else " " for each in given.name)
        size, chunks = given.body()
        if not size:
            raise VideoRefused(f"{name} is empty: choose a video file")
        if size > MAX_UPLOAD_BYTES:
            sizes = f"{format_size(size)}, but the limit is {format_size(MAX_UPLOAD_BYTES)}"
            raise Problem(413, "too-large", f"{name} has {sizes}: divide it into several files")
        file = await self._client.create(caller.tenant, name, size, given.fps)
        try:
            facts = await self._client.send(caller.tenant, file, chunks)
            return await self._complete(caller.tenant, file, facts, size)
        except BaseException:
            await self._client.delete(caller.tenant, [file.id])
            raise

    @endpoint(
        name="delete_upload",
        summary="Delete an uploaded file that you do not want to import.",
        method="DELETE",
        path="/v1/uploads/{id}",
        needs=Role.ADMIN,
        status=204,
        repeats=True,
    )
    async def delete(self, caller: Caller, given: OneUpload) -> Nothing:
        """An upload that is gone is no error."""
        await self._client.delete(caller.tenant, [given.id])
        return Nothing()

    async def _complete(
        self, tenant: str, file: UploadedFile, facts: VideoFacts, size: int
    ) -> VideoUpload:
        if facts.duration_us > _MAX_DAYS * DAY_US:
            raise VideoRefused(
                f"{file.name} lasts over {_MAX_DAYS} days: divide it into several files"
            )
        zone = self._zone_of(tenant)
        times = find_start(file.name, facts.metadata, zone, now_us(), duration_us=facts.duration_us)
        file.duration_us, file.stored_bytes = facts.duration_us, facts.stored_bytes
        file.hidden_us = facts.hidden_us
        file.is_converted, file.start_us = facts.is_converted, times.start_us
        await self._client.keep(tenant, file)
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
