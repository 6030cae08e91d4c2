"""Divides a text into a header and rows of cells."""

import csv
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from kilocam.fleet.camera_csv import read_csv_lines, unescape_cell
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.plates.importing.plate_cells import resembles_plate
from kilocam.fleet.plates.importing.words import classify_title, is_placeholder, is_total
from kilocam.fleet.plates.lists import MAX_PLATES

MAX_COLUMNS = 40
_DELIMITERS = "\t;,|"
_MAX_TITLE_LINES = 20
_MAX_CELL_LENGTH = 200
"""Longer cells are cut; a plate or a name of this length is refused."""


class Row(NamedTuple):
    """A row that is not empty, with a cell for each column."""

    line: int
    cells: Sequence[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """The cells of a text."""

    titles: Sequence[str]
    """One for each column; all are empty without a header."""
    rows: Sequence[Row]
    headings: Sequence[Row]
    """The lines above the header."""

    def describe_column(self, column: int) -> str:
        """A column, for messages."""
        title = self.titles[column][:60]
        return f"column {column + 1} ({title})" if title else f"column {column + 1}"


def read_table(data: bytes) -> Table:
    """Find the delimiter and the header, which is optional.

    Raises:
        InvalidField: the text is no table, or too large.
    """
    lines = read_csv_lines(data)
    if lines and lines[0].lower().strip('"').startswith("sep="):
        lines[0] = "\n"
    try:
        delimiter = _find_delimiter(lines)
        rows = _read_rows(lines, delimiter)
    except csv.Error as error:
        raise InvalidField("file", f"the list is no CSV ({error}): save it again") from None
    if rows and is_total(rows[-1].cells[0]):
        rows.pop()
    start = _count_header_rows(rows[: _MAX_TITLE_LINES + 1])
    header = rows[start - 1].cells if start else ()
    body = [row for row in rows[start:] if row.cells != header]  # joined files repeat the header
    titles = _join_brackets(header) if delimiter == "," else header
    if len(body) > MAX_PLATES:
        raise InvalidField("file", f"the list has more than {MAX_PLATES} rows: split it")
    width = _find_width(titles, body, delimiter)
    return Table(
        titles=_fit(titles, width),
        rows=[Row(row.line, _fit(row.cells, width)) for row in body],
        headings=rows[: max(0, start - 1)],
    )


def _find_delimiter(lines: Sequence[str]) -> str:
    """That of a header with a title for plates, or else the one that most lines have."""
    for line in lines[:_MAX_TITLE_LINES]:
        for delimiter in _DELIMITERS:
            cells = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True), [])
            if len(cells) > 1 and _names_plates(cells[:MAX_COLUMNS]):
                return delimiter
    return max(_DELIMITERS, key=lambda each: sum(each in line for line in lines))


def _read_rows(lines: Sequence[str], delimiter: str) -> list[Row]:
    # The last line is a row by itself, unless an open quotation mark swallows it.
    reader = csv.reader([*lines, "\n"], delimiter=delimiter, skipinitialspace=True)
    rows = []
    filled = (cells for cells in reader if "".join(cells).strip(" \t\xa0\x1a") or not cells)
    for cells in filled:
        line = reader.line_num - sum(each.count("\n") for each in cells)
        if cells and reader.line_num > len(lines):
            raise InvalidField("file", f"near line {max(1, line)}, a quotation mark is not closed")
        if "".join(cells[MAX_COLUMNS:]).strip():
            raise InvalidField("file", f"line {line} has over {MAX_COLUMNS} columns: remove some")
        if cells:
            rows.append(Row(line, [_clean(each) for each in cells[:MAX_COLUMNS]]))
        if len(rows) > MAX_PLATES + 2 * _MAX_TITLE_LINES:
            break
    return rows


def _clean(cell: str) -> str:
    return " ".join(unescape_cell(cell[:_MAX_CELL_LENGTH]).strip("\ufeff\u200b\x1a").split())


def _names_plates(cells: Sequence[str]) -> bool:
    is_title = [classify_title(each[:_MAX_CELL_LENGTH]) == "plate" for each in cells]
    others = (each for each, title in zip(cells, is_title, strict=True) if not title)
    return any(is_title) and not any(map(resembles_plate, others)) and not _is_data(cells)


def _is_data(cells: Sequence[str]) -> bool:
    """`REG 123` is a plate, and `Plate 1` a title."""
    return any(resembles_plate(each) and sum(map(str.isdigit, each)) > 1 for each in cells)


def _count_header_rows(rows: Sequence[Row]) -> int:
    """The rows up to the header: the last one before the plates that may be one."""
    first = next((n for n, row in enumerate(rows) if _is_data(row.cells)), None)
    # A number above the header, such as that of the site, is no plate.
    texts = ([each for each in row.cells if not each.isdigit()] for row in rows)
    end = next((n for n, cells in enumerate(texts) if _is_data(cells)), None)
    named = [n for n, row in enumerate(rows[:end]) if _names_plates(row.cells)]
    if named:
        return 1 + max(named, key=lambda n: (sum(map(bool, rows[n].cells)), n))
    if first is None:
        return 0
    columns = [n for n, each in enumerate(rows[first].cells) if resembles_plate(each)]
    headers = [n for n, row in enumerate(rows[:first]) if _is_header(row.cells, columns)]
    return 1 + max(headers, key=lambda n: (sum(map(bool, rows[n].cells)), n), default=-1)


def _is_header(cells: Sequence[str], plate_columns: Sequence[int]) -> bool:
    """For titles that are not known. `BATMAN;Bruce` and `N/A;Ben` are rows."""
    above = [cells[n] for n in plate_columns if n < len(cells)]
    if not above or all(map(is_placeholder, above)) or any(map(resembles_plate, cells)):
        return False
    words = [each for each in above if not any(map(str.isdigit, each))]
    if len(cells) > 1 and words and all(each.isupper() for each in cells):
        return True
    return any(each != each.upper() or classify_title(each) != "unknown" for each in words)


def _join_brackets(cells: Sequence[str]) -> list[str]:
    """The title `Group(0 black list, 1 white list)` may lack its quotation marks."""
    titles: list[str] = []
    for cell in cells:
        if titles and titles[-1].count("(") > titles[-1].count(")") and ")" in cell:
            titles[-1] += f", {cell}"
        else:
            titles.append(cell)
    return titles


def _find_width(titles: Sequence[str], rows: Sequence[Row], delimiter: str) -> int:
    widths = [max((n for n, cell in enumerate(e.cells, 1) if cell), default=1) for e in rows]
    for row, width in zip(rows, widths, strict=True):
        if 1 < len(titles) < width:
            raise InvalidField(
                "file",
                f"line {row.line} has more cells than the header: put quotation marks around "
                f"cells that contain {delimiter!r}",
            )
    return max([1, *widths, *(n for n, title in enumerate(titles, 1) if title)])


def _fit(cells: Sequence[str], width: int) -> list[str]:
    return [*cells[:width], *[""] * (width - len(cells))]
