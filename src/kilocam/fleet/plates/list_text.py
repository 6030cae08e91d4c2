"""Reads a list of plates and names, as people type it or save it from a spreadsheet."""

import csv
import re
from collections.abc import Sequence

from kilocam.core.types.plates import looks_like_plate
from kilocam.fleet.camera_csv import decode_csv, unescape_cell
from kilocam.fleet.code_page import is_western
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.plates.lists import MAX_PLATES, check_plate

_DELIMITERS = "\t;,|"
_MAX_TITLE_LINES = 20
_MAX_CELL_LENGTH = 100
_PLATE_HEADER = re.compile(
    r"(licen[cs]e|number|vehicle|car)?(plates?|reg|registration)(number|no|nr)?|vrm"
    r"|(kfz|amtl|amtliches)?kennzeichen|nummernschild|(plaque)?d?immatriculation|plaque"
    r"|matr[ií]cula|placa|targa|kenteken"
)
_NAME_HEADER = re.compile(
    r"(full|first|last|sur|vor|nach|owner|driver)?name|owner|driver|halter|fahrer|besitzer"
    r"|nom|pr[eé]nom|nombre|nome|naam"
)
_TOTAL = re.compile(r"(grand|sub)?totals?|gesamt(ergebnis)?|summe|sum")
_DAMAGED = re.compile(r"\d[.,]\d+E\+\d+|#[A-Z/0]{3,}[!?]?")
"""What a spreadsheet makes of the plate 12E345, and of a formula that fails."""

Rows = Sequence[tuple[int, Sequence[str]]]
"""The cells of each row that is not empty, with its line number."""


def read_plate_list(data: bytes) -> list[tuple[str, str]]:
    """The plates and their names. A header is optional; lines above it are skipped.

    Raises:
        InvalidField: the text is no such list; it names the line.
    """
    text, is_unicode = decode_csv(data)
    lines = text.splitlines(keepends=True)
    try:
        rows, plate_column, name_columns = _find_columns(lines)
    except csv.Error as error:
        raise InvalidField("file", f"the list is no CSV ({error}): save it again") from None
    if rows and _TOTAL.fullmatch(_letters(rows[-1][1][0])):
        rows = rows[:-1]
    if len(rows) > MAX_PLATES:
        raise InvalidField("file", f"the list has more than {MAX_PLATES} plates: split it")
    entries = []
    for line, cells in rows:
        plate = _cell(cells, plate_column)
        name = " ".join(" ".join(_cell(cells, each) for each in name_columns).split())
        try:
            _check_cells(plate, name, is_unicode=is_unicode)
            entries.append((check_plate(plate), name))
        except InvalidField as error:
            raise InvalidField("file", f"line {line}: {error}") from None
    return entries


def _check_cells(plate: str, name: str, *, is_unicode: bool) -> None:
    if _DAMAGED.fullmatch(plate):
        raise InvalidField("file", f"{plate!r} is no plate: format its column as text")
    if len(name) > _MAX_CELL_LENGTH or not name.replace("\u200d", "").isprintable():
        raise InvalidField("file", f"a name is one line of up to {_MAX_CELL_LENGTH} characters")
    if not (is_unicode or is_western(name)):
        raise InvalidField("file", f"it would read {name!r}: save the file as CSV UTF-8")


def _find_columns(lines: Sequence[str]) -> tuple[Rows, int, Sequence[int]]:
    """The rows after the header, the column of the plates, and those of the names."""
    for number, line in enumerate(lines[:_MAX_TITLE_LINES], 1):
        for delimiter in _DELIMITERS:
            titles = [_letters(each) for each in next(csv.reader([line], delimiter=delimiter), [])]
            plates = [n for n, each in enumerate(titles) if _PLATE_HEADER.fullmatch(each)]
            if len(titles) < 2 or not plates or any(map(str.isdigit, titles)):
                continue
            if len(plates) > 1:
                raise InvalidField("file", f"line {number} has two columns of plates: remove one")
            names = [n for n, each in enumerate(titles) if _NAME_HEADER.fullmatch(each)]
            other = next(n for n in range(len(titles)) if n != plates[0])
            rows = _read_rows(lines, number, delimiter)
            _check_width(rows, len(titles), delimiter)
            return rows, plates[0], names or [other]
    return _guess_columns(lines)


def _guess_columns(lines: Sequence[str]) -> tuple[Rows, int, Sequence[int]]:
    """Without a header, the column with most plates has the plates, and the others the name."""
    start = int(bool(lines) and lines[0].lower().startswith("sep="))
    delimiter = max(_DELIMITERS, key=lambda each: sum(each in line for line in lines))
    rows = _read_rows(lines, start, delimiter)
    for at, (_, cells) in enumerate(rows[:_MAX_TITLE_LINES]):
        if _PLATE_HEADER.fullmatch(_letters("".join(cells))):
            rows = rows[at + 1 :]
            break
    columns = range(min(_MAX_TITLE_LINES, max((len(cells) for _, cells in rows), default=1)))
    plates = max(columns, key=lambda n: sum(looks_like_plate(_cell(row, n)) for _, row in rows))
    return rows, plates, [each for each in columns if each != plates]


def _read_rows(lines: Sequence[str], start: int, delimiter: str) -> Rows:
    reader = csv.reader(lines[start:], delimiter=delimiter, skipinitialspace=True)
    rows = ((start + reader.line_num, cells) for cells in reader)
    return [(line, cells) for line, cells in rows if "".join(cells).strip(" \t\xa0\x1a")]


def _check_width(rows: Rows, width: int, delimiter: str) -> None:
    for line, cells in rows:
        if "".join(cells[width:]).strip():
            raise InvalidField(
                "file",
                f"line {line} has more cells than the header: put quotation marks around cells "
                f"that contain {delimiter!r}",
            )


def _cell(cells: Sequence[str], column: int) -> str:
    return unescape_cell(cells[column][: 2 * _MAX_CELL_LENGTH]) if column < len(cells) else ""


def _letters(cell: str) -> str:
    return re.sub(r"[\W_]", "", cell[:_MAX_CELL_LENGTH].lower())
