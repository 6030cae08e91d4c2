"""Cursors with a position for each region: `HERE~north.THERE~south.THERE`.

Without regions such a cursor is just this server's position, as in all releases.
"""

from collections.abc import Mapping

from kilocam.sites.calls.region_calls import CENTRAL


def positions_pattern(position: str) -> str:
    """The regular expression of a cursor, from that of one position."""
    return rf"^(?:{position})(?:~[a-z0-9_-]{{1,63}}\.(?:{position}))*$"


def parse_positions(cursor: str) -> dict[str, str]:
    """The positions by region, always with `CENTRAL`; the caller checks them."""
    here, *others = cursor.split("~")
    parts = (each.partition(".") for each in others)
    return {region: position for region, _, position in parts} | {CENTRAL: here}


def format_positions(positions: Mapping[str, object]) -> str:
    """The cursor for some positions, among them that of `CENTRAL`."""
    others = (f"~{region}.{positions[region]}" for region in sorted(positions) if region != CENTRAL)
    return f"{positions[CENTRAL]}{''.join(others)}"
