"""Nothing that a site answers can act with the session of the central server."""

import json
from contextlib import asynccontextmanager
from types import SimpleNamespace

import httpx2
import pytest

from kilocam.api.catalogue import Endpoint
from kilocam.core import CameraKey
from kilocam.core.types.api_model import Nothing
from kilocam.fleet import Role
from kilocam.fleet.access import BinaryAnswer, Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.forwarding.playlists import rewrite_playlist
from kilocam.sites.forwarding.site_calls import MAX_ANSWER_BYTES, SiteCalls

NORTH = LinkedSite(tenant="default", name="north", allow="view")
JPEG = {"Content-Type": "image/jpeg"}
SIGN_IN = {"status": 401, "type": "urn:kilocam:problem:unauthenticated", "detail": ""}


async def forward(media_type, status, headers, body=b""):
    @asynccontextmanager
    async def request(*_, **__):
        yield httpx2.Response(status, headers=headers, stream=httpx2.ByteStream(body))

    endpoint = Endpoint(
        name="get",
        summary="",
        method="GET",
        path="/",
        needs=Role.VIEWER,
        takes=Nothing,
        gives=BinaryAnswer,
        call=None,
        media_type=media_type,
    )
    return await SiteCalls(SimpleNamespace(request=request)).call(None, NORTH, endpoint, Nothing())


@pytest.mark.asyncio
@pytest.mark.parametrize("media_type", ["image/jpeg", "video/mp4"])
async def test_pages_redirects_and_huge_pictures_are_refused(media_type):
    for answer in (
        (200, {"Content-Type": "text/html"}),
        (200, {"Content-Type": "image/svg+xml"}),
        (302, {"Content-Type": media_type, "Location": "/elsewhere"}),
        (401, {}, json.dumps(SIGN_IN).encode()),
        (200, JPEG, bytes(MAX_ANSWER_BYTES + 1)),
    ):
        with pytest.raises(Problem, match="north") as caught:
            await forward(media_type, *answer)
        assert caught.value.status == 502


@pytest.mark.asyncio
async def test_only_listed_headers_pass():
    sent = {"Set-Cookie": "a=b", "Cache-Control": "public", "Kilocam-Pause-Ms": "20"}
    sent["Content-Disposition"] = 'attachment; filename="clip.html"'
    assert (await forward("image/jpeg", 200, JPEG | sent)).headers == {
        "Cache-Control": "private, no-store",
        "X-Content-Type-Options": "nosniff",
        "Vary": "Cookie, Authorization",
        "Kilocam-Pause-Ms": "20",
    }


@pytest.mark.parametrize(
    "line", [b"/v1/users", b'#EXT-X-KEY:METHOD=AES-128,URI="/k"', b"/v1/media/a.1.b/../../users"]
)
def test_playlist_with_another_link_is_refused(line):
    with pytest.raises(Problem, match="not valid"):
        rewrite_playlist(None, line, NORTH, CameraKey("default", "north-gate"), "")
