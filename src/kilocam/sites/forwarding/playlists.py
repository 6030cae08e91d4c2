"""Playlists of sites.

A site signs the links of its segments. This server signs each again, with the camera and the
viewer's masks here. So nobody uses a site's connection without a playlist from this server.
"""

import re

from kilocam.core import DAY_US, CameraKey, now_us
from kilocam.recording.playback import MediaUrlKeys
from kilocam.recording.playback.signed_urls import (
    MEDIA_PATH,
    PERIOD_US,
    media_url_end_us,
    sign_media_url,
)
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.forwarding.site_answers import invalid_answer

_LINK = re.compile(
    rf'(?P<map>#EXT-X-MAP:URI=")?{MEDIA_PATH}(?P<token>\w+\.\d{{1,12}}\.[\w-]+)'
    r'/(?P<rest>[\w-]+/[\w-]+(\.sub)?/\w[\w.,~-]+)(?(map)")',
    re.ASCII,
)
_TAG = re.compile(
    r"#EXT(M3U|INF|-X-(VERSION|TARGETDURATION|MEDIA-SEQUENCE|PLAYLIST-TYPE|INDEPENDENT-SEGMENTS"
    r"|START|ENDLIST|DISCONTINUITY|PROGRAM-DATE-TIME))(:[0-9A-Z:.,=+-]+)?"
)
"""The tags that Kilocam writes. Others could make a player ask any address."""


def rewrite_playlist(
    keys: MediaUrlKeys, playlist: bytes, site: LinkedSite, key: CameraKey, masks: str
) -> bytes:
    """The playlist with links to this server; blocking."""
    latest_us = now_us() + DAY_US + PERIOD_US

    def rewritten(line: str) -> str:
        if _TAG.fullmatch(line):
            return line
        if (found := _LINK.fullmatch(line)) is None:
            raise invalid_answer(site)
        # It ends with the site's link, so it does not change while the playlist grows.
        signed_us = min(latest_us, media_url_end_us(found["token"]) - 2 * PERIOD_US)
        resource = f"{found['token']}~{masks}/{key.tenant}/{key.camera}/site/{found['rest']}"
        link = f"{MEDIA_PATH}{sign_media_url(keys, resource, signed_us)}~{resource}"
        return f'{found["map"]}{link}"' if found["map"] else link

    lines = playlist.decode(errors="replace").splitlines()
    return "".join(f"{rewritten(line)}\n" for line in lines).encode()
