"""The names of the sounds that Kilocam recognises: the values of an event's attribute `sound`."""

from collections.abc import Iterable, Mapping

SOUNDS = (
    "alarm", "applause", "baby crying", "bang", "barking", "bell", "breaking", "breaking glass",
    "car alarm", "crash", "crying", "doorbell", "drilling", "explosion", "fire alarm", "fireworks",
    "footsteps", "gunshot", "helicopter noise", "horn", "knocking", "laughter", "meowing",
    "motorcycle noise", "music", "rain", "reversing beeps", "ringing", "sawing", "screaming",
    "shouting", "siren", "skidding", "slam", "smoke alarm", "thunder", "train noise",
)  # fmt: skip
ALARMING_SOUNDS = frozenset({
    "breaking glass", "car alarm", "explosion", "fire alarm", "gunshot", "screaming", "smoke alarm",
})  # fmt: skip
"""Sounds that may mean danger. Short summaries name them before other sounds."""

INCLUDED_SOUNDS: Mapping[str, tuple[str, ...]] = {
    "alarm": ("smoke alarm", "fire alarm", "car alarm"),
    "smoke alarm": ("fire alarm",),
    "fire alarm": ("smoke alarm",),
    "bang": ("explosion", "gunshot", "fireworks", "slam", "crash"),
    "breaking": ("breaking glass",),
    "crying": ("baby crying",),
    "shouting": ("screaming",),
    "bell": ("doorbell",),
}
"""For a sound that a question or a condition names: the sounds that also count as it. Smoke and
fire alarms sound alike."""


def expand_sounds(names: Iterable[str]) -> tuple[str, ...]:
    """Return the names together with those that they include, each once."""
    return tuple(
        dict.fromkeys(each for name in names for each in (name, *INCLUDED_SOUNDS.get(name, ())))
    )
