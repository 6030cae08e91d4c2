"""The values of a camera list, as people type them and spreadsheets save them."""

import re
import unicodedata
from decimal import Decimal

from kilocam.core import DAY_S, ConfigError, format_duration, parse_duration
from kilocam.core.types.retention_rule import FOR_EVER_US
from kilocam.fleet.errors import InvalidFleetRequest

_NUMBER = r"\+?(?:\d{1,9}(?:[.,]\d{0,18})?|[.,]\d{1,18})(?:[eE][+-]?\d\d?)?"
_THOUSANDS = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")
_AMOUNT = re.compile(rf"({_NUMBER})\s*([^\W\d_]*)\.?")
_UNIT_WORDS = {
    1: "s sec secs second seconds sek sekunde sekunden",
    60: "min mins minute minutes minuten minuto minutos",
    3600: "h hr hrs hour hours std stunde stunden heure heures hora horas",
    DAY_S: "d day days tag tage tagen jour jours día días dia dias giorno giorni dag dagen",
    7 * DAY_S: "w wk wks week weeks woche wochen semaine semaines semana semanas",
    # The longest month and year, so that no footage goes earlier than meant.
    31 * DAY_S: "mo mos month months monat monate monaten mois mes meses",
    366 * DAY_S: "y yr yrs year years jahr jahre jahren an ans año años",
}
_UNITS_S = {word: seconds for seconds, words in _UNIT_WORDS.items() for word in words.split()}
_SWITCH_WORDS = {
    True: "yes y true t on 1 x enabled ja j wahr oui vrai sí si sì sim verdadero vero waar",
    False: "no n false f off 0 disabled nein falsch non faux falso não nee onwaar",
}
_SWITCHES = {word: value for value, words in _SWITCH_WORDS.items() for word in words.split()}
_PLACEHOLDERS = frozenset({"n/a", "#n/a", "na", "n.a.", "k.a.", "#nv", "null", "nan", *"-–—"})


def is_placeholder(cell: str) -> bool:
    """Whether a cell such as `n/a` says that the list has no value."""
    return cell.lower() in _PLACEHOLDERS


def read_number(column: str, cell: str) -> Decimal:
    """A number with a decimal point or comma; raises `InvalidFleetRequest`."""
    cell = unicodedata.normalize("NFKC", cell)  # full-width digits
    if not re.fullmatch(_NUMBER, cell):
        raise InvalidFleetRequest(f"{column}: {cell[:40]!r} is no number: write it as 2 or 0.5")
    if _THOUSANDS.fullmatch(cell):
        whole = re.sub("[.,]", "", cell)
        raise InvalidFleetRequest(
            f"{column}: {cell!r} can mean {whole} or a fraction: write {whole}, or fewer decimals"
        )
    return Decimal(cell.replace(",", "."))


def read_switch(column: str, cell: str) -> bool:
    """Yes or no, in the languages of spreadsheets; raises `InvalidFleetRequest`."""
    value = _SWITCHES.get(re.sub(r"[.,]0+$", "", cell.lower()))
    if value is None:
        raise InvalidFleetRequest(f"{column}: {cell[:40]!r} is unknown: write yes or no")
    return value


def read_keep(cell: str) -> str:
    """A retention as the API takes it; a number alone means days.

    Raises:
        InvalidFleetRequest: it is no duration, or has two meanings.
    """
    cell = unicodedata.normalize("NFKC", cell)
    amount = _AMOUNT.fullmatch(cell)
    if amount and (unit_s := _UNITS_S.get(amount[2].lower() or "d")):
        duration_us = round(read_number("keep", amount[1]) * unit_s) * 1_000_000
    elif amount and amount[2].lower() in ("m", "ms") and cell != f"{amount[1]}{amount[2].lower()}":
        raise InvalidFleetRequest(
            f"keep: {cell!r} can mean months or minutes: write {amount[1]} months or "
            f"{amount[1]} minutes"
        )
    else:
        duration_us = _read_combination(cell)
    if duration_us < 1_000_000:
        raise InvalidFleetRequest("keep: it would delete all footage at once: write 1s or more")
    return format_duration(min(duration_us, FOR_EVER_US))


def _read_combination(cell: str) -> int:
    """Durations of the settings file, such as `1h30m`. `M` means minutes only after hours."""
    try:
        return parse_duration(cell if re.search(r"(?<![hH\d])\d+M", cell) else cell.lower())
    except ConfigError:
        raise InvalidFleetRequest(
            f"keep: {cell[:40]!r} is no duration: write a number of days, or 36h, 2 weeks, 3 months"
        ) from None
