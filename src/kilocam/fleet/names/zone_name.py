"""The name of a zone, for searches."""

import re
from typing import Self


class ZoneName(str):
    """The name that events carry. Questions may also use its `shown` title."""

    __slots__ = ("cameras", "shown")
    shown: str
    cameras: tuple[str, ...]
    """Those whose zone of this name has this title, if they are known."""

    def __new__(cls, name: str, shown: str = "", cameras: tuple[str, ...] = ()) -> Self:
        """A name with its title, if it has one."""
        made = super().__new__(cls, name)
        made.shown, made.cameras = shown, cameras
        return made


def spell_zone(name: str) -> tuple[str, ...]:
    """The ways to write a zone, each as words in lower case between hyphens."""
    shown = name.shown.lower() if isinstance(name, ZoneName) else ""
    words = "-".join(re.findall(r"[\w']+", shown))
    return (str(name), words) if words else (str(name),)
