"""Main and sub streams of one camera that sees a street with people, as a recorder stores them."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path

import numpy as np
from av.video.frame import VideoFrame
from testlib.footage import open_log
from tests.fakes.encoded_footage import Recording, encode, pictures_of, record

from kilocam.analysis import cache_directory

PICTURES = 30
MAIN_SIZE = 640, 360
VIEWS: dict[str, tuple[tuple[int, int], Callable[[np.ndarray], np.ndarray]]] = {
    "main": (MAIN_SIZE, lambda picture: picture),
    "same": ((320, 180), lambda picture: picture),
    "squeezed": ((352, 288), lambda picture: picture),
    "cropped": ((352, 288), lambda picture: picture[:, 80:560]),
    "cropped at the left": ((320, 240), lambda picture: picture[:, 160:]),
    "letterboxed": ((320, 240), lambda picture: np.pad(picture, ((60, 60), (0, 0), (0, 0)))),
    "other scene": ((320, 180), lambda picture: picture[::-1, ::-1]),
    "dark": ((320, 180), lambda picture: picture // 128),
}


@cache
def _street() -> list[np.ndarray]:
    frames = pictures_of(cache_directory() / "footage" / "vtest.avi", 0, PICTURES)
    return [frame.reformat(*MAIN_SIZE, "rgb24").to_ndarray() for frame in frames]


@cache
def _encoded(view: str) -> list[bytes]:
    size, change = VIEWS[view]
    frames = [
        VideoFrame.from_ndarray(np.ascontiguousarray(change(each)), format="rgb24")
        for each in _street()
    ]
    return encode(frames, gop=10 if view == "main" else 15, size=size)


def stream(view: str, camera: str = "street", later_us: int = 0) -> Recording:
    """3 s from `T0 + later_us` on; key frames are 1 s apart in the main stream, else 1.5 s."""
    made = record(camera if view == "main" else f"{camera}.sub", _encoded(view))
    pieces = tuple(
        piece._replace(
            wall_us=piece.wall_us + later_us, key_us=piece.key_us and piece.key_us + later_us
        )
        for piece in made.pieces
    )
    return replace(made, pieces=pieces, keys_us=tuple(at + later_us for at in made.keys_us))


def store_streams(path: Path, *streams: Recording) -> Path:
    """Write the streams to a log; sub streams count as recorded, so that they do not expire."""
    writer = open_log(path)
    for each in streams:
        writer.set_sub_stream(
            each.key._replace(camera=each.key.camera.partition(".")[0]), is_recorded=True
        )
        writer.open_session(replace(each.session, epoch=writer.epoch))
        for piece in each.pieces:
            writer.append(piece)
    writer.close()
    return path
