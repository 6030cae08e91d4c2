"""Clips and playlists of long ranges read a part of the index, and few key frames, at a time.

Here an hour lasts 50 s, and a block of key frames 20 s.
"""

import pytest
from testlib.footage import GATE, Change, FootageSpec, Loss, Outage
from tests.fakes.playable_log import PlayableLog, at, store_playable_log

from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, clip

SECONDS = 200
SPEC = FootageSpec(
    seconds=SECONDS,
    width=160,
    height=96,
    fps=4,
    bitrate_kbps=32,
    key_interval_s=1,
    b_frames=2,
    sound=True,
    changes=(Change(at_s=130, width=192, height=96),),
    losses=(Loss(at_s=30),),
    outages=(Outage(from_s=170, to_s=175),),
)


class CountingArchive(Archive):
    read_count = longest_list = 0

    def read(self, marks):
        for each in super().read(marks):
            self.read_count += 1
            yield each

    def _piece_refs(self, *scope):
        found = super()._piece_refs(*scope)
        self.longest_list = max(self.longest_list, len(found))
        return found


@pytest.fixture(scope="module")
def log(tmp_path_factory: pytest.TempPathFactory) -> PlayableLog:
    return store_playable_log(tmp_path_factory.mktemp("long") / "log", SPEC)


def shorten_hours(monkeypatch) -> None:
    for module in (
        "recording.log.read.archive",
        "recording.playback.segmenter",
        "recording.playback.clip_layout",
    ):
        monkeypatch.setattr(f"kilocam.{module}.LISTED_US", 50_000_000)
    monkeypatch.setattr("kilocam.recording.playback.keyframe_index._BLOCK_US", 20_000_000)
    monkeypatch.setattr("kilocam.recording.playback.keyframe_index._SEARCHES_US", (10_000_000,))
    monkeypatch.setattr("kilocam.recording.playback.segmenter.GOP_SEARCH_US", 10_000_000)


def check_costs(read_count: int, longest_list: int, log: PlayableLog) -> None:
    assert read_count < SECONDS / 2
    assert longest_list < len(log.archive.marks(GATE, 0, at(SECONDS))) / 2


def test_clip_is_the_same_and_begins_after_few_reads(log, monkeypatch) -> None:
    whole = b"".join(clip(log.library, log.range(3, SECONDS)).chunks)
    shorten_hours(monkeypatch)
    archive = CountingArchive([log.path])
    made = clip(FootageCache(archive), log.range(3, SECONDS))
    read_count = archive.read_count
    assert b"".join(made.chunks) == whole
    check_costs(read_count, archive.longest_list, log)


@pytest.mark.parametrize("from_s", [-70, 0, 3.3, 22])
def test_playlist_is_the_same_after_few_reads(log, monkeypatch, from_s) -> None:
    times = at(from_s), at(SECONDS), at(9999)
    whole = log.library.segmenter.plan(GATE, *times)
    shorten_hours(monkeypatch)
    archive = CountingArchive([log.path])
    assert FootageCache(archive).segmenter.plan(GATE, *times) == whole
    check_costs(archive.read_count, archive.longest_list, log)


@pytest.mark.parametrize(("from_us", "to_us"), [(0, 1 << 62), (at(0.1), at(150.1))])
def test_each_piece_is_read_once(log, monkeypatch, from_us, to_us) -> None:
    whole = list(log.archive.read(log.archive.marks(GATE, from_us, to_us)))
    shorten_hours(monkeypatch)
    assert list(log.archive.pieces(GATE, from_us, to_us, exact=True)) == whole
