"""Joins sounds of consecutive audio segments into events."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from kilocam.analysis.types import event_id
from kilocam.core import CameraKey
from kilocam.core.types.analysis_results import SOUND, Contribution, TimedBox
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.enrichments.audio.types import DetectedSound, Transcript

MAX_PAUSE_US = 5_000_000
"""The same sound after a longer pause is a new event."""


@dataclass(slots=True)
class SoundEvents:
    """The last event of each camera and label."""

    _last: dict[CameraKey, dict[str, tuple[str, int]]] = field(default_factory=dict)

    def contributions(
        self, key: CameraKey, sounds: Sequence[DetectedSound]
    ) -> tuple[Contribution, ...]:
        """Return what sounds add to events. They must be in order of time."""
        last = dict(self._last.get(key, {}))
        events = []
        for sound in sounds:
            id_, end_us = last.get(sound.label, ("", 0))
            opens = not (id_ and end_us < sound.to_us and sound.from_us - end_us <= MAX_PAUSE_US)
            if opens:
                id_ = event_id(key, sound.from_us, 0, sound.label)
            last[sound.label] = id_, sound.to_us
            events.append(audio_contribution(sound, id_, SOUND, sound.label, opens=opens))
        return tuple(events)

    def mark_saved(self, key: CameraKey, events: Sequence[Contribution]) -> None:
        """Continue from these contributions, which are stored now."""
        last = self._last.setdefault(key, {})
        for event in events:
            last[event.text] = event.event_id, event.last_us

    def forget(self, key: CameraKey) -> None:
        """Remove a camera."""
        self._last.pop(key, None)


def audio_contribution(
    source: Transcript | DetectedSound, id_: str, label: str, text: str, *, opens: bool = True
) -> Contribution:
    """Return what a transcript or sound adds to its event."""
    return Contribution(
        event_id=id_,
        opens=opens,
        label=label,
        still=False,
        text=text,
        sound=text if label == SOUND else "",
        boxes=tuple(
            TimedBox(at_us=at_us, box=WHOLE_PICTURE, score=source.score)
            for at_us in (source.from_us, source.to_us)
        ),
    )
