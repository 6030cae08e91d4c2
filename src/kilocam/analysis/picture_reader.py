"""Decodes pictures from stored pieces: packets, access units, decoder.

Most tasks need only one key frame, so its decoder stays open. A second picture makes the reader
decode the whole GOP in order.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, groupby, islice
from operator import itemgetter

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.errors import FootageError
from kilocam.analysis.pictures import TOLERANCE_US, StoredPieces
from kilocam.core import CameraSession, Piece, Track
from kilocam.core.types.accelerators import DecoderDevices
from kilocam.media.codecs import (
    DecodedPicture,
    DecodeError,
    DecoderFactory,
    FootageReader,
    H264Format,
    H265Format,
    KeyFrameDecoder,
    PictureFormat,
    Sample,
    decode_all,
    open_residual_decoder,
    rtp_picture_format,
)
from kilocam.media.codecs.hwaccel import DecoderSelector, device_decoder
from kilocam.media.rtsp import AccessUnit, AccessUnitReader, UnitKind

type EncodedPicture = tuple[Sample, PictureFormat]
"""One compressed frame with its format. The sample's times are microseconds of wall time."""
_MIN_DEVICE_BYTES = 60_000
"""Smaller key frames are not sent to a hardware decoder: software needs only milliseconds for
them."""
_RESIDUAL_CHOICE = 9
"""The frame for a residual is chosen among this number of predicted frames at a window's start."""
_MIN_RESIDUAL_SHARE = 0.25
"""A frame with less than this share of the largest candidate's bytes is not chosen for a residual.
It may only repeat the picture before it."""


@dataclass(frozen=True, slots=True)
class StoredPicture:
    """A decoded picture from stored footage."""

    at_us: int
    decoded: DecodedPicture

    @property
    def width(self) -> int:
        """Width in square pixels, as the picture is displayed."""
        return self.decoded.display_size[0]

    @property
    def height(self) -> int:
        """Height in square pixels, as the picture is displayed."""
        return self.decoded.display_size[1]

    def rgb(self, width: int, height: int) -> NDArray[np.uint8]:
        """The whole picture scaled to height x width x 3."""
        return self.decoded.rgb(width, height)

    def grey(self, width: int, height: int) -> NDArray[np.uint8]:
        """The whole picture scaled to height x width; each cell is the mean of its pixels."""
        return self.decoded.grey(width, height)

    def luma(self) -> NDArray[np.uint8]:
        """The brightness of each coded pixel."""
        return self.decoded.luma()


class PictureReader:
    """A `PictureSource` for stored H.264, H.265, MPEG-4 part 2 and Motion JPEG.

    Args:
        deblocking: without it, pictures decode faster but show block edges.
        on: gives the function that opens decoders on a device.
    """

    def __init__(
        self, *, deblocking: bool = True, on: Callable[[str], DecoderFactory] = device_decoder
    ) -> None:
        self._on = on
        self._devices: DecoderDevices = ()
        self._on_device: KeyFrameDecoder | None = None
        self._deblocking = deblocking
        self._key_frames = KeyFrameDecoder(deblocking=deblocking)
        self._residuals = KeyFrameDecoder(opener=open_residual_decoder)

    def __call__(self, footage: StoredPieces, from_us: int) -> Iterator[StoredPicture]:
        """Yield pictures from `from_us` on, in presentation order.

        Raises:
            FootageError: the first picture is a key frame and cannot be decoded.
        """
        encoded = _encoded_pictures(footage)
        run = _run_until(encoded, from_us)
        if len(run) == 1:
            first = self._key_frame(*run[0])
            yield first
            from_us = first.at_us + 1
        for picture in _decode(chain(run, encoded), deblocking=self._deblocking):
            if picture.at_us >= from_us:
                yield picture

    def use_devices(self, devices: DecoderDevices) -> None:
        """Decode large key frames on these devices from now on."""
        if devices != self._devices:
            selector = DecoderSelector(self._on)
            selector.use(devices)
            self._devices = devices
            self._on_device = KeyFrameDecoder(opener=selector.open) if devices else None

    def residual(self, footage: StoredPieces, from_us: int) -> NDArray[np.uint8] | None:
        """The brightness of a predicted frame soon after `from_us`, without its references.

        None if no such frame of H.264 or H.265 is stored yet, or if it cannot be decoded.
        """
        frames = (
            (sample, picture_format)
            for sample, picture_format in _encoded_pictures(footage)
            if sample.pts >= from_us - TOLERANCE_US
            and not sample.key
            and isinstance(picture_format, H264Format | H265Format)
        )
        chosen = _cheap_frame(list(islice(frames, _RESIDUAL_CHOICE)))
        try:
            return self._residuals.decode(*chosen).luma() if chosen else None
        except DecodeError:
            return None

    def residuals(
        self, footage: Iterable[tuple[CameraSession, Piece]], every_us: int
    ) -> Iterator[tuple[int, NDArray[np.uint8]]]:
        """Yield the time and residual of a predicted frame every `every_us`.

        B-frames are left out, because they hold too little of the motion.
        """
        due_us = newest_us = 0
        for sample, entry in _encoded_pictures(footage):
            is_due, newest_us = sample.pts >= max(due_us, newest_us), max(newest_us, sample.pts)
            if is_due and not sample.key and isinstance(entry, H264Format | H265Format):
                try:
                    yield sample.pts, self._residuals.decode(sample, entry).luma()
                except DecodeError:
                    continue
            if is_due or sample.key:
                due_us = sample.pts + every_us

    def _key_frame(self, sample: Sample, picture_format: PictureFormat) -> StoredPicture:
        if on_device := self._device_for(sample, picture_format):
            with suppress(DecodeError):
                return StoredPicture(sample.pts, on_device.decode(sample, picture_format))
        try:
            return StoredPicture(sample.pts, self._key_frames.decode(sample, picture_format))
        except DecodeError as error:
            raise FootageError(str(error)) from None

    def _device_for(self, sample: Sample, picture_format: PictureFormat) -> KeyFrameDecoder | None:
        has_device = any(codec == picture_format.decoder for codec, _ in self._devices)
        return self._on_device if has_device and len(sample.data) >= _MIN_DEVICE_BYTES else None


def _video_track(session: CameraSession) -> Track | None:
    return next((track for track in session.tracks if track.media == "video"), None)


def _run_until(encoded: Iterator[EncodedPicture], at_us: int) -> list[EncodedPicture]:
    """The first picture at or after `at_us`, preceded by all since the last key frame.

    The list is empty if the footage ends before `at_us`.
    """
    run: list[EncodedPicture] = []
    for sample, picture_format in encoded:
        if sample.key:
            run.clear()
        run.append((sample, picture_format))
        if sample.pts >= at_us:
            return run
    return []


def _cheap_frame(frames: list[EncodedPicture]) -> EncodedPicture | None:
    """Choose the smallest frame that is large enough to hold a new picture.

    The first frame is avoided, because it also refines its key frame, which looks like motion.
    """
    frames = frames[1:] or frames
    least = _MIN_RESIDUAL_SHARE * max((len(sample.data) for sample, _ in frames), default=0)
    enough = (each for each in frames if len(each[0].data) >= least)
    return min(enough, key=lambda each: len(each[0].data), default=None)


def _decode(encoded: Iterable[EncodedPicture], *, deblocking: bool) -> Iterator[StoredPicture]:
    """Decode in presentation order; a change of format first drains the decoder."""
    for picture_format, run in groupby(encoded, key=itemgetter(1)):
        samples = (sample for sample, _ in run)
        for picture in decode_all(samples, (picture_format,), deblocking=deblocking):
            yield StoredPicture(picture.pts, picture)


def decode_pieces(footage: Iterable[tuple[CameraSession, Piece]]) -> Iterator[StoredPicture]:
    """All pictures in presentation order, without deblocking; pieces are read on demand."""
    return _decode(_encoded_pictures(footage), deblocking=False)


def _encoded_pictures(footage: Iterable[tuple[CameraSession, Piece]]) -> Iterator[EncodedPicture]:
    """Encoded pictures from the first key frame on, in the order sent."""
    for _, pieces in groupby(footage, key=lambda each: (each[0].epoch, each[0].session)):
        reader: SessionReader | None = None
        for session, piece in pieces:
            reader = reader or SessionReader(session)
            yield from reader.read(piece)


class SessionReader:
    """Finds the encoded pictures in the pieces of one session, from its first key frame on."""

    def __init__(self, session: CameraSession) -> None:
        self._reader: FootageReader[AccessUnit] | None = None
        self._codec, self._rotation = "", session.rotation
        self._format: PictureFormat | None = None
        if (video := _video_track(session)) is not None:
            packets = AccessUnitReader((video,), decodable_only=True)
            self._reader = FootageReader(packets, video.clock_rate, from_key=True)
            self._codec = video.codec

    def read(self, piece: Piece) -> Iterator[EncodedPicture]:
        """The pictures that the next piece completes, in the order sent."""
        if (reader := self._reader) is None:
            return
        for unit in reader.read(piece):
            if unit.kind is UnitKind.RAW:
                self._reader = None
                return
            if unit.key and unit.parameter_sets:
                found = rtp_picture_format(self._codec, unit.parameter_sets, self._rotation)
                self._format = found or self._format
            if self._format is not None:
                at_us, data = reader.wall_us(unit.ts), unit.data
                sample = Sample(track=1, pts=at_us, dts=at_us, duration=0, key=unit.key, data=data)
                yield sample, self._format
