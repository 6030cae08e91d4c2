"""Tests cameras for the API: plays them for a moment and decodes a picture."""

import asyncio
import base64
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import asdict
from pathlib import Path

from kilocam.analysis.sub_stream_finder import NoSubStream, SubStreamFinder
from kilocam.cameras.ingest import CameraSample, CertificatePins, ConnectFailed, advise_on_track
from kilocam.cameras.setup.probe_results import FoundStreamsOut, ProbeOut, SubStreamOut, TrackOut
from kilocam.cameras.setup.stream_finder import (
    LoginRefused,
    StreamFinder,
    StreamPlayer,
    open_player,
)
from kilocam.core import GapCause, redact_camera_url
from kilocam.fleet import Assignment, InvalidField
from kilocam.recording.playback import first_picture

PLAY_S = 5.0


class PlayingProber:
    """The API's `CameraProber`; `pin_folder` has the certificates of recorded cameras."""

    def __init__(self, pin_folder: Path) -> None:
        self._pin_folder = pin_folder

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

    async def find_sub_stream(self, camera: Assignment) -> tuple[SubStreamOut, str]:
        """Describe the sub stream of a recorded camera."""
        pins = CertificatePins(self._pin_folder, camera.tenant)
        try:
            async with open_player(camera.transport, pins) as play:
                sub = await SubStreamFinder(play, camera.url, camera.options.onvif_url, pins).find()
        except NoSubStream as error:
            return SubStreamOut(found=False, reason=str(error)), ""
        shown = SubStreamOut(
            found=True,
            detect_url=redact_camera_url(sub.url),
            source=sub.source,
            fit=sub.fit,
            codec=sub.picture.codec,
            width=sub.picture.width,
            height=sub.picture.height,
            advice=sub.advice,
        )
        return shown, sub.url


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
