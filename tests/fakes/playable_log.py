"""Footage in a real log, ready to be played."""

from dataclasses import dataclass
from pathlib import Path

from testlib.footage import GATE, T0, FootageSpec, Truth, store_footage

from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, FootageRange


@dataclass(frozen=True, slots=True, kw_only=True)
class PlayableLog:
    """Footage in a log, and the truth about it."""

    path: Path
    archive: Archive
    library: FootageCache
    truth: Truth

    def range(self, from_s: float, to_s: float) -> FootageRange:
        return FootageRange(key=GATE, from_us=at(from_s), to_us=at(to_s))


def at(seconds: float) -> int:
    return T0 + round(seconds * 1_000_000)


def store_playable_log(path: Path, spec: FootageSpec) -> PlayableLog:
    (truth,) = store_footage(path, spec)
    archive = Archive([path])
    return PlayableLog(path=path, archive=archive, library=FootageCache(archive), truth=truth)
