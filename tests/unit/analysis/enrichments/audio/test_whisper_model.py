"""Which language was spoken, and which model is used."""

import pytest

from kilocam.analysis.enrichments.audio.whisper_model import SpeechHypothesis, spoken_language
from kilocam.analysis.models.speech_models import SpeechModelChoice


@pytest.mark.parametrize(
    ("guesses", "log_probabilities", "expected"),
    [
        pytest.param({"es": 0.9, "it": 0.1}, {}, "es", id="sure, so nothing is decoded"),
        pytest.param({"es": 0.001, "en": 0.9}, {}, "en", id="surely foreign"),
        pytest.param({"en": 1.0}, {}, "en", id="the model knows only English"),
        pytest.param({"es": 0.02, "it": 0.95}, {"es": -6, "it": -10}, "es", id="wrong guess"),
        pytest.param({"es": 0.08, "it": 0.8}, {"es": -4, "it": -2.5}, "it", id="translation"),
        pytest.param({"es": 0.2, "it": 0.4}, {"es": -3, "it": -3}, "es", id="word of both"),
        pytest.param({"es": 0.2, "th": 0.5}, {"es": -14}, "th", id="unlikely words"),
        pytest.param({"es": 0.4, "de": 0.2}, {"es": -10}, "de", id="garbled sentence"),
        pytest.param(
            {"es": 0.1, "it": 0.4, "pt": 0.3}, {"es": -8, "it": -9, "pt": -3}, "pt", id="second"
        ),
    ],
)
def test_language_is_judged_by_guess_and_text(guesses, log_probabilities, expected):
    def decode(code: str) -> SpeechHypothesis:
        return SpeechHypothesis(text="a", log_probability=log_probabilities[code], token_count=10)

    assert spoken_language("es", guesses, decode, 3.0) == expected


@pytest.mark.parametrize(
    ("english", "log_probability", "expected"), [(0.3, -3, "es"), (0.3, -1, "en"), (0.6, -3, "en")]
)
def test_doubted_english_needs_clear_words(english, log_probability, expected):
    said = SpeechHypothesis(text="a", log_probability=log_probability, token_count=3)
    assert spoken_language("en", {"en": english, "es": 0.2}, lambda _: said, 1.0) == expected


def test_single_word_gets_the_benefit_of_the_doubt():
    def decode(code: str) -> SpeechHypothesis:
        return SpeechHypothesis(text="a", log_probability=-2, token_count=3)

    guesses = {"es": 0.03, "en": 0.3}
    assert [spoken_language("es", guesses, decode, length_s) for length_s in (1, 3)] == ["es", "en"]
    assert spoken_language("es", guesses, decode, 1, follows_foreign=True) == "es"


@pytest.mark.parametrize(
    ("english", "log_probability", "length_s", "expected"),
    [(0.6, -2, 1, "es"), (0.8, -4, 1, "es"), (0.8, -2, 1, "en"), (0.6, -2, 3, "en")],
)
def test_english_after_a_foreign_sentence_must_be_sure(
    english, log_probability, length_s, expected
):
    said = SpeechHypothesis(text="a", log_probability=log_probability, token_count=3)
    heard = ("en", {"en": english, "es": 0.02}, lambda _: said, length_s)
    assert spoken_language(*heard) == "en"
    assert spoken_language(*heard, follows_foreign=True) == expected


@pytest.mark.parametrize("text", ["", "...", "6, " * 20])
def test_punctuation_and_repetitions_are_no_words(text):
    assert not SpeechHypothesis(text=text, log_probability=0, token_count=1).has_words


def test_best_installed_model_is_used_unless_one_is_named(tmp_path):
    choice = SpeechModelChoice(tmp_path)
    (tmp_path / "whisper-tiny-en.json").touch()  # it would invent English
    assert choice.name == "whisper-base"
    for name in ("whisper-tiny", "whisper-base", "whisper-small"):
        (tmp_path / f"{name}.json").touch()
        assert choice.name == name
    assert SpeechModelChoice(tmp_path, "whisper-tiny").name == "whisper-tiny"
