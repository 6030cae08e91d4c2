"""The real speech models with real and synthetic speech, encoded like a camera's."""

import subprocess
import weakref
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Literal

import numpy as np
import pytest
from numpy.typing import NDArray
from testlib.audio_samples import encode_sound, silence
from testlib.encoded_audio import T0, Scene, sounding
from testlib.large_models import link_model

from kilocam.analysis.enrichments.audio import speech_recognition
from kilocam.analysis.enrichments.audio.speech_recognition import Transcriber
from kilocam.analysis.enrichments.audio.types import AudioOutcome, AudioTask, Transcript
from kilocam.analysis.enrichments.audio.whisper_model import WhisperRecogniser
from kilocam.analysis.errors import ModelError
from kilocam.analysis.model_catalogue.trial import known_speech
from kilocam.analysis.models.manifest import (
    SPEECH_MODEL,
    cache_directory,
    models_directory,
)
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.core import CameraKey
from kilocam.media.codecs import decode_audio_file

S = 1_000_000
YARD = CameraKey("default", "yard")
Waveform = NDArray[np.float32]
_SESSIONS = count()
"""The transcriber remembers the offset between audio and video of a session."""


@pytest.fixture(scope="module")
def listener() -> Transcriber:
    return Transcriber(SpeechModelChoice(models_directory()))


@pytest.fixture(scope="module")
def sentence(tmp_path_factory: pytest.TempPathFactory) -> Waveform:
    words = "Please call the fire brigade. There is smoke in the loading bay."
    return _spoken(tmp_path_factory.mktemp("speech"), words)


def _spoken(folder: Path, words: str, voice: str = "en") -> Waveform:
    file = folder / "spoken.wav"
    subprocess.run(
        ["espeak-ng", "-v", voice, "-s", "150", "-w", str(file), words], check=True, timeout=30
    )
    return decode_audio_file(file)


def _scene(*parts: Waveform, codec: Literal["pcmu", "mpeg4-generic", "opus"] = "pcmu") -> Scene:
    pcm = np.concatenate(parts)
    if codec == "pcmu":
        sound = encode_sound(pcm[::2], codec, 8_000)
    elif codec == "opus":
        sound = encode_sound(np.repeat(pcm, 3), codec, 48_000)
    else:
        sound = encode_sound(pcm, codec, 16_000)
    return Scene(sound=sound, seconds=len(pcm) / 16_000, session=next(_SESSIONS))


def _listen(
    listener: Transcriber,
    scene: Scene,
    from_s: float,
    to_s: float,
    *,
    last: bool = False,
    floor_db: float | None = -60.0,
    language: str = "en",
) -> AudioOutcome:
    footage = sounding(scene)
    return listener.process(
        AudioTask(
            key=YARD,
            from_us=T0 + int(from_s * S),
            to_us=T0 + int(to_s * S),
            last=last,
            floor_db=floor_db,
            footage=footage,
            language=language,
        )
    )


@pytest.mark.parametrize("codec", ["pcmu", "mpeg4-generic", "opus"])
def test_transcript_has_the_time_of_the_speech(
    listener: Transcriber, sentence: Waveform, codec: Literal["pcmu", "mpeg4-generic", "opus"]
) -> None:
    scene = _scene(silence(2), sentence, silence(3), codec=codec)
    outcome = _listen(listener, scene, 0, 4 + len(sentence) / 16_000)
    text = " ".join(each.text for each in outcome.transcripts).lower()
    assert "fire brigade" in text
    assert "loading bay" in text
    first, last = outcome.transcripts[0], outcome.transcripts[-1]
    assert first.from_us == pytest.approx(T0 + 2 * S, abs=400_000)
    assert last.to_us == pytest.approx(T0 + 2 * S + len(sentence) * S // 16_000, abs=500_000)
    assert all(0.3 < each.score <= 1 for each in outcome.transcripts)
    assert outcome.until_us >= last.to_us
    assert outcome.loud


def test_real_voice_is_transcribed(listener: Transcriber) -> None:
    voice = decode_audio_file(cache_directory() / "footage" / "front-center.wav")
    outcome = _listen(listener, _scene(silence(1), voice, silence(2)), 0, 4)
    assert [each.text.strip(".").lower() for each in outcome.transcripts] == ["front center"]


def test_unfinished_speech_is_left_for_the_next_task(
    listener: Transcriber, sentence: Waveform
) -> None:
    scene = _scene(silence(2), sentence, silence(3))
    first = _listen(listener, scene, 0, 3.5)
    assert first.transcripts == ()
    assert T0 + 1.5 * S <= first.until_us <= T0 + 2.3 * S
    rest = _listen(listener, scene, (first.until_us - T0) / S, 4 + len(sentence) / 16_000)
    assert "fire brigade" in rest.transcripts[0].text.lower()


def test_lost_packet_does_not_cut_speech(listener: Transcriber, sentence: Waveform) -> None:
    scene = _scene(silence(2), sentence, silence(3))
    holed = replace(scene, lost={150, 151, 160})
    outcome = _listen(listener, holed, 0, 4 + len(sentence) / 16_000)
    assert "loading" in " ".join(each.text for each in outcome.transcripts).lower()
    assert outcome.until_us > T0 + 5 * S


def test_speech_at_the_end_of_the_last_task_is_complete(
    listener: Transcriber, sentence: Waveform
) -> None:
    scene = _scene(silence(2), sentence, silence(1))
    outcome = _listen(listener, scene, 0, 5, last=True)
    assert len(outcome.transcripts) == 1
    assert outcome.until_us == T0 + 5 * S


def test_speech_without_a_pause_is_cut(listener: Transcriber, tmp_path: Path) -> None:
    words = (
        "The delivery van waits at the north gate and the driver asks for somebody to open it "
        "because nobody answers the bell and he has nine more parcels to bring before evening "
        "and the rain is getting heavier while the yard is full of water and leaves from trees"
    )
    spoken = _spoken(tmp_path, words)
    assert len(spoken) > 15 * 16_000
    outcome = _listen(listener, _scene(spoken), 0, len(spoken) / 16_000)
    text = " ".join(each.text for each in outcome.transcripts).lower()
    assert "gate" in text
    assert all(each.to_us - each.from_us <= 15 * S for each in outcome.transcripts)
    assert outcome.until_us > T0 + 5 * S


@pytest.mark.parametrize("volume", [0.0, 0.003])
def test_silence_runs_no_model(listener: Transcriber, volume: float) -> None:
    noise = np.random.default_rng(1).normal(0, 1, 6 * 16_000).astype(np.float32) * volume
    outcome = _listen(listener, _scene(noise), 0, 5, floor_db=-52)
    assert (outcome.transcripts, outcome.loud) == ((), False)
    assert set(outcome.spent_us) == {"decode", "loudness"}
    assert outcome.until_us == T0 + 4_700_000


def test_loud_noise_gives_no_transcript(listener: Transcriber) -> None:
    rng = np.random.default_rng(2)
    hum = np.sin(np.arange(3 * 16_000) * 0.05) * 0.2
    noise = np.concatenate([hum, rng.normal(0, 0.1, 3 * 16_000)]).astype(np.float32)
    outcome = _listen(listener, _scene(silence(1), noise, silence(1)), 0, 7.5)
    assert outcome.loud
    assert outcome.transcripts == ()


def test_footage_without_audio_is_done_to_its_end(listener: Transcriber) -> None:
    task = AudioTask(key=YARD, from_us=T0, to_us=T0 + 5 * S, last=False, floor_db=None, footage=())
    outcome = listener.process(task)
    assert (outcome.until_us, outcome.transcripts, outcome.loud) == (T0 + 5 * S, (), False)


def test_foreign_sentence_counts_until_the_conversation_ends(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    texts, contexts = ["", "yes", "yes", "", "open the gate", "", "yes"], []

    def transcribe(_, sound, _language, *, follows_foreign):
        contexts.append(follows_foreign)
        return Transcript(from_us=sound.at_us, to_us=sound.end_us, text=texts.pop(0), score=1)

    monkeypatch.setattr(WhisperRecogniser, "transcribe", transcribe)
    voice = decode_audio_file(cache_directory() / "footage" / "front-center.wav")
    long = np.concatenate([voice, voice, silence(2)])
    word = np.concatenate([voice[len(voice) // 2 :], silence(2)])
    scene = _scene(silence(1), long, word, silence(30), word, long, long, word, word)
    _listen(Transcriber(SpeechModelChoice(models_directory())), scene, 0, scene.seconds, last=True)
    assert contexts == [False, True, False, False, True, False, False]


def test_default_model_transcribes_only_the_language_of_the_site(tmp_path: Path) -> None:
    link_model(SPEECH_MODEL, tmp_path)
    listener = Transcriber(SpeechModelChoice(tmp_path))
    spanish = _spoken(tmp_path, "El camión está esperando en la entrada principal.", "es")

    def texts(pcm: Waveform, language: str) -> list[str]:
        scene = _scene(silence(1), pcm, silence(2), codec="opus")
        outcome = _listen(listener, scene, 0, 5, last=True, language=language)
        return [each.text for each in outcome.transcripts]

    assert "está esperando" in texts(spanish, "es")[0]
    assert texts(spanish, "en") == [""]
    assert texts(known_speech().pcm, "de") == [""]

    (tmp_path / "whisper-small.json").touch()  # a better model is taken without a restart
    with pytest.raises(ModelError, match="models add whisper-small"):
        texts(spanish, "es")


def test_model_leaves_memory_in_a_silence_and_returns(listener, sentence, monkeypatch) -> None:
    monkeypatch.setattr(speech_recognition, "KEEP_MODEL_S", 0)
    model = weakref.ref(listener._chosen_recogniser())
    _listen(listener, _scene(silence(2)), 0, 2, last=True)
    assert model() is None
    scene = _scene(silence(1), sentence, silence(1))
    assert _listen(listener, scene, 0, scene.seconds, last=True).transcripts
