"""Decides which packets on a track's channel belong to the track, for recording and reading.

Cameras and recorders (NVR) also send other packets on the video's channel: RTCP and other payload
types. After a broken connection, old live555 versions send packets of the earlier session for up to
65 s. All packets are stored. But a reader that took them for video would lose the timeline and the
pictures.
"""

from collections.abc import Callable

from kilocam.media.rtsp.rtp import signed_step

RTCP = range(192, 224)
"""Second byte of RTCP packets; in RTP it is marker and payload type (RFC 5761 section 4)."""
_MAX_LOSS = 100
"""A new SSRC continues the followed source if fewer packets than this are missing between them."""
_MAX_STEP_S = 10
_MAX_SOURCES = 16
_NEW_SOURCE_PACKETS = 4
"""A new SSRC with a key frame within this number of packets counts as a restarted encoder."""


class TrackPacketFilter:
    """Follows the payload type and the SSRC of one track.

    Call `belongs` only for packets that do not continue the sequence numbers with the right payload
    type. So a fast loop need not check each SSRC.

    Args:
        payload_type: from the SDP; None for the type of the first packet.
        clock_rate: clock rate of the track in Hz.
        begins: whether an RTP payload starts a key frame; None if the codec has none.
    """

    __slots__ = (
        "_begins",
        "_clock_rate",
        "_matched",
        "_others",
        "_rival",
        "_sdp_type",
        "payload_type",
        "ssrc",
    )

    def __init__(
        self,
        payload_type: int | None,
        clock_rate: int,
        begins: Callable[[bytes], bool] | None = None,
    ) -> None:
        self._sdp_type = payload_type
        self._clock_rate = clock_rate
        self._begins = begins
        self._matched = False
        """Whether a packet with the payload type of the SDP has arrived."""
        self._others: dict[int, int] = {}
        """Packet counts of recent SSRCs other than the followed one; they show whether a source is
        new."""
        self._rival = (-1, 0, 0)
        """A source that may replace the followed one: its SSRC, the sequence number expected of the
        followed source, and its own first timestamp since that source fell silent."""
        self.payload_type = -1 if payload_type is None else payload_type
        """The followed payload type: the one from the SDP once such a packet has arrived."""
        self.ssrc = -1
        """The followed SSRC; -1 before the first packet."""

    def belongs(
        self,
        second: int,
        sequence: int,
        timestamp: int,
        ssrc: int,
        payload: bytes,
        *,
        expected: int,
        newest: int,
    ) -> bool:
        """Whether a packet belongs to the track.

        Args:
            second: second byte of the header (marker and payload type).
            sequence: sequence number.
            timestamp: RTP timestamp.
            ssrc: source of the packet.
            payload: at least the first bytes of the payload.
            expected: the next sequence number; below 0 before the track's first packet.
            newest: timestamp of the track's last packet.
        """
        if not self._has_type(second, expected):
            return False
        if ssrc == self.ssrc:
            return True
        new = self.ssrc < 0 and ssrc not in self._others
        if new or self._replaces(
            sequence, timestamp, ssrc, payload, expected=expected, newest=newest
        ):
            self.follow(ssrc)
            return True
        return False

    def distrust(self, ssrc: int) -> None:
        """Mark a source as part of another session; follow it only if no other source sends."""
        self._count(ssrc, _NEW_SOURCE_PACKETS)

    def has_sdp_type(self, second: int) -> bool:
        """Whether an RTP header's second byte has the track's payload type."""
        return second & 0x7F == (self.payload_type if self._sdp_type is None else self._sdp_type)

    def follow(self, ssrc: int) -> None:
        """Follow this source from now on."""
        if self.ssrc >= 0 and ssrc != self.ssrc:
            self._count(self.ssrc, _NEW_SOURCE_PACKETS)
        self._others.pop(ssrc, None)
        self.ssrc = ssrc

    def _has_type(self, second: int, expected: int) -> bool:
        """Check the payload type. If the SDP's type never arrives, the packets decide."""
        kind = second & 0x7F
        if kind == self._sdp_type:
            if not self._matched:
                self._matched = True
                if self.payload_type != kind:  # another type was followed until now
                    self.payload_type, self.ssrc = kind, -1
            return True
        if second in RTCP:
            return False
        if self._matched or (expected >= 0 and self.payload_type == self._sdp_type):
            return False
        if self._sdp_type is None and self.ssrc >= 0:
            return kind == self.payload_type
        self.payload_type = kind
        return True

    def _replaces(
        self,
        sequence: int,
        timestamp: int,
        ssrc: int,
        payload: bytes,
        *,
        expected: int,
        newest: int,
    ) -> bool:
        """Whether another source replaces the followed one.

        It does so in three cases:
        - It continues the sequence numbers and timestamps of the followed source.
        - It is new and starts with a key frame, so the encoder has restarted.
        - Only this source has sent packets for a second.
        """
        distance = abs(signed_step(newest, timestamp))
        if (
            expected >= 0
            and (sequence - expected) & 0xFFFF < _MAX_LOSS
            and distance < _MAX_STEP_S * self._clock_rate
        ):
            return True
        packet_count = self._count(ssrc, 1)
        if (
            packet_count <= _NEW_SOURCE_PACKETS
            and self._begins is not None
            and self._begins(payload)
        ):
            return True
        if self._rival[:2] != (ssrc, expected):
            self._rival = ssrc, expected, timestamp
        return signed_step(self._rival[2], timestamp) > self._clock_rate

    def _count(self, ssrc: int, packets: int) -> int:
        packet_count = self._others.pop(ssrc, 0) + packets
        if len(self._others) >= _MAX_SOURCES:
            self._others.clear()
        self._others[ssrc] = packet_count
        return packet_count
