"""The steps of effort: how closely analysis watches the cameras."""

from enum import StrEnum


class Effort(StrEnum):
    """From the lowest step to the highest. The values are those of `analysis.effort`."""

    MINIMAL = "minimal"
    """Key frames of cameras with activity; one of a quiet camera every few seconds."""
    LOW = "low"
    """Also two pictures a second while an object moves."""
    MEDIUM = "medium"
    """Four pictures a second as soon as they are stored, while there is motion."""
    HIGH = "high"
    """Also the first picture of every window of quiet cameras."""
    FULL = "full"
    """Four pictures a second of every camera."""

    @property
    def rank(self) -> int:
        """0 for the lowest step."""
        return _RANKS[self]

    def reaches(self, other: "Effort") -> bool:
        """Whether this step is at least as high as another one."""
        return _RANKS[self] >= _RANKS[other]


_RANKS = {each: rank for rank, each in enumerate(Effort)}
