"""Kept clips and exports as answers, and who may read them."""

import unicodedata
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from urllib.parse import quote

from kilocam.api.byte_ranges import choose_part
from kilocam.core import CameraKey
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import missing_document
from kilocam.fleet.access.binary_answer import BinaryAnswer, SizedBody
from kilocam.fleet.access.caller import Caller
from kilocam.recording.evidence import Case, StoredFile
from kilocam.recording.playback import ViewOptions


def may_open(caller: Caller, case: Case) -> bool:
    """Clips show masked areas, so the caller must be operator of all cameras."""
    return all(caller.operates(clip.camera) for clip in case.clips)


def check_case(caller: Caller, case: Case) -> Case:
    """The case; one that the caller may not open does not exist."""
    if not may_open(caller, case):
        raise missing_document(Case, case.id)
    return case


async def while_masks_hold(
    cameras: CameraLookup,
    caller: Caller,
    key: CameraKey,
    view: ViewOptions,
    chunks: AsyncGenerator[bytes, None],
) -> AsyncGenerator[bytes, None]:
    """Stop when the masks change: a download may take hours."""
    async with aclosing(chunks):
        async for chunk in chunks:
            await cameras.check_view(caller, key, view)
            yield chunk


def stored_answer(
    file: StoredFile,
    read: Callable[[int, int], AsyncGenerator[bytes, None]],
    headers: dict[str, str],
) -> BinaryAnswer:
    """An MP4 file with byte ranges; its length and tag let browsers resume a download."""
    body = SizedBody(size=file.size, etag=f'"{file.sha256}"', read=read)

    async def sized() -> SizedBody:
        return body

    headers = headers | choose_part(body, "", None).headers
    return BinaryAnswer(
        content_type="video/mp4", body=read(0, file.size), headers=headers, sized=sized
    )


def download_headers(disposition: str, name: str) -> dict[str, str]:
    """Letters outside ASCII need a second form of the name (RFC 6266, section 4.3)."""
    plain = quote(unicodedata.normalize("NFD", name).encode("ascii", "ignore"))
    exact = "" if plain == name else f"; filename*=UTF-8''{quote(name)}"
    return {
        "Content-Disposition": f'{disposition}; filename="{plain}"{exact}',
        "Cache-Control": "private, no-store",
    }
