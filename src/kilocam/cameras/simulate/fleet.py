"""Defines the simulated cameras: groups that share footage and faults."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.cameras.simulate.errors import SimulateError
from kilocam.cameras.simulate.faults import Faults
from kilocam.cameras.simulate.packet_loop import PacketLoop
from kilocam.cameras.simulate.packetiser import build_packet_loop
from kilocam.media.codecs import (
    MediaFile,
    PatternSpec,
    StillSpec,
    VideoEncoding,
    open_media,
    pattern_media,
    still_media,
)

type FootageInput = Path | PatternSpec | StillSpec | MediaFile
_GOLDEN = 0.618_033_988_749_895
"""Multiples of this number, modulo 1, are evenly distributed for any count."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraGroup:
    """Cameras with the same footage and the same faults."""

    count: int = 1
    source: FootageInput = field(default_factory=PatternSpec)
    encoding: VideoEncoding | None = None
    """For a `Path`: transcode the file to this encoding."""
    faults: Faults = field(default_factory=Faults)
    phase_s: float | None = None
    """Start position in the footage; with `None`, each camera starts at a different one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraSpecification:
    """Content and faults of one camera."""

    index: int
    content: PacketLoop
    faults: Faults
    phase_s: float

    @property
    def path(self) -> str:
        """The camera's path in its URL."""
        return f"/cam/{self.index}"


@dataclass(frozen=True, slots=True, kw_only=True)
class SimulatedFleet:
    """All cameras of one simulator, numbered from 0 across the groups."""

    groups: Sequence[CameraGroup]
    seed: int = 1
    """Seed for faults, sequence numbers and other random values, so that runs are repeatable."""

    def load(self, cache: Path | None = None) -> list[CameraSpecification]:
        """Open, transcode and packetise all footage; the first run takes long.

        Raises:
            ConfigError: a file cannot be read.
            SimulateError: there are no cameras.
        """
        contents: dict[object, PacketLoop] = {}
        plans: list[CameraSpecification] = []
        for group in self.groups:
            key = (
                id(group.source) if isinstance(group.source, MediaFile) else group.source,
                group.encoding,
            )
            if key not in contents:
                contents[key] = build_packet_loop(_media(group, cache))
            content = contents[key]
            for _ in range(group.count):
                index = len(plans)
                plans.append(
                    CameraSpecification(
                        index=index,
                        content=content,
                        faults=group.faults,
                        phase_s=_phase(group, content, index),
                    )
                )
        if not plans:
            raise SimulateError("simulator: there are no cameras; give one or more")
        return plans


def _media(group: CameraGroup, cache: Path | None) -> MediaFile:
    match group.source:
        case PatternSpec():
            return pattern_media(group.source, cache=cache)
        case StillSpec():
            return still_media(group.source, cache=cache)
        case MediaFile():
            return group.source
        case _:
            return open_media(group.source, cache=cache, encoding=group.encoding)


def _phase(group: CameraGroup, content: PacketLoop, index: int) -> float:
    if group.phase_s is not None:
        return group.phase_s
    return index * _GOLDEN % 1 * content.loop_us(1) / 1e6
