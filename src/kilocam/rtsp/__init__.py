"""RTSP, SDP, RTP and RTCP for client and server, without input or output.

Owns: messages, authentication, the handshake, interleaved framing, session descriptions, packets
and the list of camera quirks.
Never does: sockets, clocks, random numbers; they come as arguments.
Start reading at: `handshake.py`, then `server.py`, then `access_unit_reader.py`.
`docs/design/rtsp.md` describes the states and the camera quirks.
"""

from kilocam.rtsp.access_unit_reader import (
    AccessUnitReader,
    TrackLike,
    aac_config_of_track,
    depacketizer_for,
    packet_filter_for,
)
from kilocam.rtsp.auth import Authenticator
from kilocam.rtsp.av_sync import SYNC_PERIOD_US, SYNC_WINDOW_US, AvSync, measure_av_sync
from kilocam.rtsp.depacketize import AccessUnit, Depacketizer, RawDepacketizer, UnitKind
from kilocam.rtsp.depacketize_h264 import is_key_start, sprop_parameter_sets
from kilocam.rtsp.depacketize_h265 import (
    H265_SPROPS,
    h265_parameter_sets,
    has_decoding_order_numbers,
)
from kilocam.rtsp.depacketize_nal import split_aggregate
from kilocam.rtsp.errors import LocalProtocolError, RemoteProtocolError, RtspError
from kilocam.rtsp.handshake import Handshake
from kilocam.rtsp.handshake_result import (
    Failed,
    FailureReason,
    MediaSetup,
    Playing,
    Redirected,
    SrtpChannels,
    detect_formats,
)
from kilocam.rtsp.interleaved import (
    Demultiplexer,
    Frame,
    Message,
    Resync,
    SkippedBytes,
    frame,
    resync,
)
from kilocam.rtsp.late_teardown import outlives_connection
from kilocam.rtsp.media_setups import TransportRequest
from kilocam.rtsp.messages import NEED_DATA, MessageLimits
from kilocam.rtsp.mikey import SrtpKey, SrtpSuite, build_mikey, parse_key_header
from kilocam.rtsp.packet_filter import RTCP, TrackPacketFilter
from kilocam.rtsp.packetize import packetize_aac, packetize_h264, packetize_h265
from kilocam.rtsp.quirks import Quirk
from kilocam.rtsp.relay.frames import ChannelMap, map_channels, split_frames
from kilocam.rtsp.relay.media import RelayedMedia
from kilocam.rtsp.reorder import ReorderBuffer
from kilocam.rtsp.rtcp import (
    RECEIVER_SSRC,
    ReceptionReport,
    SenderReport,
    has_rtcp_bye,
    parse_sender_reports,
    receiver_report,
)
from kilocam.rtsp.rtp import RtpPacket, build_rtp, parse_rtp, signed_step
from kilocam.rtsp.sdp import Sdp, SdpMedia, build_sdp, parse_sdp
from kilocam.rtsp.server import RtspServer
from kilocam.rtsp.server_quirks import ServerQuirk
from kilocam.rtsp.server_types import (
    AccessRequested,
    Description,
    PlayRequested,
    RtpInfo,
    ServedTrack,
    ServerTransports,
    TornDown,
)
from kilocam.rtsp.session_request import LIVE_MEDIA, SessionRequest
from kilocam.rtsp.srtp import SrtpCipher
from kilocam.rtsp.url import CameraUrl, Credentials, parse_url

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
    "SrtpSuite",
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
    "is_key_start",
    "map_channels",
    "measure_av_sync",
    "outlives_connection",
    "packet_filter_for",
    "packetize_aac",
    "packetize_h264",
    "packetize_h265",
    "parse_key_header",
    "parse_rtp",
    "parse_sdp",
    "parse_sender_reports",
    "parse_url",
    "receiver_report",
    "resync",
    "signed_step",
    "split_aggregate",
    "split_frames",
    "sprop_parameter_sets",
]
