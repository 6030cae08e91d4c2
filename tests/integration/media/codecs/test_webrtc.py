"""A WebRTC connection between a browser and the server, over real UDP."""

import asyncio

import pytest
from aiortc import RTCConfiguration, RTCPeerConnection, RTCSessionDescription

from kilocam.media.bitstream import join_avcc
from kilocam.media.codecs import (
    AudioTranscoder,
    MediaTrack,
    OpusFormat,
    PatternSpec,
    PcmFormat,
    Sample,
    h264_format,
    pattern_media,
)
from kilocam.media.codecs.webrtc import Peer

PICTURES, SOUND = 1, 2


def film() -> tuple[list[MediaTrack], list[Sample]]:
    """Two seconds of pictures and Opus sound."""
    video = pattern_media(PatternSpec(width=320, height=180, seconds=2)).video
    assert video is not None
    entry = h264_format(video.parameter_sets)
    assert entry is not None
    tracks = [
        MediaTrack(id=PICTURES, timescale=video.clock_rate, formats=(entry,)),
        MediaTrack(id=SOUND, timescale=8000, formats=(OpusFormat(),)),
    ]
    pictures = [
        Sample(track=PICTURES, pts=s.pts, dts=s.dts, duration=1, key=s.key, data=join_avcc(s.units))
        for s in video.samples
    ]
    opus = AudioTranscoder(
        PcmFormat(codec="pcmu", sample_rate=8000, channels=1), 8000, OpusFormat()
    )
    heard = [
        Sample(track=SOUND, pts=at, dts=at, duration=160, key=True, data=packet)
        for at, packet in opus.push(bytes(range(256)) * 63, 0)
    ]
    return tracks, pictures + heard


@pytest.mark.asyncio
@pytest.mark.parametrize("wanted", [{"video"}, {"video", "audio"}])
@pytest.mark.parametrize("sent", [{"video"}, {"video", "audio"}])
async def test_browser_gets_the_requested_tracks_that_exist(
    wanted: set[str], sent: set[str]
) -> None:
    tracks, samples = film()
    browser = RTCPeerConnection(RTCConfiguration(iceServers=[]))
    peer = Peer(tracks[: len(sent)])
    try:
        ways = {kind: browser.addTransceiver(kind, "recvonly") for kind in sorted(wanted)}
        await browser.setLocalDescription(await browser.createOffer())
        answer = await peer.answer(browser.localDescription.sdp)
        await browser.setRemoteDescription(RTCSessionDescription(answer, "answer"))
        for sample in samples:
            peer.send(sample)
        async with asyncio.timeout(30):
            while not peer.connected:
                await asyncio.sleep(0.01)
            heard = asyncio.gather(*(ways[kind].receiver.track.recv() for kind in wanted & sent))
            while not heard.done():  # sound begins some time after the connection, without a past
                for sample in samples:
                    peer.send(sample)
                await asyncio.wait([heard], timeout=0.5)
            await heard
    finally:
        await peer.close()
        await browser.close()
    assert peer.over
