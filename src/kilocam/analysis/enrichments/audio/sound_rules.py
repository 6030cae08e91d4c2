"""Which of the 521 classes of AudioSet count for each sound, and from which score."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

BANG, CAR_ALARM, GLASS, SMOKE_ALARM = "bang", "car alarm", "breaking glass", "smoke alarm"
GENERAL_SOUNDS = ("alarm", BANG, "breaking", "crying")
"""They are reported only without a sound that they include."""

ClassScores = NDArray[np.floating]


@dataclass(frozen=True, slots=True)
class SoundRule:
    """The scores of related classes are added. So a threshold may be above 1."""

    columns: tuple[int, ...]
    wide: float = 0.5
    narrow: float = 0.5
    """The threshold for sound that ends at 4 kHz."""

    def score(self, scores: ClassScores, *, is_narrow: bool) -> float:
        """Return 0 below the threshold, 0.5 at it, and up to 1 above it."""
        total = float(scores[list(self.columns)].sum())
        threshold = self.narrow if is_narrow else self.wide
        return 1 - threshold / (2 * total) if total >= threshold else 0.0


_GLASS = (435, 437, 463, 464)  # glass, shatter, smash, breaking
SOUND_RULES: Mapping[str, SoundRule] = {
    "alarm": SoundRule((304, 382, 389, 392, 393, 394, 475), 0.8, 0.9),  # also buzzer and beep
    "applause": SoundRule((62,)),
    "baby crying": SoundRule((20,), 0.3, 0.35),
    BANG: SoundRule((352, 420, 421, 427, 428, 430, 460), 0.8, 1.0),  # also burst and boom
    "barking": SoundRule((70, 71, 73), 0.8, 0.9),  # bark, yip, bow-wow
    "bell": SoundRule((196,)),
    "breaking": SoundRule((464,)),
    GLASS: SoundRule(_GLASS, 0.8, 0.6),
    CAR_ALARM: SoundRule((304,), 0.3, 0.15),
    "crash": SoundRule((463,)),
    "crying": SoundRule((19,)),
    "doorbell": SoundRule((349,)),
    "drilling": SoundRule((414, 419)),
    "explosion": SoundRule((420,), 0.7, 0.8),
    "fire alarm": SoundRule((394,)),
    "fireworks": SoundRule((426, 427), 0.8, 0.8),
    "footsteps": SoundRule((48,)),
    "gunshot": SoundRule((421,), 0.7, 0.8),  # without high tones, each click resembles one
    "helicopter noise": SoundRule((333,)),
    "horn": SoundRule((302, 312)),
    "knocking": SoundRule((353,), 0.2, 0.15),
    "laughter": SoundRule((13,)),
    "meowing": SoundRule((78,)),
    "motorcycle noise": SoundRule((320,)),
    "music": SoundRule((132,), 0.8, 0.8),
    "rain": SoundRule((283,)),
    "reversing beeps": SoundRule((313,)),
    "ringing": SoundRule((384,)),
    "sawing": SoundRule((341, 415)),
    "screaming": SoundRule((11,)),
    "shouting": SoundRule((6, 9)),
    "siren": SoundRule((316, 317, 318, 319, 390, 391), 0.8, 0.75),  # of vehicles and on roofs
    "skidding": SoundRule((306,)),
    "slam": SoundRule((352,)),
    SMOKE_ALARM: SoundRule((393, 394)),  # smoke detector, fire alarm
    "thunder": SoundRule((281,)),
    "train noise": SoundRule((323,)),
}
SUDDEN_GLASS = SoundRule(_GLASS, 0.2, 0.1)
"""For a sudden noise with high tones. Few other sounds are like that, so less is needed."""
GLASS_RIVALS = SoundRule((106, 438), 0.3, 0.3)  # bird, liquid
"""`SUDDEN_GLASS` does not count beside these."""
SWEEPING_ALARM = SoundRule((304, 382, 390), 0.3, 0.3)  # car alarm, alarm, siren
"""For a tone with quick, even sweeps. The model often hears only some kind of alarm in it."""
