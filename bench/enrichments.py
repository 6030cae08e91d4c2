"""Measures how soon texts in pictures and spoken sentences are found by search.

    python -m bench.enrichments --cameras 4 --seconds 120 [--kill-every 20]

Half of the cameras show a real scene in which a sign is visible for ten of thirty seconds. The
others show the same scene with speech: a real voice, or a synthetic one if `espeak-ng` is
installed. Latency starts with the first picture of the sign, or at the end of the sentence (by the
ledger). It ends when `POST /v1/search` finds the text by some of its words. With `--kill-every`,
the analyst is killed or frozen in turn, and frozen for longer than its lease. At the end no
sentence may be missing or exist twice.
"""

import math
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from typing import Any

import av
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont
from testlib.ledger_queries import picture_taken_us
from testlib.measurements import recording_kilocam
from testlib.report import at_most, parse_options, percentile, print_result, within
from testlib.running_kilocam import RunningKilocam

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup, Ledger
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.core import parse_time
from kilocam.media.codecs import MediaFile, VideoEncoding, decode_pictures, encode_media

WITHIN_S = 15.0
WIDTH, HEIGHT, FPS, LOOP_S = 640, 360, 15, 30
SHOWN_S = 12
"""Second of the loop at which the sign appears or the speech begins."""
SIGN, SIGN_WORDS = "LOADING BAY 7", "loading bay"
SENTENCE = "Please call the fire brigade. There is smoke in the loading dock."
RATE = 48_000
_SETTLING_S = 20.0
_FROZEN_S = 15.0
_CATCH_UP_S = 60.0

Picture = NDArray[np.uint8]


@dataclass(kw_only=True)
class SearchableOutcome:
    """Results for signs or for sentences."""

    shown: int = 0
    """How often a sign appeared or a sentence was spoken."""
    missed: int = 0
    latencies_s: list[float] = field(default_factory=list)


@dataclass(kw_only=True)
class Result:
    """Result of a run."""

    cameras: int
    seconds: float
    signs: SearchableOutcome = field(default_factory=SearchableOutcome)
    sentences: SearchableOutcome = field(default_factory=SearchableOutcome)
    duplicates: int = 0
    """Number of sentences that became two events."""
    killed: int = 0
    speech_titles: list[str] = field(default_factory=list)
    text_titles: list[str] = field(default_factory=list)


def sign_footage() -> MediaFile:
    """The scene with a sign that appears."""
    return encode_media(
        "sign",
        _pictures(with_sign=True),
        encoding=_encoding(),
        cache=cache_directory() / "footage",
        cache_key=f"sign 1 {SIGN}",
    )


def speech_footage() -> tuple[MediaFile, str, float]:
    """The scene with speech, some of its words, and the duration of the speech."""
    pcm, words = _speech()
    sound = np.zeros(LOOP_S * RATE, np.int16)
    sound[SHOWN_S * RATE : SHOWN_S * RATE + len(pcm)] = pcm
    film = encode_media(
        "speech",
        _pictures(with_sign=False),
        encoding=_encoding(),
        sound=sound,
        sound_rate=RATE,
        cache=cache_directory() / "footage",
        cache_key=f"speech 1 {words} {len(pcm)}",
    )
    return film, words, len(pcm) / RATE


def _encoding() -> VideoEncoding:
    return VideoEncoding(
        width=WIDTH, height=HEIGHT, fps=Fraction(FPS), bitrate_kbps=256, key_interval_s=2.0
    )


def _pictures(*, with_sign: bool) -> Iterator[Picture]:
    footage = DemoFootage.find(cache_directory())
    scene = Image.fromarray(next(decode_pictures(footage.outdoor[0]))).resize((WIDTH, HEIGHT))
    sign = scene.copy()
    draw, font = ImageDraw.Draw(sign), ImageFont.load_default(26)
    draw.rectangle((200, 120, 420, 165), fill="white")
    draw.text((210, 128), SIGN, fill="black", font=font)
    for number in range(LOOP_S * FPS):
        shown = with_sign and SHOWN_S <= number / FPS < SHOWN_S + 10
        noise = np.random.default_rng(number).normal(0, 2, (HEIGHT, WIDTH, 1))
        lit = np.asarray(sign if shown else scene) + noise
        yield np.clip(lit, 0, 255).astype(np.uint8)


def _speech() -> tuple[NDArray[np.int16], str]:
    if shutil.which("espeak-ng") is None:
        voice = cache_directory() / "footage" / "front-center.wav"
        return _pcm(voice), "front center"
    return synthesise_speech(SENTENCE), "fire brigade"


def synthesise_speech(sentence: str) -> NDArray[np.int16]:
    """Synthetic speech at `RATE`; needs `espeak-ng`."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "spoken.wav"
        subprocess.run(
            ["espeak-ng", "-s", "150", "-w", str(file), sentence], check=True, timeout=30
        )
        return _pcm(file)


def _pcm(file: Path) -> NDArray[np.int16]:
    resampler = av.AudioResampler(format="s16", layout="mono", rate=RATE)
    with av.open(file) as opened:
        frames = [out for frame in opened.decode(audio=0) for out in resampler.resample(frame)]
    return np.concatenate([np.asarray(f.to_ndarray()[0], np.int16) for f in frames])


def prove(
    cameras: int,
    seconds: float,
    settling_s: float = _SETTLING_S,
    kill_every_s: float = 0,
    patience_s: float = 0,
) -> Result:
    """Run the test once; up to `patience_s` longer until a sign and a sentence are found."""
    result = Result(cameras=cameras, seconds=seconds)
    signs = max(1, cameras // 2)
    film, words, lasts_s = speech_footage()
    groups = [
        CameraGroup(count=signs, source=sign_footage()),
        CameraGroup(count=max(1, cameras - signs), source=film),
    ]
    results: dict[tuple[str, str], tuple[float, dict[str, Any]]] = {}
    """First time and content of each search result, by event and its end."""
    with recording_kilocam(groups=groups) as it:
        time.sleep(settling_s)
        from_us = time.time_ns() // 1000
        over = time.monotonic() + seconds
        kill_at = time.monotonic() + kill_every_s if kill_every_s else math.inf
        while time.monotonic() < over or (
            time.monotonic() < over + patience_s
            and not {"text", "speech"}
            <= {found["kind"] for _, found in results.values() if _is_new(found, from_us)}
        ):
            if time.monotonic() >= kill_at:
                _interrupt_analyst(it, frozen=bool(result.killed % 2))
                result.killed += 1
                kill_at = time.monotonic() + kill_every_s
            for query in (SIGN_WORDS, words):
                for found in search(it, query):
                    state = found["event_id"], found["end"]
                    results.setdefault(state, (time.time_ns() / 1000, found))
            time.sleep(0.25)
        # Signs and sentences of the last seconds count only if the run had to wait for one.
        waited = time.monotonic() > over + 1
        to_us = time.time_ns() // 1000 if waited else from_us + int((seconds - WITHIN_S) * 1e6)
        if kill_every_s:
            it.end_cameras()  # stop the speech, so that the analyst can catch up
            _wait_caught_up(it)
            for found in search(it, words):
                state = found["event_id"], found["end"]
                results.setdefault(state, (time.time_ns() / 1000, found))
        sentences = it.get_json("/v1/events?class=speech&limit=500")["items"]
        it.end_cameras()
        ledger = it.ledger
    kinds = (
        ("text", range(signs), 0.0, result.signs),
        ("speech", range(signs, max(cameras, signs + 1)), lasts_s, result.sentences),
    )
    for kind, of, ends_s, outcome in kinds:
        for camera in of:
            moments = shown_times(ledger, camera, from_us, to_us)
            found_s = [
                round((found_us - moment) / 1e6 - ends_s, 2)
                for moment in moments
                if (found_us := _first(results.values(), kind, camera, moment)) is not None
            ]
            outcome.latencies_s += found_s
            outcome.shown += len(moments)
            outcome.missed += len(moments) - len(found_s)
    result.duplicates = count_duplicates(sentences)
    titles = {(found["kind"], found["title"]) for _, found in results.values()}
    result.text_titles = sorted(title for kind, title in titles if kind == "text")
    result.speech_titles = sorted(title for kind, title in titles if kind == "speech")
    return result


def _is_new(found: dict[str, Any], from_us: int) -> bool:
    """Whether a result has a sign or sentence after `from_us`; a returning sign stays one event."""
    return parse_time(found["start"]) >= from_us or parse_time(found["end"]) >= (
        from_us + LOOP_S * 1_000_000
    )


def _interrupt_analyst(it: RunningKilocam, *, frozen: bool) -> None:
    """Kill the analyst, or freeze it for some time."""
    if not frozen:
        it.kill("analyst-0")
        return
    with it.frozen("analyst-0"):
        time.sleep(_FROZEN_S)


def _wait_caught_up(it: RunningKilocam) -> None:
    """Wait until no new events appear for some time."""
    before, since = -1, time.monotonic()
    while time.monotonic() - since < _CATCH_UP_S:
        many = len(it.get_json("/v1/events?class=speech&limit=500")["items"])
        if many != before:
            before, since = many, time.monotonic()
        time.sleep(1)


def count_duplicates(events: Iterable[dict[str, Any]]) -> int:
    """Number of overlapping sentences of one camera, which means that one was stored twice."""
    spans = sorted(
        {
            (each["camera"], parse_time(each["start"]), parse_time(each["end"]), each["id"])
            for each in events
        }
    )
    return sum(a[0] == b[0] and b[1] < a[2] for a, b in pairwise(spans))


def _first(
    results: Iterable[tuple[float, dict[str, Any]]], kind: str, camera: int, moment_us: int
) -> float | None:
    """Time of the first search result that contains a sign or sentence of this moment."""
    times = (at_us for at_us, found in results if shows_moment(found, kind, camera, moment_us))
    return min(times, default=None)


def shows_moment(found: dict[str, Any], kind: str, camera: int, moment_us: int) -> bool:
    """Whether a search result contains a sign or sentence of this moment.

    A sign that disappears and returns within seconds may be a single, longer event.
    """
    start_us, end_us = parse_time(found["start"]), parse_time(found["end"])
    is_near = start_us - 10e6 < moment_us < end_us + 2e6
    return is_near and (found["kind"], found["camera"]) == (kind, f"cam{camera}")


def shown_times(ledger: Ledger, camera: int, from_us: int, to_us: int) -> list[int]:
    """Times in [from, to) at which the sign appeared or the speech began."""
    found = {
        picture_taken_us(ledger, camera, SHOWN_S * FPS, near_us=near_us)
        for near_us in range(from_us, to_us + LOOP_S * 1_000_000, LOOP_S * 500_000)
    }
    return sorted(at for at in found if from_us <= at < to_us)


def search(it: RunningKilocam, query: str) -> list[dict[str, Any]]:
    """The results of `POST /v1/search`."""
    items: list[dict[str, Any]] = it.post_json("/v1/search", {"query": query, "limit": 100})[
        "items"
    ]
    return items


def main() -> int:
    options = parse_options(
        __doc__, cameras=4, seconds=120.0, kill_every=(0.0, "seconds; 0: never kill the analyst")
    )
    result = prove(options.cameras, options.seconds, kill_every_s=options.kill_every)
    checks = [at_most("sentences stored twice", result.duplicates, 0)]
    for kind, outcome in (("sign", result.signs), ("sentence", result.sentences)):
        missed = f"{kind}s missed, of {outcome.shown}"
        if not options.kill_every:
            median = percentile(outcome.latencies_s, 0.5)
            checks.append(within(f"{kind} found after, median s", median, WITHIN_S))
            slowest = max(outcome.latencies_s, default=0)
            checks.append(within(f"{kind} found after, slowest s", slowest, WITHIN_S))
        if kind == "sentence" or not options.kill_every:
            checks.append(at_most(missed, outcome.missed, 0))
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())
