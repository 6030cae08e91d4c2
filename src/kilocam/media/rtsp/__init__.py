"""RTSP, SDP, RTP and RTCP for client and server, without input or output.

Owns: messages, authentication, the handshake, interleaved framing, session descriptions, packets
and the list of camera quirks. Never does: sockets, clocks, random numbers; they come as arguments.
Start reading at: `handshake.py`, then `server.py`, then `access_unit_reader.py`.
`docs/design/rtsp.md` describes the states and the camera quirks. A comment such as "quirk 25" names
a numbered row of that page.
"""

from kilocam.media.rtsp.access_unit_reader import (
    AccessUnitReader,
    aac_config_of_track,
    depacketizer_for,
    packet_filter_for,
    sound_reader,
)
from kilocam.media.rtsp.auth import Authenticator
from kilocam.media.rtsp.av_sync import SYNC_PERIOD_US, SYNC_WINDOW_US, AvSync, measure_av_sync
from kilocam.media.rtsp.depacketize import AccessUnit, Depacketizer, RawDepacketizer, UnitKind
from kilocam.media.rtsp.depacketize_h264 import sprop_parameter_sets
from kilocam.media.rtsp.depacketize_h265 import (
    H265_SPROPS,
    h265_parameter_sets,
    has_decoding_order_numbers,
)
from kilocam.media.rtsp.depacketize_nal import split_aggregate
from kilocam.media.rtsp.errors import LocalProtocolError, RemoteProtocolError, RtspError
from kilocam.media.rtsp.handshake import Handshake
from kilocam.media.rtsp.handshake_result import (
    Failed,
    FailureReason,
    MediaSetup,
    Playing,
    Redirected,
    SrtpChannels,
    detect_formats,
)
from kilocam.media.rtsp.interleaved import (
    Demultiplexer,
    Frame,
    Message,
    Resync,
    SkippedBytes,
    frame,
    resync,
)
from kilocam.media.rtsp.late_teardown import outlives_connection
from kilocam.media.rtsp.media_setups import TransportRequest
from kilocam.media.rtsp.messages import NEED_DATA, MessageLimits
from kilocam.media.rtsp.mikey import SrtpKey, build_mikey, parse_key_header
from kilocam.media.rtsp.packet_filter import RTCP, TrackPacketFilter
from kilocam.media.rtsp.packetize import packetize_aac, packetize_h264, packetize_h265
from kilocam.media.rtsp.quirks import Quirk
from kilocam.media.rtsp.relay.frames import ChannelMap, map_channels, split_frames
from kilocam.media.rtsp.relay.media import RelayedMedia
from kilocam.media.rtsp.reorder import ReorderBuffer
from kilocam.media.rtsp.rtcp import (
    RECEIVER_SSRC,
    ReceptionReport,
    SenderReport,
    has_rtcp_bye,
    parse_sender_reports,
    receiver_report,
)
from kilocam.media.rtsp.rtp import RtpPacket, build_rtp, parse_rtp, signed_step
from kilocam.media.rtsp.sdp import Sdp, SdpMedia, TrackLike, build_sdp
from kilocam.media.rtsp.server import RtspServer
from kilocam.media.rtsp.server_quirks import ServerQuirk
from kilocam.media.rtsp.server_types import (
    AccessRequested,
    Description,
    PlayRequested,
    RtpInfo,
    ServedTrack,
    ServerTransports,
    TornDown,
)
from kilocam.media.rtsp.session_request import LIVE_MEDIA, SessionRequest
from kilocam.media.rtsp.srtp import SrtpCipher
from kilocam.media.rtsp.url import CameraUrl, Credentials, parse_url

__all__ = [
    "H265_SPROPS",
    "LIVE_MEDIA",
    "NEED_DATA",
    "RECEIVER_SSRC",
    "RTCP",
    "SYNC_PERIOD_US",
    "SYNC_WINDOW_US",
    "AccessRequested",
    "AccessUnit",
    "AccessUnitReader",
    "Authenticator",
    "AvSync",
    "CameraUrl",
    "ChannelMap",
    "Credentials",
    "Demultiplexer",
    "Depacketizer",
    "Description",
    "Failed",
    "FailureReason",
    "Frame",
    "Handshake",
    "LocalProtocolError",
    "MediaSetup",
    "Message",
    "MessageLimits",
    "PlayRequested",
    "Playing",
    "Quirk",
    "RawDepacketizer",
    "ReceptionReport",
    "Redirected",
    "RelayedMedia",
    "RemoteProtocolError",
    "ReorderBuffer",
    "Resync",
    "RtpInfo",
    "RtpPacket",
    "RtspError",
    "RtspServer",
    "Sdp",
    "SdpMedia",
    "SenderReport",
    "ServedTrack",
    "ServerQuirk",
    "ServerTransports",
    "SessionRequest",
    "SkippedBytes",
    "SrtpChannels",
    "SrtpCipher",
    "SrtpKey",
    "TornDown",
    "TrackLike",
    "TrackPacketFilter",
    "TransportRequest",
    "UnitKind",
    "aac_config_of_track",
    "build_mikey",
    "build_rtp",
    "build_sdp",
    "depacketizer_for",
    "detect_formats",
    "frame",
    "h265_parameter_sets",
    "has_decoding_order_numbers",
    "has_rtcp_bye",
    "map_channels",
    "measure_av_sync",
    "outlives_connection",
    "packet_filter_for",
    "packetize_aac",
    "packetize_h264",
    "packetize_h265",
    "parse_key_header",
    "parse_rtp",
    "parse_sender_reports",
    "parse_url",
    "receiver_report",
    "resync",
    "signed_step",
    "sound_reader",
    "split_aggregate",
    "split_frames",
    "sprop_parameter_sets",
]
