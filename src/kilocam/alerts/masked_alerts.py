"""Hides matches of saved searches from readers who could not have found them through masks.

Saved searches match without masks, so that operators get all matches.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kilocam.alerts.checks import find_with_words, fits_colour
from kilocam.alerts.match import Watch
from kilocam.alerts.types import SavedSearchMatch
from kilocam.core.database import Transaction
from kilocam.events.plates.disclosure import is_masked
from kilocam.events.visibility.audience import load_masks, show_events


async def drop_hidden_matches(
    transaction: Transaction,
    tenant: str,
    alerts: Sequence[SavedSearchMatch],
    watches: Mapping[str, Watch],
) -> tuple[SavedSearchMatch, ...]:
    """Drop the saved-search matches that rest on a colour, word or plate that masks hide.

    The masks are those of the present audience, for which the events were read. `watches` has the
    searches by name.
    """
    masks = await load_masks(transaction)
    asked = [(e.event, watches[e.search].condition) for e in alerts if e.event.camera in masks]
    has_words = await find_with_words(transaction, tenant, [e for e in asked if e[1].words])
    shown = []
    for alert in alerts:
        hidden, watch = masks.get(alert.event.camera, ()), watches[alert.search]
        event = next(iter(await show_events(transaction, tenant, [alert.event], masks)), None)
        if event is None or (is_masked(event, hidden) and not fits_colour(watch, event)):
            continue
        if not (hidden and watch.condition.words) or has_words(event, watch.condition):
            shown.append(replace(alert, event=event))
    return tuple(shown)
