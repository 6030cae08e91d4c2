"""Lists of cameras as CSV, in the forms that spreadsheets save."""

import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence

from kilocam.core.settings_file import decode_text
from kilocam.fleet.errors import InvalidField

COLUMNS = (
    "id", "name", "url", "user", "password", "groups", "labels", "keep", "weight", "enabled",
    "detect_url", "record", "transport", "onvif_url", "camera_events", "fill_gaps", "health",
)  # fmt: skip
MAX_ROWS = 2000
_SYNONYMS = {
    "address": "url", "adresse": "url", "camera": "name", "kamera": "name", "username": "user",
    "benutzer": "user", "passwort": "password", "group": "groups", "gruppe": "groups",
    "gruppen": "groups", "label": "labels", "retention": "keep",
}  # fmt: skip
_MAX_TITLE_LINES = 20
_FORMULA = re.compile(r"'*[=+\-@]")
"""A spreadsheet would calculate such a cell, unless an apostrophe precedes it."""


def write_camera_csv(rows: Iterable[Mapping[str, str]]) -> bytes:
    """A file with all `COLUMNS`; Excel needs the byte order mark to read UTF-8."""
    text = io.StringIO()
    writer = csv.DictWriter(text, COLUMNS, quoting=csv.QUOTE_ALL)
    writer.writeheader()
    for row in rows:
        writer.writerow(
            {n: f"'{cell}" if _FORMULA.match(cell) else cell for n, cell in row.items()}
        )
    return text.getvalue().encode("utf-8-sig")


def read_camera_csv(data: bytes) -> dict[int, dict[str, str]]:
    """The rows by their line number; lines above the header and empty rows are skipped.

    Raises:
        InvalidField: the file is no such list.
    """
    lines = io.StringIO(_decode(data)).readlines()
    try:
        start, delimiter, columns = _find_header(lines)
        reader = csv.reader(lines[start:], delimiter=delimiter, skipinitialspace=True)
        numbered = ((start + reader.line_num, cells) for cells in reader)
        rows = {line: cells for line, cells in numbered if "".join(cells).strip()}
    except csv.Error as error:
        raise InvalidField("file", f"the file is no CSV ({error}): save it again") from None
    if len(rows) > MAX_ROWS:
        raise InvalidField("file", f"the file has more than {MAX_ROWS} cameras: split it")
    for line, cells in rows.items():
        if "".join(cells[len(columns) :]).strip():
            raise InvalidField(
                "file",
                f"line {line} has more cells than the header: put quotation marks around cells "
                f"that contain {delimiter!r}",
            )
    return {
        line: {name: _unescape(cell) for name, cell in zip(columns, cells, strict=False) if name}
        for line, cells in rows.items()
    }


def _decode(data: bytes) -> str:
    if data.startswith((b"PK\3\4", b"\xd0\xcf\x11\xe0")):
        raise InvalidField("file", "this is a workbook: save it as CSV in your spreadsheet")
    try:
        try:
            return decode_text(data)
        except ValueError:  # Excel's plain "CSV" in western Europe and America
            return decode_text(data.decode("cp1252").encode())
    except ValueError:
        raise InvalidField("file", "its encoding is unknown: save it as CSV UTF-8") from None


def _find_header(lines: Sequence[str]) -> tuple[int, str, list[str]]:
    """The number of the header's line, the delimiter, and the names of the columns."""
    for number, line in enumerate(lines[:_MAX_TITLE_LINES], 1):
        for delimiter in ",;\t":
            cells = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True), [])
            columns = [_SYNONYMS.get(name := cell.strip().lower(), name) for cell in cells]
            if {"id", "name"} & {*columns} and len({*COLUMNS} & {*columns}) > 1:
                if twice := [name for name in COLUMNS if columns.count(name) > 1]:
                    raise InvalidField("file", f"two columns mean {twice[0]}: remove one")
                return number, delimiter, columns
    raise InvalidField("file", "the file has no header: begin it with the line name,url")


def _unescape(cell: str) -> str:
    cell = cell.strip()
    return cell.removeprefix("'") if _FORMULA.match(cell) else cell
