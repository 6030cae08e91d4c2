from types import SimpleNamespace

import numpy as np

from kilocam.analysis.detection.motion.residual_check import (
    MAX_KEY_FRAME_INTERVAL_US,
    ResidualCheck,
    ResidualState,
)

S = 1_000_000
SETTLED = ResidualState(key_frame_us=1000 * S, changed_us=0, contrast=50.0)
GREY = np.tile(np.array([70, 170], np.uint8), (54, 48))


def residual(*, marked: bool = False, sigma: float = 0.0, left: int = 600):
    pixels = 128 + np.random.default_rng(1).normal(0, sigma, (720, 1280))
    if marked:
        pixels[300:380, left : left + 30] += np.random.default_rng(2).normal(0, 20, (80, 30))
    return pixels.clip(0, 255).astype(np.uint8)


def check(state, pixels):
    return ResidualCheck(state, lambda its: None if pixels is None else its.find_marks(pixels))


def key_frame(at_s: int, width: int = 1280, height: int = 720):
    return SimpleNamespace(at_us=at_s * S, width=width, height=height)


def test_marks_are_motion_and_noise_is_not():
    for sigma in (0, 2):
        assert not SETTLED.find_marks(residual(sigma=sigma)).show_motion
        assert SETTLED.find_marks(residual(sigma=sigma, marked=True)).show_motion


def test_only_a_residual_without_motion_replaces_the_key_frame():
    assert check(SETTLED, residual()).replaces_key_frame(1006 * S)
    assert not check(SETTLED, residual(marked=True)).replaces_key_frame(1006 * S)
    assert not check(SETTLED, None).replaces_key_frame(1006 * S)
    assert not check(SETTLED, residual()).replaces_key_frame(994 * S)  # the clock was set back


def test_dim_or_noisy_pictures_get_key_frames():
    dim = check(SETTLED, residual())
    dim.learn(key_frame(1006), GREY // 3, changed=False, has_object=False)
    assert not dim.replaces_key_frame(1012 * S)
    noisy = check(SETTLED, residual(sigma=2.5))
    assert not noisy.replaces_key_frame(1006 * S)
    assert not SETTLED.find_marks(residual(sigma=2.5)).show_motion


def test_key_frames_come_at_doubling_intervals_up_to_a_minute():
    state, decoded = None, []
    for at_s in range(0, 300, 6):
        one = check(state, residual())
        if not one.replaces_key_frame(at_s * S):
            one.learn(key_frame(at_s), GREY, changed=at_s == 216, has_object=False)
            decoded.append(at_s)
        state = one.state
    assert decoded == [0, 6, 12, 24, 48, 96, 156, 216, 222, 228, 240, 264]
    assert MAX_KEY_FRAME_INTERVAL_US == 60 * S


def test_small_pictures_always_get_key_frames():
    one = check(SETTLED, residual())
    one.learn(key_frame(1006, 640, 360), GREY, changed=False, has_object=False)
    assert not one.replaces_key_frame(1012 * S)


def test_residual_that_misses_two_objects_is_not_used_until_it_shows_some():
    def after_objects(state, *shown: bool):
        for marked in shown:
            one = check(state, residual(marked=marked))
            one.audit()
            state = one.state
        return check(state, residual()).replaces_key_frame(1006 * S)

    assert after_objects(SETTLED, False)
    assert not after_objects(SETTLED, False, False)
    assert not after_objects(SETTLED, False, False, True)
    assert after_objects(SETTLED, False, False, True, True)


def test_marks_that_were_no_change_are_ignored_at_their_place_for_a_while():
    one = check(SETTLED, residual(marked=True))
    assert not one.replaces_key_frame(1006 * S)
    one.learn(key_frame(1006), GREY, changed=False, has_object=False)

    assert not one.state.find_marks(residual(marked=True)).show_motion
    assert one.state.find_marks(residual(marked=True, left=100)).show_motion
    later = check(one.state, residual())
    later.learn(key_frame(3000), GREY, changed=False, has_object=False)
    assert later.state.find_marks(residual(marked=True)).show_motion


def test_residuals_that_never_replace_a_key_frame_pause_and_are_tried_again():
    state, tried, noisy, clear = SETTLED, [], residual(sigma=2.5), residual()
    for at_s in range(1010, 1310, 10):

        def find_marks(its, at_s=at_s):
            tried.append(at_s)
            return its.find_marks(noisy if at_s < 1200 else clear)

        one = ResidualCheck(state, find_marks)
        if not one.replaces_key_frame(at_s * S):
            one.learn(key_frame(at_s), GREY, changed=False, has_object=False)
        state = one.state
    assert tried == [1010, 1020, 1030, 1040, 1160, 1280, 1290, 1300]
