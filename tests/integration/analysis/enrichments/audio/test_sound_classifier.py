"""Google's YAMNet on made-up sounds; `kilocam bench sight` has real ones."""

import numpy as np
import pytest
from testlib.audio_samples import encode_sound, silence
from testlib.encoded_audio import T0, Scene, sounding
from testlib.made_sounds import RATE, bang, beeps, in_room, shattering, wail

from kilocam.analysis import WorkerPool
from kilocam.analysis.enrichments.audio.sound_recognition import SoundRecogniser
from kilocam.analysis.enrichments.audio.types import AudioTask
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.model_catalogue.trial import known_speech
from kilocam.analysis.models.manifest import SOUND_MODEL, load_model, models_directory
from kilocam.analysis.workers.worker_pool import PoolOptions
from kilocam.cli.bench.sight.sounds import listen_in_turns, pass_g711
from kilocam.core import CameraKey
from kilocam.events.kinds.sounds import expand_sounds

pytestmark = pytest.mark.needs("yamnet")
S = 1_000_000


@pytest.fixture(scope="module")
def recogniser():
    return SoundRecogniser(load_model(SOUND_MODEL, models_directory()))


def heard(recogniser, pcm):
    return {each.label for outcome in listen_in_turns(recogniser, pcm) for each in outcome.sounds}


@pytest.mark.parametrize("hertz", [520, 2800, 3100, 3400])
@pytest.mark.parametrize("peak", [0.5, 0.02])
def test_smoke_alarm_with_an_echo_is_heard_through_g711(recogniser, hertz, peak):
    found = heard(recogniser, pass_g711(in_room(beeps(hertz, 4), peak)))
    assert "smoke alarm" in found
    assert "breaking glass" not in found


@pytest.mark.parametrize("transmit", [pass_g711, np.copy])
@pytest.mark.parametrize(
    ("name", "make"),
    [
        ("siren", lambda: wail(4, 1050)),
        ("car alarm", lambda: wail(0.25, 1500)),
        ("bang", bang),
        ("breaking glass", shattering),
    ],
)
def test_sound_is_named_with_both_bandwidths(recogniser, name, make, transmit):
    assert heard(recogniser, transmit(np.pad(make(), 2 * RATE))) & {*expand_sounds([name])}


@pytest.mark.parametrize("period_s", [0.25, 0.35, 0.5])
@pytest.mark.parametrize("hertz", [1200, 1800])
def test_car_alarm_with_an_echo_is_heard_through_g711(recogniser, period_s, hertz):
    assert "car alarm" in heard(recogniser, pass_g711(in_room(wail(period_s, hertz, 4))))


def test_noise_speech_and_a_reversing_truck_raise_no_alarm(recogniser):
    hiss = np.random.default_rng(3).normal(0, 0.1, 5 * RATE).astype(np.float32)
    assert heard(recogniser, np.pad(hiss, (2 * RATE, 0))) == set()
    assert heard(recogniser, pass_g711(in_room(known_speech().pcm))) == set()
    assert "smoke alarm" not in heard(recogniser, pass_g711(in_room(beeps(1100, in_threes=False))))


@pytest.mark.asyncio
async def test_worker_finds_sounds_and_their_times_in_footage():
    pcm = np.concatenate([silence(3), beeps(3100), silence(4), wail(4, 1050)])
    footage = sounding(Scene(sound=encode_sound(pcm, "mpeg4-generic", RATE), seconds=21))
    task = AudioTask(
        key=CameraKey("default", "yard"),
        from_us=T0,
        to_us=T0 + 21 * S,
        last=True,
        floor_db=-60.0,
        footage=footage,
    )
    command = enrichment_command(models_directory(), "sounds")
    async with WorkerPool(command, PoolOptions(workers=1)) as pool:
        starts = {each.label: each.from_us for each in reversed((await pool.do(task)).sounds)}
    assert starts["smoke alarm"] == pytest.approx(T0 + 3 * S, abs=S)
    assert starts["siren"] == pytest.approx(T0 + 15 * S, abs=S)
