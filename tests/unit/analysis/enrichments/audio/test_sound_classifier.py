"""Sound classification with a network made for the test."""

from pathlib import Path

import numpy as np
import onnx
import pytest
from onnx import TensorProto, helper, numpy_helper
from testlib.audio_samples import silence, tone
from testlib.made_sounds import beeps, in_room

from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
from kilocam.analysis.enrichments.audio.sound_events import SoundEvents
from kilocam.analysis.enrichments.audio.sound_recognition import SoundRecogniser
from kilocam.analysis.enrichments.audio.sound_rules import SOUND_RULES
from kilocam.analysis.enrichments.audio.spectrogram import (
    BANDS,
    FRAME,
    STEP,
    compute_spectra,
    is_narrow_band,
    log_mel,
)
from kilocam.analysis.enrichments.audio.types import AudioTask, DetectedSound
from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.manifest import SOUND_MODEL, Model, ModelManifest
from kilocam.cli.bench.sight.sounds import listen_in_turns, pass_g711
from kilocam.core import CameraKey
from kilocam.core.types.object_classes import SOUND
from kilocam.events.kinds.sounds import SOUNDS

T0 = 1_700_000_000_000_000
S = 1_000_000
YARD = CameraKey("default", "yard")
LOW, HIGH = 12, 50
"""Approximate mel bands of 500 Hz and 5 kHz."""


def _model(shape: tuple[int, ...] = (1, 1, 96, BANDS)) -> Model:
    """A network that hears thunder if the low band's mean is above -3, and a horn for the high."""
    picks = np.zeros((BANDS, 521), np.float32)
    picks[LOW, 281] = picks[HIGH, 302] = picks[HIGH, 312] = 1
    nodes = [
        helper.make_node("ReduceMean", ["patch"], ["mean"], axes=[1, 2], keepdims=0),
        helper.make_node("MatMul", ["mean", "picks"], ["bands"]),
        helper.make_node("Add", ["bands", "three"], ["above"]),
        helper.make_node("Sign", ["above"], ["scores"]),
    ]
    graph = helper.make_graph(
        nodes,
        "bands",
        [helper.make_tensor_value_info("patch", TensorProto.FLOAT, (1, 1, 96, BANDS))],
        [helper.make_tensor_value_info("scores", TensorProto.FLOAT, (1, 521))],
        [
            numpy_helper.from_array(picks, "picks"),
            numpy_helper.from_array(3 * picks.max(axis=0), "three"),
        ],
    )
    network = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)], ir_version=8)
    onnx.checker.check_model(network)
    manifest = ModelManifest(
        name=SOUND_MODEL, version="1", file="x.onnx", sha256="", licence="", source="", input=shape
    )
    return Model(manifest=manifest, directory=Path(), network=network.SerializeToString())


@pytest.fixture(scope="module")
def named() -> SoundRecogniser:
    return SoundRecogniser(_model())


def _hertz(band: int) -> float:
    """Return the centre of a mel band."""
    low, high = (2595 * np.log10(1 + hertz / 700) for hertz in (125.0, 7500.0))
    return float(700 * (10 ** ((low + (high - low) * (band + 1) / (BANDS + 1)) / 2595) - 1))


@pytest.mark.parametrize("band", [3, LOW, 30, HIGH, 60])
def test_tone_appears_in_its_mel_band(band: int) -> None:
    mean = log_mel(compute_spectra(tone(1.0, _hertz(band)))).mean(axis=0)
    assert mean.shape == (BANDS,)
    assert int(mean.argmax()) == band


def test_spectrogram_has_a_spectrum_every_ten_milliseconds() -> None:
    mel = log_mel(compute_spectra(silence(1.0)))
    assert mel.shape == ((16_000 - FRAME) // STEP + 1, BANDS)
    assert np.allclose(mel, np.log(0.001))  # as YAMNet's documentation says


def test_each_sound_has_a_rule() -> None:
    assert tuple(SOUND_RULES) == SOUNDS


def test_bandwidth_is_told_from_the_audio() -> None:
    pcm = in_room(beeps(3100, 2))
    assert not is_narrow_band(compute_spectra(pcm))
    assert is_narrow_band(compute_spectra(pass_g711(pcm)))


def _listen(named, parts, to_s, *, last=True):
    task = AudioTask(
        key=YARD, from_us=0, to_us=round(to_s * S), last=last, floor_db=None, footage=()
    )
    return named.listen(task, lambda *_: parts)


def _heard(named, *parts) -> list[tuple[str, float, float]]:
    audio = AudioSegment(0, np.concatenate(parts))
    sounds = _listen(named, [audio], audio.end_us / S).sounds
    return [(each.label, each.from_us / S, each.to_us / S) for each in sounds]


def test_sound_has_its_start_and_end(named) -> None:
    [found] = _heard(named, silence(2.0), tone(2.0, _hertz(HIGH)), silence(2.0))
    assert found == ("horn", pytest.approx(2.0, abs=0.5), pytest.approx(4.0, abs=0.5))


def test_simultaneous_and_repeated_sounds_are_separate(named) -> None:
    both = tone(2.0, _hertz(LOW)) + tone(2.0, _hertz(HIGH))
    found = _heard(named, both, silence(3.0), tone(2.0, _hertz(LOW)))
    assert sorted(label for label, *_ in found) == ["horn", "thunder", "thunder"]


@pytest.mark.parametrize("start_s", [2.0, 2.4, 2.7, 3.1])
def test_short_sound_is_one_event_wherever_a_turn_ends(named, start_s) -> None:
    pcm = np.concatenate([silence(start_s), tone(0.8, _hertz(HIGH)), silence(3)])
    sounds = [each for outcome in listen_in_turns(named, pcm) for each in outcome.sounds]
    assert [("horn", sounds[0].from_us / S, sounds[-1].to_us / S)] == _heard(named, pcm)
    assert len({each.event_id for each in SoundEvents().contributions(YARD, sounds)}) == 1


def test_steady_noise_runs_no_model_but_one_click_does(named) -> None:
    noise = np.random.default_rng(0).normal(0, 0.01, 96_000).astype(np.float32)
    assert not any([each.loud for each in listen_in_turns(named, noise)][1:])
    noise[60_000:60_100] = 0.5
    assert any([each.loud for each in listen_in_turns(named, noise)][1:])


def test_late_audio_is_waited_for_but_not_for_ever(named) -> None:
    audio = [AudioSegment(0, silence(2.2))]
    assert _listen(named, audio, 2.9, last=False).until_us == 2 * S
    assert _listen(named, audio, 9, last=False).until_us == 8 * S
    assert _listen(named, [], 0.3, last=False).until_us == 0


@pytest.mark.parametrize("delay_s", [0, 0.13, 0.25, 0.38])
@pytest.mark.parametrize(
    ("hertz", "in_threes", "is_alarm"),
    [(3100, True, True), (3100, False, False), (2000, True, False)],
)
def test_smoke_alarm_needs_its_rhythm_and_its_tone(named, delay_s, hertz, in_threes, is_alarm):
    found = _heard(named, silence(delay_s), in_room(beeps(hertz, 4, in_threes=in_threes)))
    assert any(label == "smoke alarm" for label, *_ in found) is is_alarm


def test_model_with_another_input_is_refused() -> None:
    with pytest.raises(ModelError, match=r"\(1, 300, 300, 3\)"):
        SoundRecogniser(_model(shape=(1, 300, 300, 3)))


# Events across segments


def _noise(label: str, from_s: float, to_s: float) -> DetectedSound:
    return DetectedSound(
        from_us=T0 + round(from_s * S), to_us=T0 + round(to_s * S), label=label, score=0.9
    )


def test_continuing_sound_is_one_event_after_it_is_stored() -> None:
    noises = SoundEvents()
    first = noises.contributions(YARD, [_noise("siren", 0, 5)])
    assert [(each.opens, each.label, each.text) for each in first] == [(True, SOUND, "siren")]
    assert first[0].sound == "siren"
    assert (
        noises.contributions(YARD, [_noise("siren", 0, 5)]) == first
    )  # repeated, because nothing was stored
    noises.mark_saved(YARD, first)

    on = [_noise("siren", 6, 9), _noise("horn", 7, 8), _noise("siren", 20, 21)]
    events = noises.contributions(YARD, on)
    assert [each.opens for each in events] == [False, True, True]
    assert events[0].event_id == first[0].event_id
    assert len({each.event_id for each in events}) == 3


def test_events_are_separate_by_camera_and_owner() -> None:
    noises = SoundEvents()
    first = noises.contributions(YARD, [_noise("siren", 0, 5)])
    noises.mark_saved(YARD, first)
    (elsewhere,) = noises.contributions(CameraKey("default", "gate"), [_noise("siren", 6, 9)])
    assert elsewhere.opens
    noises.forget(YARD)
    (anew,) = noises.contributions(YARD, [_noise("siren", 6, 9)])
    assert anew.opens
    assert anew.event_id != first[0].event_id
