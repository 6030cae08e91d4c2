"""Turns the rows of a text into the entries of a list, and says which rows it leaves out."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from kilocam.core.types.plates import plate_key
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.plates.importing.columns import CHOSEN_ROLES, ColumnRole
from kilocam.fleet.plates.importing.dates import DateOrder, DateReader, find_orders, split_period
from kilocam.fleet.plates.importing.plate_cells import read_plates
from kilocam.fleet.plates.importing.table import Row, Table
from kilocam.fleet.plates.importing.words import (
    classify_title,
    read_flag,
    read_legend,
    read_state,
    says_blocked,
    says_no_limit,
)
from kilocam.fleet.plates.lists import MAX_NAME_LENGTH, PlateEntry, PlateList

PlateKind = Literal["allowed", "blocked"]
LeftOutReason = Literal["allowed", "blocked", "expired", "no_plate"]
_DATE_ROLES = ("from", "until", "period")


class LeftOutRow(NamedTuple):
    """A row, or one of its plates, that does not get on the list."""

    line: int
    plate: str
    reason: LeftOutReason


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportedPlates:
    """What a text says."""

    entries: Sequence[PlateEntry]
    left_out: Sequence[LeftOutRow]
    has_dates: bool

    def apply_to(self, before: PlateList, *, replace_all: bool) -> PlateList:
        """The list with the entries, and without the plates that are left out.

        A text without a column of dates says nothing about them, so a plate keeps its period.

        Raises:
            InvalidField: the list cannot take the entries.
        """
        entries, old = self.entries, {each.key: each for each in before.entries}
        if not self.has_dates:
            entries = [replace(old.get(e.key, e), plate=e.plate, name=e.name) for e in entries]
        removed = {plate_key(each.plate) for each in self.left_out}
        kept = [] if replace_all else [each for each in before.entries if each.key not in removed]
        return before.with_entries(entries, kept=kept)


def read_rows(
    table: Table,
    roles: Sequence[ColumnRole],
    dates: DateReader,
    *,
    take: PlateKind = "allowed",
    date_order: DateOrder | None = None,
) -> ImportedPlates:
    """The plates of the kind `take` that have not expired. A plate that one row blocks is blocked.

    Raises:
        InvalidField: a column or a row is not understood, or no plate remains.
    """
    _check_roles(table, roles)
    reader = _RowReader(table, roles, dates, date_order)
    found = [(row.line, reader.read(row)) for row in table.rows]
    current = [
        each for _, plates in found for each in plates if not each[0].has_ended(dates.now_us)
    ]
    blocked = {entry.key for entry, is_blocked in current if is_blocked}
    entries, left_out = [], []
    for line, plates in found:
        if not plates:
            left_out.append(LeftOutRow(line, "", "no_plate"))
        for entry, is_blocked in plates:
            kind: PlateKind = "blocked" if is_blocked or entry.key in blocked else "allowed"
            if kind != take or entry.has_ended(dates.now_us):
                left_out.append(LeftOutRow(line, entry.plate, "expired" if kind == take else kind))
            elif take == "allowed" or is_blocked:
                entries.append(entry)
    if not entries:
        raise InvalidField("file", _explain_no_entries(table, roles, left_out))
    has_dates = any(each in _DATE_ROLES for each in roles)
    return ImportedPlates(entries=entries, left_out=left_out, has_dates=has_dates)


def _check_roles(table: Table, roles: Sequence[ColumnRole]) -> None:
    if not table.rows:
        raise InvalidField("file", "the text has no plates: write one in each line")
    if unclear := [n for n, role in enumerate(roles) if role == "unclear"]:
        example = next((row.cells[unclear[0]] for row in table.rows if row.cells[unclear[0]]), "")
        raise InvalidField(
            "file",
            f"it is not clear what is in {' and '.join(map(table.describe_column, unclear))}, "
            f"such as {example[:40]!r}: choose a role for it (columns: {', '.join(CHOSEN_ROLES)})",
        )
    if "plate" not in roles:
        raise InvalidField("file", "no column has plates: choose it, or give it the title Plate")


def _explain_no_entries(
    table: Table, roles: Sequence[ColumnRole], left_out: Sequence[LeftOutRow]
) -> str:
    reasons = sorted({each.reason for each in left_out} - {"no_plate"})
    if not reasons:
        return "the text has no plates: write one in each line"
    deciding = [n for n, role in enumerate(roles) if role not in ("plate", "name", "ignore")]
    source = " and ".join(map(table.describe_column, deciding)) or "the heading"
    advice = {
        "blocked": "for a list of such plates, take the blocked ones (take=blocked)",
        "allowed": "take the allowed ones",
    }.get(reasons[0], "correct the dates")
    return f"all plates are {' or '.join(reasons)}, by {source}: {advice}"


class _RowReader:
    """Reads the cells of rows by the roles of their columns."""

    def __init__(
        self, table: Table, roles: Sequence[ColumnRole], dates: DateReader, order: DateOrder | None
    ) -> None:
        self._table = table
        self._roles = roles
        self._legends = [read_legend(each) for each in table.titles]
        dated = self._columns(*_DATE_ROLES)
        cells = {row.cells[n] for row in table.rows for n in dated}
        orders = (
            frozenset([order])
            if order
            else find_orders(
                (table.titles[n] for n in dated),
                (part for each in cells for part in split_period(each) or [each]),
            )
        )
        self._dates = replace(dates, orders=orders)
        headings = [" ".join(each.cells) for each in table.headings]
        is_block_list = any(map(says_blocked, headings)) and not self._columns("allowed", "blocked")
        self._blocks_all = {
            n: is_block_list or says_blocked(table.titles[n]) for n in self._columns("plate")
        }

    def read(self, row: Row) -> list[tuple[PlateEntry, bool]]:
        """The plates of a row, and whether each is blocked."""
        plates = []
        for column, blocks_all in self._blocks_all.items():
            with self._cell(row, column) as cell:
                found = read_plates(cell)
            plates += [(each, blocks_all) for each in found]
        if not plates:
            self._refuse_heading(row)
            return []
        is_blocked = not all(self._allows(row, n) for n in self._columns("allowed", "blocked"))
        name, (from_us, until_us) = self._read_name(row), self._read_period(row)
        return [
            (PlateEntry(plate, name, from_us, until_us), is_blocked or blocks_all)
            for plate, blocks_all in plates
        ]

    def _refuse_heading(self, row: Row) -> None:
        """A line such as "Blocked:" may be about the rows below it."""
        cells = [each for each in row.cells if each]
        if len(cells) == 1 and classify_title(cells[0]) in ("blocked", "status"):
            raise InvalidField(
                "file",
                f"line {row.line}: {cells[0][:40]!r} may be a heading for the next rows: import "
                "them by themselves",
            )

    def _read_name(self, row: Row) -> str:
        name = " ".join(filter(None, (row.cells[n] for n in self._columns("name"))))
        if len(name) > MAX_NAME_LENGTH or not name.replace("\u200d", "").isprintable():
            raise InvalidField(
                "file", f"line {row.line}: a name is one line of up to {MAX_NAME_LENGTH} characters"
            )
        return name

    def _allows(self, row: Row, column: int) -> bool:
        with self._cell(row, column) as cell:
            state = self._legends[column].get(cell, read_state(cell))
            flag = read_flag(cell) if cell.strip("-") else False
            if state is not None:
                return state
            if flag is None or (self._legends[column] and cell):
                raise InvalidField(
                    "file", f"{cell[:40]!r} is not understood: write allowed or blocked"
                )
            return flag == (self._roles[column] == "allowed")

    def _read_period(self, row: Row) -> tuple[int | None, int | None]:
        """Of several columns, the latest start and the earliest end count."""
        starts, ends = [], []
        for column in self._columns(*_DATE_ROLES):
            with self._cell(row, column) as cell:
                sides = {"from": (cell, ""), "until": ("", cell)}.get(self._roles[column])
                sides = sides or (("", "") if says_no_limit(cell) else split_period(cell))
                if sides is None:
                    raise InvalidField(
                        "file", f"{cell[:40]!r} is no period: write 2031-01-01 - 2031-12-31"
                    )
                starts.append(self._dates.read_limit(sides[0], is_end=False))
                ends.append(self._dates.read_limit(sides[1], is_end=True))
        from_us = max((each for each in starts if each is not None), default=None)
        until_us = min((each for each in ends if each is not None), default=None)
        if until_us is not None and self._dates.now_us < until_us <= (from_us or 0):
            raise InvalidField("file", f"line {row.line}: it ends before it begins: correct a date")
        return from_us, until_us

    def _columns(self, *roles: str) -> list[int]:
        return [n for n, role in enumerate(self._roles) if role in roles]

    @contextmanager
    def _cell(self, row: Row, column: int) -> Iterator[str]:
        """A cell; refusals get its line and column."""
        try:
            yield row.cells[column]
        except InvalidField as error:
            place = f"line {row.line}, {self._table.describe_column(column)}"
            raise InvalidField("file", f"{place}: {error}") from None
