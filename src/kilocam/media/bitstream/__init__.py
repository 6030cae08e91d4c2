"""Parses H.264, H.265, MPEG-4 part 2, JPEG, AAC and Opus data without decoding it.

Owns: NAL units, parameter sets, slice headers, key frames, the quantiser, AAC and Opus headers, and
the decoder configuration records of MP4.
Never does: packets, files, input or output; it imports no other Kilocam package.
Start reading at: `h264_nal.py`, then `h264_sps.py`.
"""

from kilocam.media.bitstream.aac import (
    AudioSpecificConfig,
    parse_adts,
    parse_audio_config,
    split_adts,
)
from kilocam.media.bitstream.avc_config import build_avc_config, parse_avc_config
from kilocam.media.bitstream.bit_reader import BitReader
from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_access_unit import is_first_slice, is_idr, is_key, is_leading
from kilocam.media.bitstream.h264_nal import (
    H264NalKind,
    h264_nal_kind,
    is_picture,
    join_avcc,
    split_annex_b,
    split_avcc,
    unescape,
)
from kilocam.media.bitstream.h264_player_sps import player_sps
from kilocam.media.bitstream.h264_pps import H264Pps, parse_h264_pps
from kilocam.media.bitstream.h264_slice import H264SliceKind
from kilocam.media.bitstream.h264_sps import H264Sps, parse_h264_sps
from kilocam.media.bitstream.h265_nal import (
    H265NalKind,
    h265_nal_kind,
    is_h265_base,
    is_h265_first_slice,
    is_h265_key,
    is_h265_leading,
    is_h265_picture,
    is_irap,
)
from kilocam.media.bitstream.h265_sps import h265_reorder_frames, parse_h265_sps
from kilocam.media.bitstream.hvc_config import build_h265_config, parse_h265_config
from kilocam.media.bitstream.jpeg import jpeg_size, split_jpeg
from kilocam.media.bitstream.latm import (
    StreamMuxConfig,
    build_stream_mux,
    parse_stream_mux,
    read_latm,
)
from kilocam.media.bitstream.mpeg4_video import mpeg4_config, parse_mpeg4_layer
from kilocam.media.bitstream.opus import opus_samples

__all__ = [
    "AudioSpecificConfig",
    "BitReader",
    "BitstreamError",
    "H264NalKind",
    "H264Pps",
    "H264SliceKind",
    "H264Sps",
    "H265NalKind",
    "StreamMuxConfig",
    "build_avc_config",
    "build_h265_config",
    "build_stream_mux",
    "h264_nal_kind",
    "h265_nal_kind",
    "h265_reorder_frames",
    "is_first_slice",
    "is_h265_base",
    "is_h265_first_slice",
    "is_h265_key",
    "is_h265_leading",
    "is_h265_picture",
    "is_idr",
    "is_irap",
    "is_key",
    "is_leading",
    "is_picture",
    "join_avcc",
    "jpeg_size",
    "mpeg4_config",
    "opus_samples",
    "parse_adts",
    "parse_audio_config",
    "parse_avc_config",
    "parse_h264_pps",
    "parse_h264_sps",
    "parse_h265_config",
    "parse_h265_sps",
    "parse_mpeg4_layer",
    "parse_stream_mux",
    "player_sps",
    "read_latm",
    "split_adts",
    "split_annex_b",
    "split_avcc",
    "split_jpeg",
    "unescape",
]
