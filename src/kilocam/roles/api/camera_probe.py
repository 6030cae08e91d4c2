"""Tests cameras for the API: plays them for a moment and decodes a picture."""

import asyncio
import base64
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import asdict

from kilocam.api.operations.camera_setup import FoundStreamsOut, ProbeOut, TrackOut
from kilocam.camera_setup.stream_finder import LoginRefused, StreamFinder, StreamPlayer, open_player
from kilocam.core import GapCause
from kilocam.fleet import InvalidField
from kilocam.ingest import ConnectFailed, advise_on_track
from kilocam.ingest.probe import CameraSample
from kilocam.playback import first_picture

PLAY_S = 5.0


class PlayingProber:
    """The API's `CameraProber`."""

    async def probe(self, url: str) -> ProbeOut:
        """Describe the stream at `url`."""
        async with _player() as play:
            sample = await play(url, PLAY_S)
        return ProbeOut(tracks=_tracks(sample), picture=await _picture(sample), same_as=[])

    async def find(self, address: str, brand: str, *, is_onvif: bool) -> FoundStreamsOut:
        """Describe the camera at `address`, with both streams."""
        async with _player() as play:
            found = await StreamFinder(play, PLAY_S, brand).find(address, is_onvif=is_onvif)
        return FoundStreamsOut(
            **found.summary(),
            url=found.streams.main,
            detect_url=found.streams.sub,
            searched=found.is_searched,
            tracks=_tracks(found.main),
            # The sub stream is played too briefly for advice on its key frames.
            sub_tracks=[TrackOut(**asdict(each), advice="") for each in found.sub_tracks],
            transport=found.main.report.transport,
            picture=await _picture(found.main),
            same_as=[],
        )


@asynccontextmanager
async def _player() -> AsyncIterator[StreamPlayer]:
    try:
        async with open_player() as play:
            yield play
    except LoginRefused as error:
        raise InvalidField("password", str(error)) from None
    except ConnectFailed as error:
        if error.cause is GapCause.UNAUTHORIZED:
            text = "the camera refuses this user or password: check both"
            raise InvalidField("password", text) from None
        raise InvalidField("url", str(error)) from None


def _tracks(sample: CameraSample) -> list[TrackOut]:
    report = sample.report
    return [TrackOut(**asdict(e), advice=advise_on_track(e, report.seconds)) for e in report.tracks]


async def _picture(sample: CameraSample) -> str:
    def encode() -> bytes:
        picture = first_picture(sample.session, sample.pieces)
        return picture.jpeg(max_width=640) if picture else b""

    return base64.b64encode(await asyncio.to_thread(encode)).decode()
