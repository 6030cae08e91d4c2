"""Lists of cameras as CSV, in the forms that spreadsheets save."""

import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence

from kilocam.core.files import NotUtf8, decode_text
from kilocam.core.types.camera_options import CameraOptions
from kilocam.fleet.errors import InvalidField

COLUMNS = (
    "id", "name", "url", "user", "password", "groups", "labels", "keep", "weight", "enabled",
    "detect_url", "record", "transport",
    *(name for name in CameraOptions.model_fields if name != "record"),
)  # fmt: skip
READ_COLUMNS = (*COLUMNS, "same_camera")
MAX_ROWS = 2000
_SYNONYMS = {
    "address": "url", "adresse": "url", "camera": "name", "kamera": "name", "username": "user",
    "benutzer": "user", "passwort": "password", "group": "groups", "gruppe": "groups",
    "gruppen": "groups", "label": "labels", "retention": "keep",
}  # fmt: skip
_OTHER_HEADERS = {
    "name": "name|title|displayname|friendlyname|bezeichnung|nom|nombre|nome|naam|nazwa|名称",
    "url": "(main|haupt)?(rtsp)?(stream|video|source)?(url|uri|link|address|adresse)"
    "|(url|uri)rtsp|rtsp|(rtsp|main)?stream|source",
    "detect_url": "(rtsp)?(sub|detect|secondary)(rtsp)?(stream)?(url|uri|link|address)?",
    "user": "(rtsp)?(user(name)?|login|benutzer(name)?|utilisateur|usuario)",
    "password": "(rtsp)?(pass(word|wd|wort)?|pwd|kennwort|motdepasse|contraseña)",
    "groups": "(groups?|gruppen?)(name)?|groupes?|grupos?",
    "labels": "labels?|tags?",
    "keep": "(keep|retention|aufbewahrung)(period|time)?(in)?(days|tage|tagen|d)?",
    "enabled": "(is)?(enabled|active)|aktiv",
}
"""Headers of other programs: in lower case, without spaces, signs and a word for the camera."""
_CAMERA_WORD = re.compile("^(camera|kamera|cam|device)")
_TOTALS = re.compile(r"(grand |sub)?totals?:?|(gesamt|summe|sum|gesamtergebnis):?", re.IGNORECASE)
_MAX_TITLE_LINES = 20
_FORMULA = re.compile(r"'*[=+\-@]")
"""A spreadsheet would calculate such a cell, unless an apostrophe precedes it."""


type CsvCameras = dict[int, dict[str, str]]
"""The rows of a file by their line number; a row has its cells by the name of the column."""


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


def read_camera_csv(data: bytes) -> CsvCameras:
    """Read a file; lines above the header and empty rows are skipped.

    Raises:
        InvalidField: the file is no such list.
    """
    lines = read_csv_lines(data)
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
    named = {
        line: {
            name: unescape_cell(cell) for name, cell in zip(columns, cells, strict=False) if name
        }
        for line, cells in rows.items()
    }
    # A spreadsheet's row of sums has no address, in a list that has this column.
    if named and (
        named[max(named)].get("url") == ""
        and bool(_TOTALS.fullmatch(next(iter(named[max(named)].values()))))
    ):
        del named[max(named)]
    return named


def read_csv_lines(data: bytes) -> list[str]:
    """The lines of an uploaded file.

    Raises:
        InvalidField: the file is not UTF-8.
    """
    try:
        return io.StringIO(decode_text(data)).readlines()
    except NotUtf8 as error:
        raise InvalidField("file", str(error)) from None


def _find_header(lines: Sequence[str]) -> tuple[int, str, list[str]]:
    """The number of the header's line, the delimiter, and the names of the columns."""
    problem = "the file has no header: begin it with the line name,url"
    for number, line in enumerate(lines[:_MAX_TITLE_LINES], 1):
        for delimiter in ",;\t|":
            cells = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True), [])
            columns = _name_columns(cells)
            known = {*READ_COLUMNS} & {*columns}
            if {"id", "name"} & known and len(known) > 1:
                if twice := [name for name in READ_COLUMNS if columns.count(name) > 1]:
                    raise InvalidField("file", f"two columns mean {twice[0]}: remove one")
                return number, delimiter, columns
            if known and len(columns) > 1:
                missing = "url" if {"id", "name"} & known else "name"
                problem = (
                    f"the header in line {number} has no column {missing}: "
                    "give this title to the column that has it"
                )
    raise InvalidField("file", problem)


def _name_columns(cells: Sequence[str]) -> list[str]:
    """Kilocam's names for the cells of a header. Its own headers win over other programs'."""
    columns = [_SYNONYMS.get(name := cell.strip().lower(), name) for cell in cells]
    unknown = {
        index: re.sub(r"[\W_]", "", name)
        for index, name in enumerate(columns[:200])
        if name not in READ_COLUMNS
    }
    for name in (*READ_COLUMNS[1:], "id"):
        # Another program's ids would make new cameras of those that the names find.
        if name in columns or (name == "id" and "name" in columns):
            continue
        pattern = _OTHER_HEADERS.get(name, name.replace("_", ""))
        for index, header in unknown.items():
            if re.fullmatch(pattern, _CAMERA_WORD.sub("", header)):
                columns[index] = name
                del unknown[index]
                break
    return columns


def unescape_cell(cell: str) -> str:
    """A cell without the apostrophe that keeps a spreadsheet from calculating it."""
    cell = cell.strip()
    return cell.removeprefix("'") if _FORMULA.match(cell) else cell
