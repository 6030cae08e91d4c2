"""Sound classification with a network made for the test."""

from collections.abc import Mapping
from pathlib import Path

import numpy as np
import onnx
import pytest
from bench.harness.audio_samples import silence, tone
from onnx import TensorProto, helper, numpy_helper

from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.manifest import SOUND_MODEL, Model, ModelManifest
from kilocam.core import CameraKey
from kilocam.core.types.analysis_results import SOUND
from kilocam.enrichments.audio.audio_reader import AudioSegment
from kilocam.enrichments.audio.sound_classifier import (
    BANDS,
    FFT,
    PATCH_SPECTRA,
    STEP,
    SoundClassifier,
    log_mel,
)
from kilocam.enrichments.audio.sound_events import SoundEvents
from kilocam.enrichments.audio.types import DetectedSound

T0 = 1_700_000_000_000_000
S = 1_000_000
YARD = CameraKey("default", "yard")
LOW, HIGH = 12, 50
"""Approximate mel bands of 500 Hz and 5 kHz."""


def _model(
    columns: Mapping[int, str], shape: tuple[int, ...] = (1, 1, PATCH_SPECTRA, BANDS)
) -> Model:
    """A network whose scores are 1 if a band's mean is above -3: column 0 low, 1 and 2 high."""
    picks = np.zeros((BANDS, 3), np.float32)
    picks[LOW, 0] = picks[HIGH, 1] = picks[HIGH, 2] = 1
    nodes = [
        helper.make_node("ReduceMean", ["patch"], ["mean"], axes=[1, 2], keepdims=0),
        helper.make_node("MatMul", ["mean", "picks"], ["bands"]),
        helper.make_node("Add", ["bands", "three"], ["above"]),
        helper.make_node("Sign", ["above"], ["scores"]),
    ]
    graph = helper.make_graph(
        nodes,
        "bands",
        [helper.make_tensor_value_info("patch", TensorProto.FLOAT, (1, 1, PATCH_SPECTRA, BANDS))],
        [helper.make_tensor_value_info("scores", TensorProto.FLOAT, (1, 3))],
        [
            numpy_helper.from_array(picks, "picks"),
            numpy_helper.from_array(np.array([3.0], np.float32), "three"),
        ],
    )
    network = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)], ir_version=8)
    onnx.checker.check_model(network)
    manifest = ModelManifest(
        name=SOUND_MODEL, version="1", file="x.onnx", sha256="", licence="", source="", input=shape,
        classes=dict(columns),
    )  # fmt: skip
    return Model(manifest=manifest, directory=Path(), network=network.SerializeToString())


@pytest.fixture(scope="module")
def named() -> SoundClassifier:
    return SoundClassifier(_model({0: "hum", 1: "whistle", 2: "whistle"}))


def _hertz(band: int) -> float:
    """Return the centre of a mel band."""
    low, high = (2595 * np.log10(1 + hertz / 700) for hertz in (125.0, 7500.0))
    return float(700 * (10 ** ((low + (high - low) * (band + 1) / (BANDS + 1)) / 2595) - 1))


@pytest.mark.parametrize("band", [3, LOW, 30, HIGH, 60])
def test_tone_appears_in_its_mel_band(band: int) -> None:
    mean = log_mel(tone(1.0, _hertz(band))).mean(axis=0)
    assert mean.shape == (BANDS,)
    assert int(mean.argmax()) == band


def test_spectrogram_has_a_spectrum_every_ten_milliseconds() -> None:
    assert log_mel(silence(1.0)).shape == ((16_000 - FFT) // STEP + 1, BANDS)
    assert log_mel(silence(0.03)).shape == (0, BANDS)
    assert np.allclose(log_mel(silence(0.1)), np.log(0.001))  # as YAMNet's documentation says


def _heard(
    named: SoundClassifier,
    *parts: np.ndarray[tuple[int], np.dtype[np.float32]],
    until_s: float = 60,
) -> list[tuple[str, float, float]]:
    pcm = np.concatenate(parts)
    until_us = T0 + min(round(until_s * S), len(pcm) * S // 16_000)
    return [
        (each.label, (each.from_us - T0) / S, (each.to_us - T0) / S)
        for each in named.classify(AudioSegment(T0, pcm), until_us)
    ]


def test_sound_has_its_start_and_end(named: SoundClassifier) -> None:
    found = _heard(named, silence(2.0), tone(2.0, _hertz(HIGH)), silence(2.0))
    assert [label for label, *_ in found] == ["whistle"]
    _, from_s, to_s = found[0]
    assert from_s == pytest.approx(2.0, abs=1.0)
    assert to_s == pytest.approx(4.0, abs=1.0)


def test_simultaneous_and_repeated_sounds_are_separate(named: SoundClassifier) -> None:
    both = tone(2.0, _hertz(LOW)) + tone(2.0, _hertz(HIGH))
    found = _heard(named, both, silence(3.0), tone(2.0, _hertz(LOW)))
    assert sorted(label for label, *_ in found) == ["hum", "hum", "whistle"]
    assert _heard(named, silence(3.0)) == []


def test_whole_segment_before_the_limit_is_classified(
    named: SoundClassifier,
) -> None:
    late = (silence(2.3), tone(1.0, _hertz(HIGH)))
    assert _heard(named, *late, until_s=2.2) == []
    assert [label for label, *_ in _heard(named, *late)] == ["whistle"]


def test_model_with_another_input_is_refused() -> None:
    with pytest.raises(ModelError, match=r"\(1, 300, 300, 3\)"):
        SoundClassifier(_model({0: "hum"}, shape=(1, 300, 300, 3)))


# Events across segments


def _noise(label: str, from_s: float, to_s: float) -> DetectedSound:
    return DetectedSound(
        from_us=T0 + round(from_s * S), to_us=T0 + round(to_s * S), label=label, score=0.9
    )


def test_continuing_sound_is_one_event_after_it_is_stored() -> None:
    noises = SoundEvents()
    first = noises.contributions(YARD, [_noise("siren", 0, 5)])
    assert [(each.opens, each.label, each.text) for each in first] == [(True, SOUND, "siren")]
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
