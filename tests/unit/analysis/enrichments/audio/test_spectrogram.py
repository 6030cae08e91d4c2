"""The rhythm of car alarms, without a model."""

import numpy as np
import pytest
from testlib.made_sounds import RATE, beeps, in_room, wail

from kilocam.analysis.enrichments.audio.spectrogram import compute_spectra, ends_with_quick_sweeps


@pytest.mark.parametrize(("make", "sweeps"), [
    (lambda: wail(0.237, 1500), True), (lambda: wail(4, 1050), False),
    (lambda: beeps(3100), False), (lambda: beeps(800, 16, in_threes=False)[::4], False),
    (lambda: np.random.default_rng(0).normal(0, 0.1, 4 * RATE), False),
], ids=["car alarm", "slow siren", "smoke alarm", "alarm clock", "noise"])  # fmt: skip
def test_only_a_car_alarm_sweeps_quickly(make, sweeps):
    assert ends_with_quick_sweeps(compute_spectra(in_room(make())[: 5 * RATE])) == sweeps
