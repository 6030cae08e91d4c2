"""Blurring detected people in pictures before and after a detection."""

from collections.abc import Sequence

import numpy as np
import pytest
from av.video.frame import VideoFrame

from kilocam.core.types.camera_rules import Redactions
from kilocam.media.codecs import DecodedPicture, DewarpedArea, Pixels, ViewOptions
from kilocam.media.codecs.image_mask import Box
from kilocam.media.codecs.video_redaction import FINDER_INPUT_SIDE, VideoRedactor

FPS = 10
WHO = (0.4, 0.2, 0.2, 0.6)
NOISE = np.random.default_rng(1).integers(0, 256, (90, 160), np.uint8)


def picture(number: int) -> VideoFrame:
    frame = VideoFrame.from_ndarray(NOISE, format="gray")
    frame.pts = number
    return frame


def plain(frame: VideoFrame) -> np.ndarray[tuple[int, ...], np.dtype[np.bool_]]:
    """Which pixels are unchanged."""
    before = picture(0).reformat(format="yuv420p").to_ndarray()
    return np.asarray(frame.to_ndarray() == before)[:90]


def test_person_is_blurred_before_and_after_a_detection() -> None:
    seen_at = 20

    def find(pixels: Pixels, aspect: float, names: Sequence[str], turn: int) -> Sequence[Box]:
        assert (pixels.shape, round(aspect, 2), names) == (
            (FINDER_INPUT_SIDE, FINDER_INPUT_SIDE, 3),
            1.78,
            ("people",),
        )
        return [WHO] if turn == seen_at // 2 else []

    hiding = VideoRedactor(("people",), find, FPS)
    shown = [each for number in range(50) for each in hiding.push(picture(number))]
    shown += hiding.finish()
    assert [each.pts for each in shown] == list(range(50))
    hidden = [each.pts for each in shown if plain(each)[20:70, 66:94].mean() < 0.1]
    assert hidden == list(range(seen_at - 3, seen_at + 11))
    assert all(plain(each)[:, :60].mean() > 0.9 for each in shown)


@pytest.mark.parametrize("find", [None, lambda *_: None])
def test_whole_picture_is_blurred_without_a_detector(find: None) -> None:
    hiding = VideoRedactor(("people",), find, FPS)
    (shown,) = [*hiding.push(picture(0)), *hiding.finish()]
    assert plain(shown).mean() < 0.1
    assert len(np.unique(shown.to_ndarray()[:90])) <= 16


MASK = ((0.0, 0.0), (1.0, 0.0), (1.0, 0.5), (0.0, 0.5))


@pytest.mark.parametrize("flat", [None, DewarpedArea(180, 0, 60)])
@pytest.mark.parametrize("masks", [(), (MASK,)])
def test_detection_uses_the_recorded_picture_for_all_views(
    flat: DewarpedArea | None, masks: Redactions
) -> None:
    recorded = (
        picture(0)
        .reformat(FINDER_INPUT_SIDE, FINDER_INPUT_SIDE, "rgb24", interpolation="AREA")
        .to_ndarray()
    )
    looked_at: list[Pixels] = []

    def find(pixels: Pixels, *_: object) -> Sequence[Box]:
        looked_at.append(pixels)
        return [WHO]

    DecodedPicture(picture(0), (1, 1)).seen(ViewOptions(hidden=(*masks, "people"), flat=flat), find)
    [pixels] = looked_at
    assert (pixels == recorded).all()


def test_detection_gets_the_aspect_ratio_of_non_square_pixels() -> None:
    aspect_ratios: list[float] = []

    def find(_pixels: Pixels, aspect: float, *_: object) -> Sequence[Box]:
        aspect_ratios.append(aspect)
        return []

    DecodedPicture(picture(0), (2, 1)).seen(ViewOptions(hidden=("heads",)), find)
    assert aspect_ratios == [2 * 160 / 90]


def test_mask_stays_dark_over_a_blurred_person() -> None:
    (shown,) = VideoRedactor((MASK, "people"), lambda *_: [WHO]).push(picture(0))
    luma = shown.to_ndarray()[:90]
    assert (luma[:45, :60] == luma[0, 0]).all()
    assert plain(shown)[50:70, 66:94].mean() < 0.1
    assert plain(shown)[46:, :60].mean() > 0.9
