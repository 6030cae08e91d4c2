"""Transcribes speech in one language with Whisper, and recognises speech in any other.

Whisper writes fluent text in whatever language it is told, so the language has to be checked. Its
own guess is often wrong for short or noisy speech. In doubt, the speech is therefore also decoded
in the likeliest other languages, and the likeliest pair of language and text wins. The encoder,
which takes most of the time, runs once.
"""

import math
import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache, partial

from faster_whisper import WhisperModel  # type: ignore[import-untyped] # it ships no types
from faster_whisper.audio import pad_or_trim  # type: ignore[import-untyped] # as above
from faster_whisper.tokenizer import Tokenizer  # type: ignore[import-untyped] # as above

from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE
from kilocam.analysis.enrichments.audio.types import Transcript
from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.manifest import Model, repair_hint

MAX_COMPRESSION_RATIO = 2.4
"""Text that compresses better repeats itself, which Whisper does when it hallucinates."""
MAX_NO_SPEECH_PROBABILITY = 0.6
"""Above this probability of silence, text is dropped unless its words are likely."""
MIN_LOG_PROBABILITY = -1.0
"""Mean log probability above which words are likely."""
MIN_LANGUAGE_PROBABILITY, SURE_LANGUAGE_PROBABILITY = 0.002, 0.7
"""Between these probabilities of the site's language, Whisper's guess is in doubt."""
SITE_LANGUAGE_ODDS = 5.0
"""So much likelier than any other language is the site's, before anything is heard."""
SHORT_S, SHORT_SITE_LANGUAGE_ODDS = 1.5, 30.0
"""One word, such as a call for help, says little about its language."""
MIN_DOUBTED_LOG_PROBABILITY = -0.85
"""A less likely sentence in a doubted language is mostly wrong, whatever was spoken."""
MIN_ENGLISH_PROBABILITY, MIN_CLEAR_LOG_PROBABILITY = 0.45, -0.45
"""Whisper leans to English. If it still doubts, only very likely words are English: an accent."""
_RIVAL_COUNT, _MIN_RIVAL_PROBABILITY = 2, 0.05
_BEAM_SIZE = 5
_MIN_TOKEN_LIMIT, _MAX_TOKENS_PER_S = 12, 12
"""Nobody speaks faster. The limit ends a repetition early."""
_MAX_LENGTH = 448
_MIN_FRAMES, _SILENT_FRAMES, _MAX_FRAMES = 1500, 300, 3000
"""Of 10 ms. Whisper was trained on 30 s. Half of that takes half the time, and costs few words."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SpeechHypothesis:
    """The likeliest text in one language."""

    text: str
    log_probability: float
    token_count: int
    no_speech_probability: float = 0.0

    @property
    def mean_log_probability(self) -> float:
        """Of its tokens and the end of the text."""
        return self.log_probability / (self.token_count + 1)

    @property
    def is_likely(self) -> bool:
        """Whether the model is fairly sure of the words."""
        return self.mean_log_probability > MIN_LOG_PROBABILITY

    @property
    def is_noise(self) -> bool:
        """Whether nobody spoke."""
        return self.no_speech_probability > MAX_NO_SPEECH_PROBABILITY and not self.is_likely

    @property
    def has_words(self) -> bool:
        """Whether it is more than punctuation or a repetition."""
        text = self.text.encode()
        repeats = len(text) > MAX_COMPRESSION_RATIO * len(zlib.compress(text))
        return any(map(str.isalnum, self.text)) and not repeats


def spoken_language(
    site: str,
    guesses: Mapping[str, float],
    decode: Callable[[str], SpeechHypothesis],
    length_s: float,
    *,
    follows_foreign: bool = False,
) -> str:
    """The language of some speech.

    Args:
        site: the expected language.
        guesses: Whisper's probability of each language that it knows.
        decode: gives the text in a language; it is called only in doubt.
        length_s: of the speech.
        follows_foreign: a sentence in another language came just before. A single word is then
            English only if that and its text are sure. Other languages are seldom sure.
    """
    ranked = sorted(guesses, key=lambda language: -guesses[language])
    others, is_short = [each for each in ranked if each != site], length_s <= SHORT_S
    if site == "en" and follows_foreign and is_short and others:
        is_sure = (
            guesses.get(site, 0.0) >= SURE_LANGUAGE_PROBABILITY
            and decode(site).mean_log_probability >= MIN_DOUBTED_LOG_PROBABILITY
        )
        return site if is_sure else others[0]
    if not MIN_LANGUAGE_PROBABILITY <= guesses.get(site, 0.0) < SURE_LANGUAGE_PROBABILITY:
        return ranked[0]
    own = decode(site)
    is_garbled = not is_short and own.mean_log_probability < MIN_DOUBTED_LOG_PROBABILITY
    if is_garbled or (ranked[0] != site and not own.is_likely):
        return others[0]
    is_clear = own.mean_log_probability > MIN_CLEAR_LOG_PROBABILITY
    if site == "en" and guesses[site] < MIN_ENGLISH_PROBABILITY and not is_clear:
        return others[0]
    odds = SHORT_SITE_LANGUAGE_ODDS if is_short else SITE_LANGUAGE_ODDS
    to_beat = own.log_probability + math.log(guesses[site] * odds)
    rivals = [each for each in others if guesses[each] >= _MIN_RIVAL_PROBABILITY]
    for rival in rivals[:_RIVAL_COUNT]:
        needed = to_beat - math.log(guesses[rival])
        if needed < 0 and (other := decode(rival)).has_words and other.log_probability > needed:
            return rival
    return site


class WhisperRecogniser:
    """A loaded model, on one thread."""

    def __init__(self, model: Model) -> None:
        self.name = model.manifest.name
        folder = model.path(model.manifest.file).parent
        try:
            self._whisper = WhisperModel(
                str(folder), device="cpu", compute_type="int8", cpu_threads=1, num_workers=1
            )
        except Exception as error:  # the library's errors share no narrower type
            raise ModelError(
                f"model {self.name}: faster-whisper cannot load it ({format_error(error)}); "
                f"delete the model and {repair_hint(self.name, 'add it again')}"
            ) from error

    def transcribe(
        self, sound: AudioSegment, language: str, *, follows_foreign: bool = False
    ) -> Transcript | None:
        """Transcribe up to 30 s of speech. Returns None if no reliable text is found.

        The transcript has no text if the speech is in another language, or if the model does not
        know `language`. See `spoken_language` for `follows_foreign`.
        """
        features = self._whisper.feature_extractor(sound.pcm)[:, :-1]
        encoded = self._whisper.encode(pad_or_trim(features, self._frame_count(features.shape[1])))
        length_s = len(sound.pcm) / SAMPLE_RATE
        max_tokens = _MIN_TOKEN_LIMIT + int(_MAX_TOKENS_PER_S * length_s)
        decode = cache(partial(self._decode, encoded, max_tokens))
        spoken = spoken_language(
            language,
            self._guess_language(encoded),
            decode,
            length_s,
            follows_foreign=follows_foreign,
        )
        found = decode(spoken)
        if found.is_noise or (spoken == language and not found.has_words):
            return None
        return Transcript(
            from_us=sound.at_us,
            to_us=sound.end_us,
            text=found.text if spoken == language else "",
            score=math.exp(found.mean_log_probability),
        )

    def _frame_count(self, spoken_count: int) -> int:
        return min(_MAX_FRAMES, max(_MIN_FRAMES, spoken_count + _SILENT_FRAMES))

    def _guess_language(self, encoded: object) -> dict[str, float]:
        [guesses] = self._whisper.model.detect_language(encoded)
        return {token.strip("<|>"): probability for token, probability in guesses}

    def _decode(self, encoded: object, max_tokens: int, language: str) -> SpeechHypothesis:
        model = self._whisper.model
        words = Tokenizer(self._whisper.hf_tokenizer, model.is_multilingual, "transcribe", language)
        prompt = [*words.sot_sequence, words.no_timestamps]
        [found] = model.generate(
            encoded,
            [prompt],
            beam_size=_BEAM_SIZE,
            max_length=min(2 * max_tokens, _MAX_LENGTH),  # half of it is kept for a prompt
            return_scores=True,
            return_no_speech_prob=True,
        )
        [tokens] = found.sequences_ids
        return SpeechHypothesis(
            text=" ".join(words.decode(tokens).split()),
            log_probability=found.scores[0] * len(tokens),
            token_count=len(tokens),
            no_speech_probability=found.no_speech_prob,
        )
