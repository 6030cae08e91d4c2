"""Search for text in pictures and for speech in a whole Kilocam, live and in an imported file."""

import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from bench import enrichments
from testlib.measurements import recording_kilocam
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam
from tests.acceptance.test_imported_enrichments import check_default_models
from tests.fakes.eventful_film import eventful_film

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import now_us

Started = tuple[RunningKilocam, str, int]


@pytest.fixture(scope="module")
def started() -> Iterator[Started]:
    """Kilocam, the words that a camera hears, and the time before the start."""
    speech, words, _ = enrichments.speech_footage()
    # Sign and sentence come right after the start, and again every 30 s.
    phase_s = enrichments.SHOWN_S - 8
    films = enrichments.sign_footage(), speech
    groups = [CameraGroup(source=film, phase_s=phase_s) for film in films]
    from_us = now_us()
    with recording_kilocam(groups=groups, own_cpu_share=True) as it:
        yield it, words, from_us


@pytest.mark.timeout(900)
def test_search_finds_ocr_text_and_speech(started: Started) -> None:
    it, words, from_us = started

    def find(kind: str, query: str) -> list[dict[str, Any]]:
        time.sleep(0.5)  # leaves the CPU to the models
        return [each for each in enrichments.search(it, query) if each["kind"] == kind]

    signs = wait_until(lambda: find("text", enrichments.SIGN_WORDS), 300, "the sign found")
    spoken = wait_until(lambda: find("speech", words), 300, "the sentence found")
    sentences = it.get_json("/v1/events?class=speech&limit=500")["items"]
    it.end_cameras()
    for camera, (kind, found) in enumerate((("text", signs), ("speech", spoken))):
        moments = enrichments.shown_times(it.ledger, camera, from_us, now_us())
        assert any(
            enrichments.shows_moment(each, kind, camera, at) for each in found for at in moments
        )
    assert all(each["title"].startswith('text "LOADING BAY 7" at cam0') for each in signs)
    assert all("at cam1" in each["title"] for each in spoken)
    assert enrichments.count_duplicates(sentences) == 0


@pytest.mark.timeout(900)
@pytest.mark.needs("yamnet")
def test_imported_file_gets_all_default_models(started: Started, tmp_path: Path) -> None:
    check_default_models(started[0], eventful_film(tmp_path))


@pytest.mark.full
@pytest.mark.timeout(900)
def test_benchmark_finds_signs_and_sentences_over_several_loops() -> None:
    # The last 15 s do not count; before them, each loop of 30 s has a sign and a sentence.
    result = enrichments.prove(2, 46, settling_s=5, patience_s=300)
    assert result.signs.shown >= 1
    assert result.signs.latencies_s
    assert all(title.startswith('text "LOADING BAY 7" at cam') for title in result.text_titles)
    assert result.sentences.shown >= 1
    assert result.sentences.latencies_s
    assert result.duplicates == 0
    assert all("at cam1" in title for title in result.speech_titles)
