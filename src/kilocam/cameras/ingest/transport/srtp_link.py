"""A layer that decrypts SRTP, so that the log has plain RTP and needs no key (quirk 19)."""

from collections.abc import Sequence

from kilocam.cameras.ingest.transport.links import Layer, Link
from kilocam.media.rtsp import RTCP, Demultiplexer, Frame, Message, SrtpChannels, SrtpCipher, frame

MAX_REJECTED = 200
"""After this number of undecryptable packets in a row, the key counts as wrong and the link ends. A
new session brings the right key."""


class _Medium:
    """The ciphers of one medium. Its first valid packet shows which key the camera uses."""

    def __init__(self, setup: SrtpChannels) -> None:
        self.sender = SrtpCipher(setup.own_key, sending=True)
        self.is_encrypted = setup.is_required
        """Whether unencrypted packets are refused. It starts false for cameras that name a key but
        may not use it, and becomes true with the first encrypted packet."""
        self._receivers = [SrtpCipher(key, sending=False) for key in setup.camera_keys]
        self.rejected = 0
        """Number of packets that could not be decrypted since the last one that could."""

    def decrypt(self, packet: bytes) -> bytes | None:
        for receiver in self._receivers:
            if (plain := receiver.decrypt(packet)) is not None:
                if plain[1] not in RTCP:
                    self._receivers, self.is_encrypted, self.rejected = [receiver], True, 0
                return plain
        if not self.is_encrypted:
            return packet
        self.rejected += 1
        return None


class SrtpLink(Layer):
    """Decrypts received frames and encrypts sent ones. Invalid packets are dropped.

    Args:
        below: carries interleaved frames.
        media: the keys of the encrypted media.
        channels: all channels of the session.
        rest: received after the answer to PLAY.
    """

    def __init__(
        self, below: Link, media: Sequence[SrtpChannels], channels: frozenset[int], rest: bytes
    ) -> None:
        super().__init__(below)
        self._media: dict[int, _Medium] = {}
        for setup in media:
            self._media |= dict.fromkeys(setup.channels, _Medium(setup))
        self._incoming, self._outgoing = Demultiplexer(channels), Demultiplexer(channels)
        self._ready = self._decode(memoryview(rest))

    def _decode(self, data: memoryview) -> bytes:
        plain = self._convert(self._incoming, bytes(data), sending=False)
        if any(medium.rejected >= MAX_REJECTED for medium in self._media.values()):
            self._fail("its SRTP packets do not fit the key that it named")
        return plain

    def _encode(self, data: bytes) -> bytes:
        return self._convert(self._outgoing, data, sending=True)

    def _convert(self, frames: Demultiplexer, data: bytes, *, sending: bool) -> bytes:
        parts = []
        for event in frames.feed(data):
            if isinstance(event, Message):
                parts.append(event.data)
            elif isinstance(event, Frame):
                medium = self._media.get(event.channel)
                packet: bytes | None = event.packet
                if medium is not None and not sending:
                    packet = medium.decrypt(event.packet)
                elif medium is not None and medium.is_encrypted:
                    packet = medium.sender.encrypt(event.packet)
                if packet is not None:
                    parts.append(frame(event.channel, packet))
        return b"".join(parts)
