"""Encrypts and decrypts packets with libsrtp (RFC 3711). The library is loaded at first use.

`pylibsrtp` lacks three things that cameras need. The MKI is not authenticated, so it is removed
and inserted here. The packet buffer and the rollover counter are set through the binding.
"""

from typing import Any

from kilocam.media.rtsp.mikey import SrtpKey, SrtpSuite
from kilocam.media.rtsp.packet_filter import RTCP

_PROFILES = {
    SrtpSuite.AES_80: "SRTP_PROFILE_AES128_CM_SHA1_80",
    SrtpSuite.AES_32: "SRTP_PROFILE_AES128_CM_SHA1_32",
    SrtpSuite.GCM_128: "SRTP_PROFILE_AEAD_AES_128_GCM",
    SrtpSuite.GCM_256: "SRTP_PROFILE_AEAD_AES_256_GCM",
}
_REPLAY_WINDOW = 1024
_BUFFER_BYTES = 66_000
"""Size of the buffer for the largest packet and its SRTP trailer. The buffer that `pylibsrtp`
allocates has only 1500 bytes."""
_RTCP_TAG_BYTES = 10
_MAX_SOURCES = 64
"""Maximum number of SSRCs to accept. It bounds memory, because libsrtp keeps a state for each."""


class SrtpCipher:
    """Encrypts or decrypts the RTP and RTCP packets of one medium, in one direction."""

    def __init__(self, key: SrtpKey, *, sending: bool) -> None:
        import pylibsrtp
        from pylibsrtp._binding import ffi

        def policy(ssrc_type: int, ssrc: int = 0) -> pylibsrtp.Policy:
            profile = getattr(pylibsrtp.Policy, _PROFILES[key.suite])
            made = pylibsrtp.Policy(key.material, ssrc_type, ssrc, profile)
            made.window_size = _REPLAY_WINDOW
            return made

        kinds = pylibsrtp.Policy
        any_source = kinds.SSRC_ANY_OUTBOUND if sending else kinds.SSRC_ANY_INBOUND
        self._error = pylibsrtp.Error
        self._session = session = pylibsrtp.Session(policy(any_source))
        session._cdata = ffi.new("char[]", _BUFFER_BYTES)
        session._buffer = ffi.buffer(session._cdata)
        for ssrc, count in dict(key.rollovers).items():
            if count:
                session.add_stream(policy(kinds.SSRC_SPECIFIC, ssrc))
                _set_rollovers(session, ssrc, count)
        self._mki = key.mki
        self._tag_bytes = (key.suite.tag_bytes, 0 if key.suite.is_gcm else _RTCP_TAG_BYTES)
        self._sources: set[bytes] = set()

    def encrypt(self, packet: bytes) -> bytes | None:
        """The protected packet; None for an invalid or repeated one."""
        is_rtcp = len(packet) > 1 and packet[1] in RTCP
        try:
            data = self._session.protect_rtcp(packet) if is_rtcp else self._session.protect(packet)
        except self._error:
            return None
        end = len(data) - self._tag_bytes[is_rtcp]
        return data[:end] + self._mki + data[end:]

    def decrypt(self, packet: bytes) -> bytes | None:
        """The plain packet; None if it is forged, damaged or repeated."""
        if len(packet) < 12 + len(self._mki):
            return None
        is_rtcp = packet[1] in RTCP
        source = packet[4:8] if is_rtcp else packet[8:12]
        if len(self._sources) >= _MAX_SOURCES and source not in self._sources:
            return None
        if self._mki:
            end = len(packet) - self._tag_bytes[is_rtcp]
            packet = packet[: end - len(self._mki)] + packet[end:]
        session = self._session
        try:
            plain = session.unprotect_rtcp(packet) if is_rtcp else session.unprotect(packet)
        except self._error:
            return None
        self._sources.add(source)
        return plain


def _set_rollovers(session: Any, ssrc: int, count: int) -> None:  # Any: private parts of it
    """Tell libsrtp how often a source's sequence numbers have wrapped before we joined it."""
    import ctypes

    from pylibsrtp import _binding

    address = int(_binding.ffi.cast("uintptr_t", session._srtp[0]))
    ctypes.CDLL(_binding.__file__).srtp_set_stream_roc(
        ctypes.c_void_p(address), ctypes.c_uint32(ssrc), ctypes.c_uint32(count)
    )
