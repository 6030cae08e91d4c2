"""Converts `lpr.known_plates`, whose entries are regular expressions, to entries of a list."""

import math
import re
from itertools import product

from kilocam.cameras.setup.frigate.settings_file import Setting
from kilocam.core import ConfigError
from kilocam.fleet import InvalidField
from kilocam.fleet.plates.lists import MAX_NAME_LENGTH, check_plate

_MAX_SPELLINGS = 16
_MAX_LENGTH = 100
_GAP = re.compile(r"(?:\\?[- ]|\\[s.]|\[(?:\\?[- ]|\\s)+\])[?*]?")
_CHOICE = re.compile(r"\[([^\W_]+)\]|\(([\w |]+)\)|(.)", re.DOTALL)


def convert_known_plates(top: Setting) -> tuple[list[dict[str, str]], list[str]]:
    """The entries for `put_plate_list`, and notes on those that are left out."""
    entries, notes = list[dict[str, str]](), list[str]()
    try:
        known = top["lpr"]["known_plates"]
        owners = known.items()
    except ConfigError as error:
        return [], [f"left out: {error}"]
    for owner, patterns in owners.items():
        name = " ".join("".join(e if e.isprintable() else " " for e in owner).split())
        name = name[:MAX_NAME_LENGTH] if isinstance(known.value, dict) else ""
        try:
            for pattern in patterns.texts():
                plates = _expand(pattern)
                entries += ({"plate": each, "name": name} for each in plates)
                if not plates:
                    notes.append(f"{pattern[:40]} ({name}) is left out: add its plates in full")
        except ConfigError as error:
            notes.append(f"left out: {error}")
    return entries, notes


def _expand(pattern: str) -> list[str]:
    """The plates that a pattern such as `[S5]LL-?1234` means; none if they are many."""
    if len(pattern) > _MAX_LENGTH:
        return []
    text = _GAP.sub(" ", pattern.removeprefix("^").removesuffix("$"))
    choices = [
        list(letters) or (words.split("|") if words else [other])
        for letters, words, other in _CHOICE.findall(text)
    ]
    if "." in text or math.prod(map(len, choices)) > _MAX_SPELLINGS:
        return []
    try:
        plates = [check_plate(e) for each in product(*choices) for e in "".join(each).split("|")]
    except InvalidField:
        return []
    return list(dict.fromkeys(plates))
