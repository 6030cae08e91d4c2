"""Task and result of audio analysis: transcripts, sounds and the noise floor."""

from dataclasses import dataclass

from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, Span

LEAD_US, LATE_US = 1_000_000, 1_000_000
"""Extra footage before and after the range: decoders need time to start, and audio arrives late."""
STORED_LEAD_US = 5_000_000
"""For stored footage, it replaces the audio that a worker remembers of a live camera."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AudioTask:
    """A range of a camera's audio to analyse."""

    key: CameraKey
    from_us: int
    to_us: int
    last: bool
    """No audio follows, so speech at the end of the range is complete."""
    floor_db: float | None
    """Noise floor of the camera; None if unknown."""
    footage: StoredPieces
    language: str = "en"
    """Speech in another language gets no text."""
    is_stored: bool = False
    """The task neither uses nor changes what the worker remembers of the camera."""
    lasting: frozenset[str] = frozenset()
    """The sounds that were heard just before. They are looked for also in the usual noise."""

    @property
    def what(self) -> str:
        """Camera and time, for messages."""
        return f"audio analysis of camera {self.key} from {self.from_us} to {self.to_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class LoudnessTask(AudioTask):
    """A range in which only the loud part is searched."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LoudnessOutcome:
    """Result of a `LoudnessTask`."""

    loud: Span | None
    floor_db: float | None
    cost_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Transcript:
    """Speech without a long pause, as text."""

    from_us: int
    to_us: int
    text: str
    """Empty: the speech was in another language."""
    score: float
    """Mean probability of the words by the model, 0 to 1."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DetectedSound:
    """A sound other than speech."""

    from_us: int
    to_us: int
    label: str
    """For example "siren" or "breaking glass"."""
    score: float
    """0.5 at the threshold of the sound, and up to 1."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AudioOutcome:
    """Result of an `AudioTask`."""

    until_us: int
    """Audio up to here is done. Unfinished speech starts here and is analysed again."""
    transcripts: tuple[Transcript, ...]
    sounds: tuple[DetectedSound, ...] = ()
    floor_db: float | None
    loud: bool
    """Some of the audio was above the noise floor."""
    spent_us: dict[str, int]
    """CPU time by stage: decode, loudness, voice, speech, sounds."""
    heard_us: dict[str, int]
    """Length of audio by stage."""

    @property
    def cost_us(self) -> int:
        """CPU time of all stages."""
        return sum(self.spent_us.values())
