"""A USB camera on a machine that has none: `usb_camera.c` answers in the kernel's place.

It is there for each process that is started with `environment`.
"""

import subprocess
from collections.abc import Iterable
from fractions import Fraction
from pathlib import Path

import av
from testlib.requirements import require

WIDTH, HEIGHT, FPS = 640, 480, 15
_ENCODERS = {"MJPG": ("mjpeg", "yuvj420p"), "H264": ("libx264", "yuv420p")}


class UsbCamera:
    """Shows films over and over, each in a mode of its own, once it is plugged in.

    Args:
        folder: an empty one.
    """

    def __init__(self, folder: Path) -> None:
        require("compiler")
        self.device = folder / "video0"
        self._library = folder / "usb_camera.so"
        self.environment = {"LD_PRELOAD": str(self._library), "USB_CAMERA": str(self.device)}
        source = Path(__file__).with_suffix(".c")
        command = ["gcc", "-Wall", "-Werror", "-O1", "-shared", "-fPIC", "-o", str(self._library)]
        subprocess.run([*command, str(source)], check=True, timeout=60)

    def plug_in(self) -> None:
        self.device.symlink_to("/dev/null")  # a character device, as GStreamer wants it

    def unplug(self) -> None:
        self.device.unlink()

    def add(
        self,
        coding: str,
        film: Iterable[bytes],
        width: int = WIDTH,
        height: int = HEIGHT,
        fps: int = FPS,
    ) -> None:
        """A mode; `coding` is YUYV, MJPG or H264."""
        room = width * height * 2
        part = self.device.with_name("part")
        with part.open("wb") as file:
            for number, picture in enumerate(film):
                file.seek(number * room)
                file.write(picture)
            file.truncate(-(-file.tell() // room) * room)
        part.rename(self.device.with_name(f"video0.{coding}.{width}x{height}.{fps}"))


def coded(coding: str, pictures: Iterable[av.VideoFrame]) -> list[bytes]:
    """Pictures as a camera sends them."""
    if coding == "YUYV":
        return [picture.to_ndarray(format="yuyv422").tobytes() for picture in pictures]
    name, pixels = _ENCODERS[coding]
    encoder = av.CodecContext.create(name, "w")
    assert isinstance(encoder, av.VideoCodecContext)
    encoder.width, encoder.height, encoder.pix_fmt = WIDTH, HEIGHT, pixels
    encoder.time_base = Fraction(1, FPS)
    encoder.options = (
        {"huffman": "default", "qmax": "2"}
        if coding == "MJPG"
        else {"tune": "zerolatency", "preset": "veryfast", "g": str(FPS)}
    )
    film = [bytes(packet) for picture in pictures for packet in encoder.encode(picture)]
    return [_without_tables(picture) for picture in film] if coding == "MJPG" else film


def _without_tables(jpeg: bytes) -> bytes:
    """Cameras leave out the Huffman tables, which are always the same."""
    start = jpeg.index(b"\xff\xc4")
    return jpeg[:start] + jpeg[start + 2 + int.from_bytes(jpeg[start + 2 : start + 4], "big") :]
