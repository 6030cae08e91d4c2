"""Wrong words of speech recognition on real recordings, and how well foreign speech is marked.

    python -m bench.speech [--model whisper-base] [--cache FOLDER] [--prompts 60]

The recordings are those of Debian's packages, which `apt-get download` fetches once:

    English    every WAV file of pocketsphinx-testdata: a read book, and names of playing cards
    Spanish    telephone prompts of asterisk-core-sounds-es-gsm with 4 to 30 words and without a
               remark in brackets, evenly spread over their names
    short      the same with 1 to 3 words; they show what the language check loses
    noisy      sentences 5 dB above street noise, for the same purpose

They pass the product's voice detection, language check and thresholds; the words of dropped or
marked speech count as wrong. Case, accents and punctuation are ignored, numbers up to ten are
spelt out, and "Mr" is "mister". The exit status is 1 if a goal is missed.
"""

import argparse
import gzip
import re
import resource
import sys
import tempfile
import time
import unicodedata
from collections.abc import Sequence
from dataclasses import astuple, dataclass
from pathlib import Path

import numpy as np

from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE
from kilocam.analysis.enrichments.audio.speech_recognition import find_speech
from kilocam.analysis.enrichments.audio.whisper_model import WhisperRecogniser
from kilocam.analysis.model_catalogue.download.packages import run
from kilocam.analysis.models.manifest import SPEECH_MODEL, cache_directory, load_model
from kilocam.cli.bench.quality.edit_distance import edit_distance, normalise_text
from kilocam.cli.bench.quality.speech_accuracy import SpokenSample, add_street_noise
from kilocam.media.codecs import decode_audio_file

PACKAGES = ("pocketsphinx-testdata", "asterisk-core-sounds-es", "asterisk-core-sounds-es-gsm")
MAX_ERROR_RATE = {"en": 0.05, "es": 0.22}
NOISE_DB = 5
_NUMBERS = {
    "en": "zero one two three four five six seven eight nine ten",
    "es": "cero uno dos tres cuatro cinco seis siete ocho nueve diez",
}


@dataclass
class SpeechScore:
    """Sums over some recordings."""

    recordings: int = 0
    marked: int = 0
    """Recordings with a mark and without any text."""
    with_text: int = 0
    words: int = 0
    wrong: int = 0
    cpu_s: float = 0.0

    def __add__(self, other: SpeechScore) -> SpeechScore:
        return SpeechScore(*map(sum, zip(astuple(self), astuple(other), strict=True)))


def fetch_recordings() -> Path:
    """Unpack the packages into the cache; returns their `usr/share`."""
    folder = cache_directory() / "speech"
    if not folder.exists():
        folder.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder.parent) as name:
            work = Path(name)
            run(["apt-get", "download", "--quiet", *PACKAGES], work)
            for archive in work.glob("*.deb"):
                run(["dpkg-deb", "--extract", archive.name, "."], work)
            (work / "usr/share").rename(folder)
    return folder


def split_words(text: str, language: str) -> tuple[str, ...]:
    """The words as they are compared."""
    spelt = {str(n): word for n, word in enumerate(_NUMBERS[language].split())} | {"mr": "mister"}
    plain = "".join(c for c in unicodedata.normalize("NFD", text) if not unicodedata.combining(c))
    return tuple(spelt.get(word, word) for word in normalise_text(plain).split())


def read_sample(file: Path, words: tuple[str, ...]) -> SpokenSample:
    """A recording between two seconds of silence."""
    return SpokenSample(np.pad(decode_audio_file(file), SAMPLE_RATE), words)


def english_samples(share: Path, name: str) -> list[SpokenSample]:
    """All recordings of one folder."""
    folder = share / "pocketsphinx/test/data" / name
    lines = re.findall(r"<s>(.*)</s> \((.*)\)", next(folder.glob("*transcription")).read_text())
    return [read_sample(folder / f"{stem}.wav", split_words(text, "en")) for text, stem in lines]


def spanish_samples(share: Path, lengths: range, most: int) -> list[SpokenSample]:
    """Prompts whose number of words is in `lengths`."""
    listing = share / "doc/asterisk-core-sounds-es/core-sounds-es.txt.gz"
    prompts = []
    for line in sorted(gzip.decompress(listing.read_bytes()).decode().splitlines()):
        name, _, text = line.partition(":")
        file, words = share / f"asterisk/sounds/es_MX_f_Allison/{name}.gsm", split_words(text, "es")
        if len(words) in lengths and not set(text) & set("[(<") and file.exists():
            prompts.append((file, words))
    chosen = sorted({n * len(prompts) // most for n in range(most)})
    return [read_sample(*prompts[n]) for n in chosen]


def score_samples(
    recogniser: WhisperRecogniser,
    samples: Sequence[SpokenSample],
    spoken: str,
    site: str,
    *,
    follows_foreign: bool = False,
) -> SpeechScore:
    """Transcribe recordings in the language `spoken` at a site with the language `site`."""
    score, begun = SpeechScore(len(samples)), time.process_time()
    for sample in samples:
        parts = find_speech(AudioSegment(0, sample.pcm))
        found = [recogniser.transcribe(p, site, follows_foreign=follows_foreign) for p in parts]
        texts = [each.text for each in found if each]
        score.marked += bool(texts) and not any(texts)
        score.with_text += any(texts)
        score.words += len(sample.words)
        score.wrong += edit_distance(sample.words, split_words(" ".join(texts), spoken))
    score.cpu_s = time.process_time() - begun
    return score


def main() -> int:
    """Print a line for each set; returns the exit status."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--model", default=SPEECH_MODEL)
    parser.add_argument("--cache", type=Path, default=cache_directory(), help="holds `models`")
    parser.add_argument("--prompts", type=int, default=60, help="number of Spanish sentences")
    parser.add_argument("--words-only", action="store_true", help="only the sets with a goal")
    given = parser.parse_args()
    share = fetch_recordings()
    recogniser = WhisperRecogniser(load_model(given.model, given.cache / "models"))

    def measure(
        name: str, samples: Sequence[SpokenSample], spoken: str, site: str, **context: bool
    ) -> SpeechScore:
        score = score_samples(recogniser, samples, spoken, site, **context)
        words = f"; {score.wrong} of {score.words} words wrong" if spoken == site else ""
        print(
            f"{spoken} {name}, site {site}: {score.recordings} recordings, {score.marked} marked, "
            f"{score.with_text} with text{words}; {score.cpu_s / score.recordings:.2f} CPU s each",
            flush=True,
        )
        return score

    book, cards = english_samples(share, "librivox"), english_samples(share, "cards")
    spanish = spanish_samples(share, range(4, 31), given.prompts)
    totals = {
        "en": measure("book", book, "en", "en") + measure("cards", cards, "en", "en"),
        "es": measure("sentences", spanish, "es", "es"),
    }
    if not given.words_only:
        short = spanish_samples(share, range(1, 4), len(spanish[::3]))
        for site in ("es", "en"):
            measure("short", short, "es", site)
        measure("short after a foreign sentence", short, "es", "en", follows_foreign=True)
        for spoken, samples, other in (("en", book + cards, "de"), ("es", spanish[::3], "en")):
            measure("noisy", [add_street_noise(s, NOISE_DB) for s in samples], spoken, spoken)
            measure("sentences", samples, spoken, other)
    print(f"peak memory: {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024} MB")
    rates = {language: score.wrong / score.words for language, score in totals.items()}
    for language, rate in rates.items():
        print(f"{language}: {rate:.1%} wrong words; the goal is {MAX_ERROR_RATE[language]:.0%}")
    return int(any(rate > MAX_ERROR_RATE[language] for language, rate in rates.items()))


if __name__ == "__main__":
    sys.exit(main())
