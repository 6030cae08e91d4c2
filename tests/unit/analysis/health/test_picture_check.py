"""Faults in small drawn pictures."""

import numpy as np
import pytest

from kilocam.analysis.detection.pixel_blocks import blocks_of
from kilocam.analysis.health.picture_check import PictureCheck
from kilocam.analysis.health.service import PictureHealthService
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey, KilocamError, Window

S = 1_000_000
GATE = CameraKey("default", "gate")
RANDOM = np.random.default_rng(1)
SCENE = sum(
    RANDOM.uniform(0, most, (48, 80)).repeat(size, 0).repeat(size, 1)[:216, :384]
    for size, most in ((5, 60), (27, 180))
)
NOISE = RANDOM.standard_normal(3 * SCENE.size)
BLURRED = sum(np.roll(SCENE, (y, x), (0, 1)) for y in range(-6, 7) for x in range(-6, 7)) / 169
SMOOTH = np.hstack([SCENE[:, :32], SCENE[::8, 32::8].repeat(8, 0).repeat(8, 1)])
"""Few of its blocks have texture."""
OTHER = np.roll(SCENE, (40, 67), (0, 1))


def picture(light, seed, sigma=2.0):
    """The reduced picture and the blocks; the same seed gives the same noise."""
    noise = NOISE[seed * 977 % SCENE.size :][: SCENE.size].reshape(SCENE.shape)
    luma = np.clip(light + sigma * noise, 0, 255).astype(np.uint8)
    return luma.reshape(54, 4, 96, 4).mean(axis=(1, 3)).round().astype(np.uint8), blocks_of(luma)


class Camera:
    def __init__(self):
        self.check, self.count = PictureCheck(GATE), 0

    def show(self, light, seconds, *, frozen=False, gop_s=6):
        """Returns the faults that begin."""
        begun = []
        for _ in range(seconds // 6):
            self.count += 1
            at_us = self.count * 6 * S
            grey, blocks = picture(light, 0 if frozen else at_us // (gop_s * S))
            grey[1:4, 2:20] = self.count * 40 % 256  # a running clock
            verdicts = self.check.observe(at_us, at_us // (gop_s * S), grey, blocks)
            begun += [each.label for each in verdicts if each.is_present]
        return begun

    @property
    def lasting(self):
        return [label for label, each in self.check.verdicts.items() if each.is_present]


@pytest.mark.parametrize(
    ("label", "light", "seconds"),
    [
        ("frozen", SCENE, 24),
        ("black", SCENE * 0 + 5, 24),
        ("covered", SCENE * 0 + np.linspace(60, 160, 384), 24),
        ("moved", OTHER, 48),
        ("out_of_focus", BLURRED, 66),
    ],
)
def test_fault_begins_once_and_ends(label, light, seconds):
    camera = Camera()
    assert not camera.show(SCENE, 72)
    assert camera.show(light, seconds, frozen=label == "frozen") == [label]
    assert not camera.show(light, 30, frozen=label == "frozen")
    assert camera.lasting == [label]
    assert not camera.show(SCENE, 30)
    assert not camera.lasting


def test_noise_near_the_limit_does_not_interrupt_a_black_picture():
    camera = Camera()
    camera.show(SCENE, 72)
    lights = (SCENE * 0 + 8, 4 + OTHER * 0.02) * 2
    assert [label for light in lights for label in camera.show(light, 6)] == ["black"]


def test_darkness_infra_red_and_long_gops_are_ordinary():
    camera = Camera()
    assert not camera.show(SCENE, 120, gop_s=30)
    for light in (SCENE * 0.03, SCENE, 255 - SCENE, OTHER * 0.3):
        assert not camera.show(light, 78)
    assert not Camera().show(SCENE * 0.02, 42)


@pytest.mark.parametrize(("light", "sigma"), [(SCENE, 2), (SCENE, 1), (SMOOTH, 1)])
@pytest.mark.parametrize(("length", "faults"), [(1, ["frozen"]), (2, []), (4, [])])
def test_film_in_a_loop_is_not_frozen(light, sigma, length, faults):
    check, verdicts = PictureCheck(GATE), []
    for number in range(1, 12):
        verdicts += check.observe(number * 6 * S, number, *picture(light, number % length, sigma))
    assert [each.label for each in verdicts if each.is_present] == faults


def test_new_view_becomes_the_usual_one():
    camera = Camera()
    camera.show(SCENE, 72)
    assert camera.show(OTHER, 630) == ["moved"]
    assert not camera.lasting


@pytest.mark.asyncio
async def test_verdict_waits_for_the_database_and_a_turn_is_no_fault():
    saved, is_down = [], True

    async def save(_tenant, verdicts):
        if is_down:
            raise KilocamError("down")
        present = [each for each in verdicts if each.is_present]
        saved.extend(each.label for each in present)
        return present  # as if the camera had been turned

    def show(light, numbers):
        for number in numbers:
            grey, blocks = picture(light, number)
            at_us = number * 6 * S
            window = Window(tenant="default", camera="gate", start_us=at_us, end_us=at_us)
            service.on_analysed(
                AnalysisSummary(
                    key=GATE,
                    window=window,
                    gop_us=at_us,
                    changed=None,
                    has_moving_object=False,
                    grey=grey,
                    blocks=blocks,
                    has_audio=False,
                )
            )

    service = PictureHealthService(save)
    show(SCENE, range(1, 13))
    show(OTHER, range(13, 22))
    with pytest.raises(KilocamError, match="down"):
        await service.flush()
    is_down = False
    await service.flush()
    show(OTHER, range(22, 45))
    await service.flush()
    assert saved == ["moved"]


HALF_BLURRED = 0.62 * BLURRED + 0.38 * SCENE


class RestartedCamera:
    """A camera whose service can be replaced; it is also the store."""

    def __init__(self):
        self.count, self.views, self.lasting, self.ends = 0, {}, set(), []
        self.restart()

    def restart(self):
        self.service = PictureHealthService(self.save, self)
        self.count += 100

    async def save(self, _tenant, verdicts):
        self.ends += [e.label for e in verdicts if not e.is_present and e.label in self.lasting]
        self.lasting = (self.lasting | {e.label for e in verdicts if e.is_present}) - {*self.ends}
        return ()

    async def usual_views(self, _tenant, _cameras):
        return self.views

    async def save_usual_views(self, _tenant, views):
        self.views |= views

    async def show(self, light, seconds):
        for _ in range(seconds // 6):
            self.count += 1
            (grey, blocks), at_us = picture(light, self.count), self.count * 6 * S
            window = Window(tenant="default", camera="gate", start_us=at_us, end_us=at_us)
            self.service.on_analysed(
                AnalysisSummary(
                    key=GATE,
                    window=window,
                    gop_us=at_us,
                    changed=None,
                    has_moving_object=False,
                    grey=grey,
                    blocks=blocks,
                    has_audio=False,
                )
            )
            await self.service.flush()
        return self.lasting


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("label", "before", "after"),
    [
        ("moved", OTHER, OTHER),
        ("moved", SCENE, OTHER),
        ("out_of_focus", BLURRED, BLURRED),
        ("out_of_focus", BLURRED, HALF_BLURRED),
        ("out_of_focus", SCENE, BLURRED),
    ],
)
async def test_restart_ends_no_fault_and_misses_none(label, before, after):
    camera = RestartedCamera()
    await camera.show(SCENE, 72)
    await camera.show(before, 72)
    for _ in range(2):
        camera.restart()
        assert (await camera.show(after, 90), camera.ends) == ({label}, [])
    camera.restart()
    assert (await camera.show(SCENE, 30), camera.ends) == (set(), [label])


@pytest.mark.asyncio
async def test_accepted_or_unreadable_view_is_no_fault_after_a_restart():
    camera = RestartedCamera()
    await camera.show(SCENE, 72)
    await camera.show(OTHER, 630)
    camera.restart()
    camera.ends.clear()
    assert not await camera.show(OTHER, 72)
    for damaged in camera.views["gate"][:-2], b"\2" + camera.views["gate"][1:]:
        camera.views["gate"] = damaged
        camera.restart()
        assert not await camera.show(SCENE, 54)


@pytest.mark.parametrize(
    ("light", "frozen"), [(SCENE, True), (SCENE * 0 + 5, False), (OTHER, False), (BLURRED, False)]
)
def test_first_signs_of_a_fault_ask_for_pictures_until_it_has_ended(light, frozen):
    camera = Camera()
    camera.show(SCENE, 120)
    assert not camera.check.is_undecided
    assert camera.show(light, 12, frozen=frozen) == []
    assert camera.check.is_undecided
    assert camera.show(light, 66, frozen=frozen)
    camera.show(SCENE, 6)
    assert camera.check.is_undecided == bool(camera.lasting)
    camera.show(SCENE, 60)
    assert not camera.check.is_undecided
