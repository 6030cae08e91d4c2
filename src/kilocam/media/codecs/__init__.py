"""Codecs and containers: MP4 files, decoding and transcoding, JPEG, GStreamer and test footage.

Only this package uses PyAV and GStreamer. Apart from `footage_reader.py`, it knows neither cameras
nor wall time.
Start reading at `samples.py`, then `fmp4.py`.
"""

from kilocam.media.codecs.audio_decoder import (
    DECODED_AUDIO_RATE,
    AudioChunk,
    AudioDecoder,
    Waveform,
    decode_audio_file,
)
from kilocam.media.codecs.audio_transcoder import (
    AAC_FRAME,
    AudioTranscoder,
    aac_format_for,
    silent_frame,
)
from kilocam.media.codecs.codec_config import (
    aac_format,
    h264_format,
    h265_format,
    mp4_audio_format,
    rtp_audio_format,
    rtp_picture_format,
)
from kilocam.media.codecs.errors import DecodeError, MediaError, VideoFileError
from kilocam.media.codecs.file_transcoder import H265Encoding, VideoEncoding
from kilocam.media.codecs.fisheye import DewarpedArea
from kilocam.media.codecs.fmp4 import fragment, init_segment
from kilocam.media.codecs.footage_reader import FootageReader, timestamp_at
from kilocam.media.codecs.gstreamer_process import GStreamerPipelines
from kilocam.media.codecs.h264_transcoder import (
    EncodedPicture,
    H264Transcoder,
    picture_size,
    shown_size,
    transcoded_format,
)
from kilocam.media.codecs.image_decoder import decode_image
from kilocam.media.codecs.media_file import (
    VIDEO_CLOCK,
    FileSample,
    FileTrack,
    MediaFile,
    PcmArray,
    PictureArray,
    decode_pictures,
    encode_media,
    open_media,
    open_raw_video,
)
from kilocam.media.codecs.mp4 import Mp4Spool, Mp4Writer
from kilocam.media.codecs.mp4_boxes import LONGEST_SAMPLE
from kilocam.media.codecs.object_crop import ObjectCrop, crop_object
from kilocam.media.codecs.pattern_generator import (
    PatternSpec,
    StillSpec,
    draw_pattern,
    draw_still,
    pattern_media,
    resized,
    still_media,
)
from kilocam.media.codecs.samples import (
    AacFormat,
    AnyAudioFormat,
    H264Format,
    H265Format,
    MediaTrack,
    Mp4AudioFormat,
    Mpeg4Format,
    OpusFormat,
    PcmFormat,
    PictureFormat,
    Sample,
    mime_type,
)
from kilocam.media.codecs.timelapse_encoder import TimelapseEncoder
from kilocam.media.codecs.video_decoder import (
    DecodedPicture,
    DecoderFactory,
    KeyFrameDecoder,
    PictureRegion,
    Pixels,
    decode_all,
    decode_until,
    encode_jpeg,
    open_residual_decoder,
    open_video_decoder,
)
from kilocam.media.codecs.video_file import (
    FilePicture,
    FileSound,
    VideoFileReader,
    describe_video_file,
    open_video_file,
)
from kilocam.media.codecs.video_redaction import ObjectFinder
from kilocam.media.codecs.view_options import UNALTERED_VIEW, ViewOptions

__all__ = [
    "AAC_FRAME",
    "DECODED_AUDIO_RATE",
    "LONGEST_SAMPLE",
    "UNALTERED_VIEW",
    "VIDEO_CLOCK",
    "AacFormat",
    "AnyAudioFormat",
    "AudioChunk",
    "AudioDecoder",
    "AudioTranscoder",
    "DecodeError",
    "DecodedPicture",
    "DecoderFactory",
    "DewarpedArea",
    "EncodedPicture",
    "FilePicture",
    "FileSample",
    "FileSound",
    "FileTrack",
    "FootageReader",
    "GStreamerPipelines",
    "H264Format",
    "H264Transcoder",
    "H265Encoding",
    "H265Format",
    "KeyFrameDecoder",
    "MediaError",
    "MediaFile",
    "MediaTrack",
    "Mp4AudioFormat",
    "Mp4Spool",
    "Mp4Writer",
    "Mpeg4Format",
    "ObjectCrop",
    "ObjectFinder",
    "OpusFormat",
    "PatternSpec",
    "PcmArray",
    "PcmFormat",
    "PictureArray",
    "PictureFormat",
    "PictureRegion",
    "Pixels",
    "Sample",
    "StillSpec",
    "TimelapseEncoder",
    "VideoEncoding",
    "VideoFileError",
    "VideoFileReader",
    "ViewOptions",
    "Waveform",
    "aac_format",
    "aac_format_for",
    "crop_object",
    "decode_all",
    "decode_audio_file",
    "decode_image",
    "decode_pictures",
    "decode_until",
    "describe_video_file",
    "draw_pattern",
    "draw_still",
    "encode_jpeg",
    "encode_media",
    "fragment",
    "h264_format",
    "h265_format",
    "init_segment",
    "mime_type",
    "mp4_audio_format",
    "open_media",
    "open_raw_video",
    "open_residual_decoder",
    "open_video_decoder",
    "open_video_file",
    "pattern_media",
    "picture_size",
    "resized",
    "rtp_audio_format",
    "rtp_picture_format",
    "shown_size",
    "silent_frame",
    "still_media",
    "timestamp_at",
    "transcoded_format",
]
