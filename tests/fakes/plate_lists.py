"""Reads a list of plates as the API does, on 15 June 2026 in Berlin."""

from zoneinfo import ZoneInfo

from kilocam.core import parse_time
from kilocam.fleet.plates.importing.columns import find_roles, parse_roles
from kilocam.fleet.plates.importing.dates import DateReader
from kilocam.fleet.plates.importing.rows import ImportedPlates, read_rows
from kilocam.fleet.plates.importing.table import read_table

DATES = DateReader(zone=ZoneInfo("Europe/Berlin"), now_us=parse_time("2026-06-15T12:00:00Z"))


def import_plates(data: bytes | str, columns: str = "", **choices) -> ImportedPlates:
    table = read_table(data.encode() if isinstance(data, str) else data)
    return read_rows(table, find_roles(table, parse_roles(columns)), DATES, **choices)


def read_plate_list(data: bytes | str, columns: str = "", **choices) -> list[tuple[str, str]]:
    return [(each.plate, each.name) for each in import_plates(data, columns, **choices).entries]
