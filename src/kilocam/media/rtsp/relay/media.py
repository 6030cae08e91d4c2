"""The tracks of a camera as clients get them. Only the headers of RTP packets are changed."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import count

from kilocam.media.rtsp.access_unit_reader import is_known_codec
from kilocam.media.rtsp.interleaved import frame
from kilocam.media.rtsp.relay.frames import ChannelMap, split_frames
from kilocam.media.rtsp.relay.splicer import RTP_HEADER, ReportClock, TrackSplicer, is_rtp
from kilocam.media.rtsp.rtp import signed_step
from kilocam.media.rtsp.sdp import SdpMedia, TrackLike, build_sdp
from kilocam.media.rtsp.server_types import Description, RtpInfo, ServedTrack

_HEAD_SHARE, _TAIL_SHARE = 0.6, 0.2
"""Of a shortened GOP, these parts keep their pace. ffmpeg takes the frame rate from the first
pictures, and B-frames that are still to come lie between the last ones."""


class RelayedMedia:
    """The video and sound among the tracks of one camera session.

    Args:
        name: of the stream, for its description.
        tracks: of the session.
        at_s: the time now, of the monotonic clock that all times `_s` are of.
        earlier: the media of the session before; tracks with the same codec continue it.

    Attributes:
        description: made anew, because the camera's own SDP may have its address, login and keys.
        has_key_frames: False if a client has to start at any packet.
    """

    def __init__(
        self,
        name: str,
        tracks: Iterable[TrackLike],
        at_s: float,
        earlier: RelayedMedia | None = None,
    ) -> None:
        wanted = [each for each in tracks if each.media in ("video", "audio") and each.codec]
        self._tracks: list[TrackSplicer] = _splicers(
            wanted, earlier._tracks if earlier else [], at_s
        )
        self._by_rtp = {each.track.rtp_channel: each for each in self._tracks}
        self._by_rtcp = {each.track.rtcp_channel: each for each in self._tracks}
        self._clock = ReportClock()
        media = [
            replace(SdpMedia.of_track(track, f"track{number}"), payload_type=splicer.payload_type)
            for number, (track, splicer) in enumerate(zip(wanted, self._tracks, strict=True))
        ]
        self.description = Description(
            sdp=build_sdp(media, name=name), controls=tuple(each.control for each in media)
        )
        self.has_key_frames = any(m.media == "video" and is_known_codec(m.codec) for m in media)

    def continues(self, earlier: RelayedMedia, channels: ChannelMap) -> bool:
        """Whether a client of earlier media still gets its channels; without any, all tracks."""
        used = dict(channels)
        return all(t in self._tracks for t in earlier._tracks if t.channel in used or not used)

    def channel_map(self, served: Iterable[ServedTrack]) -> ChannelMap:
        """The channels for a client that has set up these tracks."""
        pairs: list[tuple[int, int]] = []
        for each in served:
            channel = self._tracks[each.index].channel
            pairs += (channel + 1, each.rtcp_channel), (channel, each.rtp_channel)
        return tuple(pairs)

    def relay(self, payload: bytes, at_s: float) -> bytes:
        """The session's next payload, which began to arrive at `at_s`, for `map_channels`."""
        frames = []
        for channel, packet in split_frames(payload):
            if track := self._by_rtp.get(channel):
                frames.append(track.relay_rtp(packet, at_s))
            elif track := self._by_rtcp.get(channel):
                frames.append(track.relay_rtcp(packet, self._clock))
        return b"".join(frames)

    def shorten(self, gop: bytes, span_s: float, *, is_whole: bool = True) -> bytes:
        """Let relayed frames from a key frame on take at most `span_s`, and end in the present.

        A player stays as far behind as its first picture is old. So the video gets closer
        timestamps, and older sound and reports are left out.

        Args:
            gop: the frames.
            span_s: the time that they may take.
            is_whole: False if later frames are missing; an unfinished picture is then left out.
        """
        tracks = {each.channel: each for each in self._tracks}
        first_ages: dict[int, int] = {}
        frames: list[bytes] = []
        whole_count, is_recent = 0, False
        for channel, packet in split_frames(gop):
            if (track := tracks.get(channel)) is None or not is_rtp(packet):
                if is_recent or not first_ages:
                    frames.append(frame(channel, packet))
                continue
            age = signed_step(RTP_HEADER.unpack_from(packet)[3], track.newest_ts)
            span = round(span_s * track.track.clock_rate)
            is_recent = age <= span
            if track.track.media == "video":
                age = _shortened_age(age, first_ages.setdefault(channel, age), span)
                ts = (track.newest_ts - age & 0xFFFFFFFF).to_bytes(4)
                frames.append(frame(channel, packet[:4] + ts + packet[8:]))
                whole_count = len(frames) if packet[1] & 0x80 else whole_count
            elif is_recent:
                frames.append(frame(channel, packet))
        return b"".join(frames if is_whole else frames[:whole_count])

    def rtp_info(self, served: Iterable[ServedTrack], first: bytes, now_s: float) -> list[RtpInfo]:
        """Where each track begins for a client that gets these relayed frames first."""
        tracks = {each.channel: each for each in self._tracks}
        begins: dict[int, tuple[int, int]] = {}
        age_s = 0.0
        for channel, packet in split_frames(first):
            if channel in tracks and channel not in begins and is_rtp(packet):
                track, (_, _, sequence, ts, _) = tracks[channel], RTP_HEADER.unpack_from(packet)
                begins[channel] = sequence, ts
                age_s = max(age_s, signed_step(ts, track.newest_ts) / (track.track.clock_rate or 1))
        found = []
        for each in served:
            track = self._tracks[each.index]
            coming = track.next_sequence, track.timestamp_at(now_s - age_s)
            sequence, ts = begins.get(track.channel, coming)
            found.append(RtpInfo(index=each.index, seq=sequence, rtptime=ts))
        return found


def _splicers(
    tracks: Iterable[TrackLike], earlier: list[TrackSplicer], at_s: float
) -> list[TrackSplicer]:
    """One for each track: an earlier one that can continue with it, or else a new one."""
    unused, taken = list(earlier), {each.channel for each in earlier}
    channels = (channel for channel in count(0, 2) if channel not in taken)
    found = []
    for track in tracks:
        if splicer := next((each for each in unused if each.can_continue(track)), None):
            unused.remove(splicer)
            splicer.continue_with(track)
        found.append(splicer or TrackSplicer(track, next(channels), at_s))
    return found


def _shortened_age(age: int, first_age: int, span: int) -> int:
    """Map the ages from `first_age` down to 0 onto those from `span` down to 0, in order."""
    head, tail = round(_HEAD_SHARE * span), round(_TAIL_SHARE * span)
    if first_age <= span or age <= tail:
        return age
    if first_age - age <= head:
        return span - (first_age - age)
    return tail + (age - tail) * (span - head - tail) // (first_age - head - tail)
