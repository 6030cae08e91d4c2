"""The optional sound model, which is downloaded to a folder of the test."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from bench.harness.audio_samples import encode_sound, silence
from bench.harness.encoded_audio import T0, Scene, sounding
from numpy.typing import NDArray

from kilocam.analysis import WorkerPool
from kilocam.analysis.models.manifest import SOUND_MODEL, cache_directory, load_model
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.analysis.workers.worker_pool import PoolOptions
from kilocam.core import CameraKey
from kilocam.enrichments.audio.sound_classifier import SoundClassifier
from kilocam.enrichments.audio.speech_recognition import Transcriber
from kilocam.enrichments.audio.types import AudioOutcome, AudioTask
from kilocam.enrichments.worker import enrichment_command

S = 1_000_000
RATE = 16_000
YARD = CameraKey("default", "yard")
Waveform = NDArray[np.float32]


@pytest.fixture(scope="module")
def models(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The installed models and the optional sound model."""
    cache = tmp_path_factory.mktemp("extra")
    shutil.copytree(cache_directory() / "models", cache / "models")
    done = subprocess.run(
        [sys.executable, "-m", "kilocam", "setup", "--no-footage", "--sounds",
         "--cache", str(cache)],
        capture_output=True, text=True, check=False, env=os.environ | {"PATH": "/nowhere"},
        timeout=300,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    return cache / "models"


@pytest.fixture(scope="module")
def listener(models: Path) -> Transcriber:
    return Transcriber(SpeechModelChoice(models), SoundClassifier(load_model(SOUND_MODEL, models)))


def _smoke_alarm(seconds: float) -> Waveform:
    """Three beeps of half a second and a pause (ISO 8201)."""
    at = np.arange(round(seconds * RATE)) / RATE
    beeps = (at % 4 < 3) & (at % 1 < 0.5)
    return (0.5 * np.sin(2 * np.pi * 3100 * at) * beeps).astype(np.float32)


def _siren(seconds: float) -> Waveform:
    at = np.arange(round(seconds * RATE)) / RATE
    phase = 2 * np.pi * np.cumsum(1050 + 450 * np.sin(2 * np.pi * at / 4)) / RATE
    wail = np.sin(phase) + 0.5 * np.sin(2 * phase) + 0.3 * np.sin(3 * phase)
    return (0.4 * wail).astype(np.float32)


def _task(*parts: Waveform, session: int) -> AudioTask:
    pcm = np.concatenate(parts)
    scene = Scene(
        sound=encode_sound(pcm, "mpeg4-generic", RATE), seconds=len(pcm) / RATE, session=session
    )
    to_us = T0 + len(pcm) * S // RATE
    return AudioTask(
        key=YARD, from_us=T0, to_us=to_us, last=True, floor_db=-60.0, footage=sounding(scene)
    )


def _labels(outcome: AudioOutcome) -> set[str]:
    return {each.label for each in outcome.sounds}


def test_smoke_alarm_and_siren_are_detected(listener: Transcriber) -> None:
    outcome = listener.process(
        _task(silence(3), _smoke_alarm(8), silence(4), _siren(6), session=901)
    )
    assert {"smoke alarm", "siren"} <= _labels(outcome)
    alarm = next(each for each in outcome.sounds if each.label == "smoke alarm")
    siren = next(each for each in outcome.sounds if each.label == "siren")
    assert alarm.from_us == pytest.approx(T0 + 3 * S, abs=S)
    assert siren.from_us == pytest.approx(T0 + 15 * S, abs=S)
    assert outcome.spent_us["sounds"] > 0


def test_noise_and_silence_are_not_detected(listener: Transcriber) -> None:
    hiss = np.random.default_rng(3).normal(0, 0.1, 5 * RATE).astype(np.float32)
    assert _labels(listener.process(_task(silence(2), hiss, session=902))) == set()
    quiet = listener.process(_task(silence(4), session=903))
    assert "sounds" not in quiet.spent_us


@pytest.mark.asyncio
async def test_worker_classifies_sounds_only_with_the_optional_model(
    models: Path,
) -> None:
    async def heard(folder: Path) -> set[str]:
        async with WorkerPool(enrichment_command(folder, "listen"), PoolOptions(workers=1)) as pool:
            return _labels(await pool.do(_task(silence(2), _smoke_alarm(8), session=904)))

    assert "smoke alarm" in await heard(models)
    (models / f"{SOUND_MODEL}.json").rename(models / "elsewhere.txt")
    assert await heard(models) == set()
