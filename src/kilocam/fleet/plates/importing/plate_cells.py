"""Reads the plates in one cell, and refuses what would become another plate."""

import re

from kilocam.core.types.plates import looks_like_plate, normalise_plate
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.plates.importing.dates import has_date
from kilocam.fleet.plates.importing.words import classify_title, is_placeholder, read_state
from kilocam.fleet.plates.lists import check_plate

_DAMAGED = re.compile(r"\d([.,]\d+)?E\+\d+|#[A-Z/0]{3,}[!?]?|#+")
"""What a spreadsheet makes of the plate 12E345, of a formula that fails, and of a narrow column."""
_FORMULA_TEXT = re.compile(r"""^="(.*)"$|^'(.*)""")
"""Both keep a spreadsheet from taking a plate for a number."""
_SEVERAL = re.compile(r"\s*[,;/&]\s*|\s+(?:\+|and|or|und|oder)\s+")
_MAX_DIGITS = 8
"""Of a plate without letters; longer numbers are those of telephones and cards."""


def read_plates(cell: str) -> list[str]:
    """The plates of a cell as they are stored; none for an empty cell or one such as `N/A`.

    Raises:
        InvalidField: the cell has something else.
    """
    cell = _FORMULA_TEXT.sub(r"\1\2", cell)
    if _DAMAGED.fullmatch(cell):
        raise InvalidField("file", f"{cell!r} is no plate: format its column as text")
    if is_placeholder(cell):
        return []
    if "??" in cell:  # a spreadsheet writes ? for a letter that it cannot save
        raise InvalidField(
            "file", f"it would read {cell[:40]!r}: write the whole plate, and save as CSV UTF-8"
        )
    parts = _SEVERAL.split(cell)
    return [_read_plate(each) for each in (parts if all(map(looks_like_plate, parts)) else [cell])]


def resembles_plate(cell: str) -> bool:
    """Whether a cell would be taken for a plate without a title that says so."""
    if not any(map(str.isdigit, cell)) or cell not in (cell.upper(), cell.lower()):
        return False
    try:
        plates = read_plates(cell)
    except InvalidField:
        return False
    if not plates or not looks_like_plate(plates[0]):
        return False
    word, letters = plates[0].split()[0], plates[0].replace(" ", "")
    is_labelled = len(word) > 2 and word.isalpha() and classify_title(word) in ("other", "category")
    return not is_labelled and not (letters.isdigit() and len(letters) > _MAX_DIGITS)


def _read_plate(text: str) -> str:
    plate = check_plate(text)
    if has_date(text) and not text.isdigit():
        raise InvalidField("file", f"{text!r} is a date, not a plate: format its column as text")
    if _has_words(text):
        raise InvalidField(
            "file",
            f"{text!r} is no plate, or has words beside it: write the plate in capitals, and "
            "put a semicolon before a name",
        )
    return plate


def _has_words(text: str) -> bool:
    """`Flat 12`, `B AB 123 Anna`, `blocked`; but neither `m-ab 12`, `Ab 123` nor `BATMAN`."""
    if not any(map(str.isdigit, text)):
        is_word = read_state(text) is not None or classify_title(text) == "plate"
        return is_word or not text.isupper()
    first, *others = re.findall(r"[^\W_]+", text)
    has_capitals = any(each != each.lower() for each in others)
    if first.isalpha() and first.istitle() and len(first) > (1 if has_capitals else 3):
        return True
    if any(each.isalpha() and each.istitle() and len(each) > 1 for each in others):
        return True
    return bool(re.search(r"[A-Z].*\d.* [A-Z]{4}|^[A-Z]{4,} [A-Z]+ ", normalise_plate(text)))
