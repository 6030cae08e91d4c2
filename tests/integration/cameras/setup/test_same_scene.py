"""The comparison of one picture from each stream, with real footage."""

from functools import cache

import numpy as np
import pytest
from av.video.frame import VideoFrame
from tests.fakes.encoded_footage import pictures_of

from kilocam.analysis import cache_directory
from kilocam.analysis.streams.picture_matching import HEIGHT, WIDTH
from kilocam.analysis.sub_stream_finder import NoSubStream, StreamPicture, compare_pictures


@cache
def scene(name="vtest.avi", number=0):
    [frame] = pictures_of(cache_directory() / "footage" / name, number, 1)
    return frame.reformat(1280, 720, "gray").to_ndarray()


def with_text(pixels, scale=1):
    """A clock, a name and a logo as a recorder draws them: the same in all channels."""
    pixels, rng = pixels.copy(), np.random.default_rng(1)
    for top, left, letters in ((20, 30, 40), (650, 900, 14), (340, 560, 8)):
        text = np.kron(rng.integers(0, 2, (3, letters)), np.full((10 * scale, 10 * scale), 255))
        pixels[top : top + text.shape[0], left : left + text.shape[1]] = text
    return pixels


def picture(pixels, width=1280, height=720, noise=0):
    frame = VideoFrame.from_ndarray(np.ascontiguousarray(pixels), format="gray")
    sent = frame.reformat(width, height, interpolation="AREA").to_ndarray()
    sent = np.clip(sent + np.random.default_rng(width).normal(0, noise, sent.shape), 0, 255)
    frame = VideoFrame.from_ndarray(sent.astype(np.uint8), format="gray")
    grey = frame.reformat(WIDTH, HEIGHT, interpolation="AREA").to_ndarray()
    return StreamPicture(codec="h264", width=width, height=height, grey=grey)


@pytest.mark.parametrize("later", [30, 100, 300])
@pytest.mark.parametrize(
    ("fit", "size", "view"),
    [
        ("same", (640, 360), lambda pixels: pixels),
        ("squeezed", (704, 576), lambda pixels: pixels),
        ("cropped", (640, 480), lambda pixels: pixels[:, 160:1120]),
        ("letterboxed", (640, 480), lambda pixels: np.pad(pixels, ((120, 120), (0, 0)))),
    ],
)
def test_same_scene_is_accepted_seconds_later_with_noise_and_a_clock(fit, size, view, later):
    main = picture(with_text(scene()), noise=4)
    sub = picture(view(with_text(scene(number=later))), *size, noise=6)
    assert compare_pictures(main, sub) == fit


@pytest.mark.parametrize("dimmed", [1, 3])
def test_larger_text_in_the_sub_stream_is_accepted(dimmed):
    main = picture(with_text(scene() // dimmed), noise=2)
    sub = picture(with_text(scene(number=30) // dimmed, scale=2), 704, 576, noise=2)
    assert compare_pictures(main, sub) == "squeezed"


@pytest.mark.parametrize("dimmed", [1, 3, 8])
@pytest.mark.parametrize(
    "other",
    [
        lambda: scene("bikes.mp4"),
        lambda: scene("bikes.mp4", 100),
        lambda: scene("carphone.mp4"),
        lambda: scene()[:, ::-1],
    ],
)
def test_other_channel_with_the_same_text_is_refused(other, dimmed):
    main = picture(with_text(scene() // dimmed))
    with pytest.raises(NoSubStream, match=r"another scene|blank"):
        compare_pictures(main, picture(with_text(other() // dimmed), 640, 360))


@pytest.mark.parametrize("noise", [0, 20])
def test_blank_picture_is_refused_even_beside_another_one(noise):
    blank = with_text(np.full((720, 1280), 40, np.uint8))
    for main in (blank, with_text(scene())):
        with pytest.raises(NoSubStream, match="another scene" if noise else "blank"):
            compare_pictures(picture(main, noise=noise), picture(blank, 640, 360, noise))


def test_stream_of_the_same_size_is_refused():
    with pytest.raises(NoSubStream, match="no fewer"):
        compare_pictures(picture(scene()), picture(scene()))
