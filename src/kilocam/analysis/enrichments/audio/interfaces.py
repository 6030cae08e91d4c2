"""Protocol of the storage that the audio service needs."""

from collections.abc import Sequence
from typing import Protocol

from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import AudioProgress, Contribution


class AudioStorage(Protocol):
    """Stores transcripts, sounds and the progress of each camera.

    Methods raise `ResultRejected` if the camera's data cannot be stored.
    """

    async def audio_progress(self, key: CameraKey) -> Sequence[AudioProgress]:
        """Return the unfinished ranges of a camera in order of time."""

    async def start_live_audio(self, key: CameraKey, at_us: int, instead_of: int | None) -> None:
        """Start a live range, unless the camera has another one.

        Args:
            key: The camera.
            at_us: Start of the range.
            instead_of: Start of the present live range. It ends at `at_us` and becomes backlog.
        """

    async def save_transcript(
        self,
        key: CameraKey,
        start_us: int,
        from_us: int,
        until_us: int,
        contributions: Sequence[Contribution],
    ) -> bool:
        """Store transcripts and sounds with the new progress, in one transaction.

        Args:
            key: The camera.
            start_us: Start of the range.
            from_us: Start of the audio that was analysed.
            until_us: New progress of the range.
            contributions: Transcripts and sounds.

        Returns:
            False if the progress was already beyond `from_us`. Then nothing is stored.
        """

    async def save_silence(self, silences: Sequence[tuple[CameraKey, int, int]]) -> None:
        """Store progress of ranges without speech or sounds: camera, start and progress of each."""

    async def delete_finished_audio(self, key: CameraKey) -> None:
        """Delete the finished ranges of a camera."""

    async def end_live_audio(self, since: Sequence[tuple[CameraKey, int]]) -> None:
        """End the live ranges of cameras that have had no audio since the given times."""
