"""Tells the cameras of a folder apart, by its sub-folders and by the words in the files' names."""

import re

from kilocam.cameras.importing.folders import frigate_camera
from kilocam.cameras.importing.start_times import text_around_time
from kilocam.cameras.importing.time_patterns import MONTHS
from kilocam.fleet.camera_details import convert_id

_PLAIN_WORD = re.compile(
    r"(?:dcim|private|avchd|bdmv|stream|root|media|sd|card|data|files?|dav|mp4|mp4record|ro|rw|lock"
    r"|locked|movies?|videos?|vid|mov|mvi|img|pxl|rec|rec[ms]\w*|record|recorded|recordings?|main|sub"
    r"|(?:saved|sentry|recent)?clips?|teslacam|backup|exports?|copy|part|day|week|month|night|normal"
    r"|events?|evt|alarm|mdalarm|alerts?|motion|person|vehicle|animal|manual|schedule|continuous|cont"
    r"|parking|park|emergency|emr|sos|timelapse|no|ev|pa|la|at|to|from|(?:mon|tues|wednes|thurs|fri"
    rf"|satur|sun)day|(?:{'|'.join(MONTHS)})(?:uary|ruary|ch|il|e|y|ust|tember|ober|ember)?) ?\d*"
)
"""These sort the files of one camera."""
_WORD = re.compile(r"(?<![^\W_])[^\W\d_]{2,}(?:[ _-]?\d{1,2})?(?![^\W_])")
_CHANNEL = re.compile(r"(?<![a-z])(?:ch|channel|cam|camera)[ _-]?0*(\d{1,3})(?!\d)")
_LAST_WORDS = re.compile(r"[-_ ]+([^\W\d_]{3,}(?:[_ ][^\W\d_]{3,})?)(?:_\d+)?")
_LENS = re.compile(r"(?:[-_]\d*)?(?:_[a-z]?)?_?[nepm]?([fribac])[hl]?")
"""Dashcams end a name with a letter for the lens: `_F`, `_0012R`, `_NF`, `_001_RH`, `_N_A`."""
_LENSES = {"f": "front", "r": "rear", "i": "interior", "b": "back"}
_POSITION = re.compile(r"front|rear|back|interior|cabin|left|right|repeater|pillar|view|ch\d+|.")
_CLOCK_FIRST = re.compile(r"\d\d(?:[-_.]?\d\d){2}")


def suggest_camera(path: str) -> str:
    """The id that a file's camera should get beside others; empty if the path does not tell.

    `path` begins with the imported folder, if there is one.
    """
    if own := frigate_camera(path):
        return own
    *folders, name = path.replace("\\", "/").casefold().split("/")
    words = _folder_words(folders[1:], is_dated=bool(folders) and folders[0][:1].isdigit())
    in_name = _name_words(name.rpartition(".")[0] or name)
    has_name = not all(map(_POSITION.fullmatch, words))
    words += [each for each in in_name if not has_name or _POSITION.fullmatch(each)]
    if words and all(map(_POSITION.fullmatch, words)):  # another camera may be called `front`
        words = [*folders[:1], *words]
    return convert_id(" ".join(dict.fromkeys(words))) if words else ""


def _folder_words(folders: list[str], *, is_dated: bool) -> list[str]:
    """A small number is a channel, unless it is a month, a day or an hour below a date."""
    words = []
    for folder in folders:
        is_channel = re.fullmatch(r"00\d" if is_dated else r"\d{1,3}", folder)
        if is_channel and int(folder):
            words.append(f"ch{int(folder)}")
        elif folder[:1].isdigit() and not re.match(r"\d+(?:st|nd|rd|th| [^\W\d])", folder):
            is_dated = True
        elif not all(_PLAIN_WORD.fullmatch(each) for each in re.split(r"[-_ ]+(?=\D)", folder)):
            words.append(_LENSES.get(folder, folder))
    return words


def _name_words(stem: str) -> list[str]:
    clock = _CLOCK_FIRST.match(stem)
    around = text_around_time(stem) or (clock and ("", stem[clock.end() :]))
    channels = [f"ch{each}" for each in _CHANNEL.findall("/".join(around or [stem]))[:1]]
    if not around:
        return channels
    before, after = (_CHANNEL.sub("", each) for each in around)
    words = [each.replace("_", " ").replace("-", " ") for each in _WORD.findall(before)]
    if found := _LAST_WORDS.fullmatch(after):
        words += re.split("[_ ]", found[1])
    elif found := _LENS.fullmatch(after):
        words.append(_LENSES.get(found[1], found[1]))
    return [*(each for each in words if not _PLAIN_WORD.fullmatch(each)), *channels]
