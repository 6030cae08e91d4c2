"""Kept clips and exports as answers."""

import unicodedata
from collections.abc import AsyncGenerator, Callable
from dataclasses import dataclass, replace
from urllib.parse import quote

from kilocam.api.byte_ranges import choose_part
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import OneObject
from kilocam.events.cases.exports import Exports
from kilocam.fleet import Role
from kilocam.fleet.access import BinaryAnswer, Caller, Reach, SizedBody
from kilocam.recording.evidence import StoredFile


@dataclass(eq=False, repr=False)
class ExportEndpoints(EndpointSet):
    """The endpoint that serves exports."""

    exports: Exports

    @endpoint(
        name="get_export",
        summary="Get the file that an export has made.",
        method="GET",
        path="/v1/operations/{id}/file",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="operation",
        media_type="application/octet-stream",
    )
    async def download(self, caller: Caller, given: OneObject) -> BinaryAnswer:
        """The file, with byte ranges."""
        file, read, name, content_type = await self.exports.open(caller, given.id)
        answer = stored_answer(file, read, download_headers("attachment", name))
        return replace(answer, content_type=content_type, name=name)


def stored_answer(
    file: StoredFile,
    read: Callable[[int, int], AsyncGenerator[bytes]],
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
