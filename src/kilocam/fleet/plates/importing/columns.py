"""Finds out what each column of a list of plates holds, by its title and its cells."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal, get_args

from kilocam.fleet.errors import InvalidField
from kilocam.fleet.plates.importing.dates import has_date, is_date, may_be_date, split_period
from kilocam.fleet.plates.importing.plate_cells import resembles_plate
from kilocam.fleet.plates.importing.table import Table
from kilocam.fleet.plates.importing.words import (
    TitleKind,
    classify_title,
    read_flag,
    read_legend,
    read_state,
    says_blocked,
    says_no_limit,
)

ColumnRole = Literal[
    "plate", "name", "allowed", "blocked", "from", "until", "period", "ignore", "unclear"
]
"""In a column `allowed` or `blocked`, a yes means this. The user decides on an `unclear` one."""
CHOSEN_ROLES: tuple[ColumnRole, ...] = get_args(ColumnRole)[:-1]

_MAX_STATES = 6
"""A column with more different cells is no column of states."""
_SAMPLED_CELLS = 200
_COUNTRY = re.compile("[A-Z]{1,3}")
"""Nedap writes `plate;country;comment` without a header."""
_PERSON = re.compile(r"[^\W\d]{2,}\.?,?( [^\W\d][\w'.-]*)+")


@dataclass(frozen=True)
class _Column:
    title: str
    cells: Sequence[str]
    """Those that are not empty."""
    row_count: int

    @cached_property
    def kind(self) -> TitleKind:
        return classify_title(self.title)

    @cached_property
    def values(self) -> frozenset[str]:
        return frozenset(self.cells)

    @cached_property
    def plate_share(self) -> float:
        """Of its first cells."""
        sample = self.cells[:_SAMPLED_CELLS]
        return sum(map(resembles_plate, sample)) / max(1, len(sample))

    @property
    def is_numbers(self) -> bool:
        return not any(character.isalpha() for each in self.values for character in each)

    @property
    def is_row_numbers(self) -> bool:
        return list(self.cells) == [str(n) for n in range(1, max(2, self.row_count) + 1)]

    def has(self, test: Callable[[str], object]) -> bool:
        return any(map(test, self.values))

    def has_only(self, test: Callable[[str], object]) -> bool:
        return all(map(test, self.values))


def parse_roles(text: str) -> list[ColumnRole | None]:
    """The roles in a text such as `ignore,plate,,until`; None where the choice is left open."""
    known: dict[str, ColumnRole | None] = {"": None, **{each: each for each in CHOSEN_ROLES}}
    words = [each.strip().lower() for each in text.split(",")] if text else []
    if unknown := [each for each in words if each not in known]:
        raise InvalidField(
            "columns", f"{unknown[0][:40]!r} is no role: write one of {', '.join(CHOSEN_ROLES)}"
        )
    return [known[each] for each in words]


def find_roles(table: Table, chosen: Sequence[ColumnRole | None]) -> list[ColumnRole]:
    """The role of each column: the chosen one, or else the one that it shows."""
    columns = [
        _Column(title, [row.cells[n] for row in table.rows if row.cells[n]], len(table.rows))
        for n, title in enumerate(table.titles)
    ]
    roles = {n: role for n, role in enumerate(chosen[: len(columns)]) if role}
    is_open = [n for n in range(len(columns)) if n not in roles]
    roles |= _find_plates({n: columns[n] for n in is_open}, is_chosen="plate" in roles.values())
    has_header = any(table.titles)
    texts: list[int] = []
    for n in (each for each in is_open if each not in roles):
        has_text = any(not columns[each].is_numbers for each in texts)
        if role := _find_restriction(columns[n], is_first=n == 0):
            roles[n] = role
        elif _is_country(columns, n):
            roles[n] = "ignore"
        elif _may_be_states(columns[n], has_header=has_header, is_first_text=not has_text):
            roles[n] = "unclear"
        else:
            texts.append(n)
    names = _find_names({n: columns[n] for n in texts}, is_chosen="name" in roles.values())
    return [roles.get(n, "name" if n in names else "ignore") for n in range(len(columns))]


def _find_plates(columns: dict[int, _Column], *, is_chosen: bool) -> dict[int, ColumnRole]:
    """Without a title that names them, only one column may look like plates."""
    titled = [n for n, each in columns.items() if _is_titled_plates(each)]
    if titled or is_chosen:
        return {n: "unclear" if _is_dates(columns[n]) else "plate" for n in titled}
    filled = {n: each for n, each in columns.items() if each.cells and not _is_dates(each)}
    likely = [n for n, each in filled.items() if each.plate_share >= 0.5]
    likely = [n for n in likely if not filled[n].is_numbers] or likely
    if len(likely) > 1:
        likely = [n for n in likely if filled[n].kind not in ("name", "other")] or likely
    if not likely:  # the rows then say what is wrong with their plates
        likely = [n for n, each in filled.items() if each.kind == "unknown"][:1]
        if any(each.has(resembles_plate) for n, each in filled.items() if n not in likely):
            return dict.fromkeys(likely, "unclear")
    return dict.fromkeys(likely, "plate" if len(likely) == 1 else "unclear")


def _is_titled_plates(column: _Column) -> bool:
    """A sheet may have a column of allowed plates, and one of blocked ones."""
    if column.kind in ("allowed", "blocked"):
        return column.plate_share >= 0.5 and not column.is_numbers
    return column.kind == "plate"


def _is_dates(column: _Column) -> bool:
    return bool(column.cells) and column.has_only(lambda each: has_date(each) and is_date(each))


def _find_restriction(column: _Column, *, is_first: bool) -> ColumnRole | None:
    """The role of a column that says, or may say, whether and when a plate is allowed."""
    kind = column.kind
    if kind in ("from", "until"):
        return kind
    if not column.cells or kind == "history":
        return "blocked" if kind == "blocked" else "ignore"
    if read_legend(column.title):
        return "allowed"
    if column.has(_is_period) and column.has_only(lambda e: _is_period(e) or says_no_limit(e)):
        return "period"
    if kind == "period" or (kind != "other" and column.has(has_date)):
        return "unclear"
    if kind in ("allowed", "blocked"):
        return kind
    if kind in ("name", "other") or (is_first and column.is_row_numbers):
        is_no_detail = kind == "other" and column.has_only(_is_flag_or_date)
        return "unclear" if is_no_detail or _blocks_some(column) else None
    return _find_states(column)


def _find_states(column: _Column) -> ColumnRole | None:
    """For a column whose title does not say what a yes means."""
    states = {each: read_state(each) for each in column.values}
    is_prose = column.kind != "status" and column.has(lambda each: len(each.split()) > 2)
    if None not in states.values() and not is_prose:
        if column.kind == "unknown" and column.has_only(lambda e: e.lower() in ("black", "white")):
            return "unclear"
        return "allowed" if True in states.values() else "blocked"
    is_codes = column.has_only(lambda each: read_flag(each) is not None or len(each) == 1)
    has_states = column.kind == "category" and {*states.values()} != {None}
    is_doubtful = column.kind == "status" or is_codes or has_states or _blocks_some(column)
    return "unclear" if is_doubtful else None


def _blocks_some(column: _Column) -> bool:
    """If all names say "banned", the user means a list of such plates."""
    count = sum(map(says_blocked, column.cells))
    return count > 0 and (count < column.row_count or column.kind not in ("name", "unknown"))


def _is_period(cell: str) -> bool:
    return (parts := split_period(cell)) is not None and all(map(is_date, parts))


def _is_flag_or_date(cell: str) -> bool:
    """Under a title such as "Permit", only numbers are surely details."""
    return len(cell) > 1 and not cell.isdigit() and (read_flag(cell) is not None or is_date(cell))


def _may_be_states(column: _Column, *, has_header: bool, is_first_text: bool) -> bool:
    """Whether a column may hold further plates, or states or dates that Kilocam cannot read."""
    if column.kind in ("name", "note", "other") or column.is_row_numbers:
        return False
    if not column.is_numbers and column.plate_share >= 0.5:
        return True
    if column.kind == "category":
        return False
    if column.has(may_be_date):
        return True
    if len(column.values) > _MAX_STATES:
        return False
    if has_header:
        is_people = column.has_only(lambda each: each.istitle() and _PERSON.fullmatch(each))
        return not (is_people and len(column.values) == column.row_count > 1)
    is_repeated = len(column.values) < len(column.cells) or len(column.cells) < column.row_count
    if is_first_text:
        return 1 < len(column.values) < len(column.cells) and column.has_only(str.islower)
    return is_repeated or column.has(str.islower)


def _is_country(columns: Sequence[_Column], number: int) -> bool:
    column = columns[number]
    is_second = number == 1 and len(columns) > 2 and not column.title
    return is_second and column.has_only(_COUNTRY.fullmatch)


def _find_names(columns: dict[int, _Column], *, is_chosen: bool) -> list[int]:
    """Of the columns that restrict nothing. Numbers and other details are the last choice."""
    titled = [n for n, each in columns.items() if each.kind == "name"]
    if titled or is_chosen:
        return titled
    texts = [n for n, each in columns.items() if not each.is_numbers]
    if untitled := [n for n in texts if not columns[n].title]:
        return untitled
    for kinds in (("note",), ("unknown", "category")):
        if found := [n for n in texts if columns[n].kind in kinds]:
            return found[:1]
    details = [n for n, each in columns.items() if not (n == 0 and each.is_numbers)]
    return details if len(columns) == 1 else []
