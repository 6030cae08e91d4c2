"""Durations and quotations, as answers and stories write them."""

import re

from kilocam.core.languages import translate
from kilocam.core.units import SECOND_US

_MAX_QUOTED = 160
_UNPRINTED = re.compile(r'[\x00-\x1f\x7f"“”\u2028-\u202e\u2066-\u2069]+')


def quote(text: str) -> str:
    """Quote text from a camera on one line."""
    plain = _UNPRINTED.sub(" ", text).strip()
    return f'"{plain[:_MAX_QUOTED]}…"' if len(plain) > _MAX_QUOTED else f'"{plain}"'


def format_length(duration_us: int, *, zeros: bool = True) -> str:
    """Format a duration: `2 h 3 min`, `4 min 10 s`, `8 s`; without `zeros`, `2 min`."""
    seconds = round(duration_us / SECOND_US)
    hours, rest = divmod(seconds, 3600)
    minutes, seconds = divmod(rest, 60)
    if hours:
        return f"{hours} h {minutes} min" if minutes or zeros else f"{hours} h"
    if minutes:
        return f"{minutes} min {seconds} s" if seconds or zeros else f"{minutes} min"
    return f"{seconds} s" if seconds else translate("less than 1 s")
