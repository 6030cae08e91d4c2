"""Hardware decoding: find devices that work on this machine and are cheaper than software.

Devices are tested in another process with generated video, because a driver may crash or hang. Then
a new process continues with the next device. A device must give the same pictures as software. It
is used if it takes less CPU time, including the time to open a decoder.

Run with the names of devices, this module writes one line at the start of each device, and one for
each codec that works.
"""

import json
import signal
import sys
import time
from asyncio.subprocess import DEVNULL
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from fractions import Fraction
from functools import cache
from pathlib import Path
from typing import Literal

import av
from av.codec.hwaccel import HWAccel, hwdevices_available
from av.packet import Packet
from av.video.codeccontext import VideoCodecContext
from blake3 import blake3

from kilocam.core.child_process import start_process
from kilocam.core.machine.process_progress import ProgressDeadline, progress_timeout
from kilocam.core.types.accelerators import DecoderDevices
from kilocam.media.bitstream import join_avcc
from kilocam.media.codecs.codec_config import h264_format, h265_format
from kilocam.media.codecs.file_transcoder import H265Encoding, VideoEncoding
from kilocam.media.codecs.media_file import encode_media
from kilocam.media.codecs.pattern_generator import PatternSpec, draw_pattern
from kilocam.media.codecs.samples import H264Format, H265Format, PictureFormat
from kilocam.media.codecs.video_decoder import DecoderFactory, open_video_decoder

type Codec = Literal["h264", "hevc"]
"""FFmpeg's codec names."""
_UNABLE = (av.FFmpegError, ValueError, NotImplementedError)
"""Errors of PyAV if a device or decoder is missing or does not support the format."""
_V4L2 = "v4l2m2m"
_WITH_OWN_DECODERS = ("qsv", "amf", _V4L2)
"""Such as `h264_qsv`, which opens the device by itself. FFmpeg makes a context for Quick Sync only
through VA-API, which PyAV's wheels lack (`qsv_device_create`). Other devices use `h264`."""
_PROFILES: Mapping[Codec, tuple[int, ...]] = {"h264": (66, 77, 100), "hevc": (1, 0x21)}
"""Profiles that are tested, by the second byte of a configuration: Baseline, Main and High; Main of
both tiers."""
_TRIAL_S = 10
_START_S = 60.0
_PROBE_FORMATS: Mapping[Codec, PictureFormat] = {
    "hevc": H265Format(config=b""),
    "h264": H264Format(config=b"", width=1280, height=720),
}
TRIAL_COMMAND = (sys.executable, "-m", "kilocam.media.codecs.hwaccel")
_SEGMENT = PatternSpec(width=1280, height=720, fps=15, seconds=4)


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceTrial:
    """Result of a device for a codec; times are CPU milliseconds per 1280x720 picture."""

    device: str
    codec: Codec
    ms: float
    software_ms: float

    @property
    def pays(self) -> bool:
        """Whether the device is cheaper than software."""
        return self.ms < self.software_ms


def cheapest_devices(trials: Iterable[DeviceTrial]) -> DecoderDevices:
    """The cheapest device for each codec, if it is cheaper than software."""
    paying = sorted((each for each in trials if each.pays), key=lambda each: -each.ms)
    return tuple({each.codec: each.device for each in paying}.items())


def device_decoder(device: str, *, alone: bool = False) -> DecoderFactory:
    """A function that opens decoders on a device; `alone` forbids the fallback to software."""

    def opener(entry: PictureFormat) -> VideoCodecContext:
        codec = _codec(entry)
        if device in _WITH_OWN_DECODERS:
            context = av.CodecContext.create(f"{codec}_{device}", "r")
        else:
            accelerated = HWAccel(device, allow_software_fallback=not alone)
            context = av.CodecContext.create(codec, "r", hwaccel=accelerated)
            if not context.is_hwaccel:
                raise NotImplementedError(device)
        assert isinstance(context, VideoCodecContext)
        context.extradata = entry.config
        context.open()
        return context

    return opener


class DecoderSelector:
    """Opens decoders, in software until a device is known to be cheaper.

    Args:
        on: gives the function that opens decoders on a device.
    """

    def __init__(self, on: Callable[[str], DecoderFactory] = device_decoder) -> None:
        self._on = on
        self._chosen: dict[str, DecoderFactory] = {}

    def choose(self, trials: Iterable[DeviceTrial]) -> None:
        """Use the cheapest device for each codec, if it is cheaper than software."""
        self.use(cheapest_devices(trials))

    def use(self, devices: DecoderDevices) -> None:
        """Use these devices."""
        self._chosen = {codec: self._on(device) for codec, device in devices}

    def open(self, entry: PictureFormat) -> VideoCodecContext:
        """Open a decoder; in software if the device is full or does not support the format."""
        codec = _codec(entry)
        chosen = self._chosen.get(codec) if isinstance(entry, H264Format | H265Format) else None
        # Only 8-bit 4:2:0 was tested.
        if chosen is not None and entry.config[1] in _PROFILES[codec]:
            with suppress(*_UNABLE):
                return chosen(entry)
        return open_video_decoder(entry)


async def try_devices(command: Sequence[str] = TRIAL_COMMAND) -> list[DeviceTrial]:
    """Test all devices, and give those that can decode.

    Args:
        command: tests the devices that are appended to it; by default this module.
    """
    trials: list[DeviceTrial] = []
    remaining = [*hwdevices_available(), _V4L2]
    with suppress(TimeoutError):
        while remaining and (started := await _run_trials([*command, *remaining], trials)):
            remaining = remaining[started:]
    return trials


async def _run_trials(command: Sequence[str], trials: list[DeviceTrial]) -> int:
    """Add results to `trials`; returns how many devices were started before the process ended."""
    process = await start_process(command, stderr=DEVNULL)
    started = 0
    try:
        async with progress_timeout(ProgressDeadline.of_start(process.pid, _START_S)):
            async for line in process.stdout:
                if found := json.loads(line):
                    trials.append(DeviceTrial(**found))
                else:
                    started += 1
    finally:
        process.kill()
        process.stdin.close()
    await process.wait()
    return started


def measure_device(device: str, codec: Codec, opener: DecoderFactory) -> DeviceTrial | None:
    """Measure a device; None if its pictures differ from those of software."""
    ms, shown = _decoded(codec, opener)
    software_ms, right = _decoded(codec, open_video_decoder)
    if shown != right:
        return None
    return DeviceTrial(
        device=device, codec=codec, ms=round(ms, 2), software_ms=round(software_ms, 2)
    )


def _codec(entry: PictureFormat) -> Codec:
    return "h264" if isinstance(entry, H264Format) else "hevc"


def _decoded(codec: Codec, opener: DecoderFactory) -> tuple[float, list[tuple[int | None, bytes]]]:
    """CPU milliseconds per picture, and times and digests of the pictures."""
    entry, packets = _test_video(codec)
    began = time.process_time()
    decoder = opener(entry)
    frames = [frame for packet in packets for frame in decoder.decode(packet)]
    frames += decoder.decode(None)
    ms = 1000 * (time.process_time() - began) / len(packets)
    grey = ((frame.pts, frame.reformat(format="gray").to_ndarray()) for frame in frames)
    return ms, [(pts, blake3(each.tobytes()).digest()) for pts, each in grey]


@cache
def _test_video(codec: Codec) -> tuple[PictureFormat, list[Packet[av.stream.Stream]]]:
    """Generated video as long as a media segment of playback."""
    kind = VideoEncoding if codec == "h264" else H265Encoding
    encoding = kind(width=_SEGMENT.width, height=_SEGMENT.height, fps=Fraction(_SEGMENT.fps))
    video = encode_media("trial", draw_pattern(_SEGMENT), encoding=encoding).video
    assert video is not None  # it was encoded a moment ago
    read = h264_format if codec == "h264" else h265_format
    entry = read(video.parameter_sets)
    assert entry is not None
    packets = []
    for sample in video.samples:
        packet: Packet[av.stream.Stream] = Packet(join_avcc(sample.units))
        packet.pts, packet.dts = sample.pts, sample.dts
        packets.append(packet)
    return entry, packets


def main() -> None:
    """Test the devices named on the command line."""
    for device in sys.argv[1:]:
        _write_line({})
        signal.alarm(_TRIAL_S)  # ends this process even if a driver hangs
        _try(device)


def _try(device: str, graphics: Path = Path("/dev/dri")) -> None:
    if device == "qsv" and not any(graphics.glob("renderD*")):
        return  # its decoders would open, and making their test video takes seconds
    opener = device_decoder(device, alone=True)
    for codec, entry in _PROBE_FORMATS.items():
        with suppress(*_UNABLE):
            opener(entry)  # without such a device, all but Quick Sync fail at once
            if found := measure_device(device, codec, opener):
                _write_line(asdict(found))


def _write_line(message: Mapping[str, object]) -> None:
    sys.stdout.write(json.dumps(message) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
