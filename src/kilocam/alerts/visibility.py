"""The saved searches, and their matches, that a caller may see."""

from collections.abc import Sequence

from kilocam.alerts.checks import reveals_hidden_face
from kilocam.alerts.recognised_targets import may_see_names
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearch, SavedSearchMatch
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Caller, sees_unmasked


async def visible_searches(
    cameras: CameraLookup, caller: Caller, searches: Sequence[SavedSearch]
) -> Sequence[SavedSearch]:
    """The saved searches that name no camera and no person that is hidden from the caller."""
    has_names = not caller.is_forwarded and any(each.condition.names for each in searches)
    if has_names and not sees_unmasked(caller):
        known = await cameras.known_names(caller)
        searches = [each for each in searches if may_see_names(each.condition, known)]
    permitted = caller.principal.cameras
    if permitted is None or not searches:
        return searches
    names = await cameras.camera_names(caller)
    return [each for each in searches if each.is_visible(names, permitted)]


async def visible_matches(
    searches: SavedSearchStore,
    cameras: CameraLookup,
    caller: Caller,
    alerts: Sequence[SavedSearchMatch],
) -> Sequence[SavedSearchMatch]:
    """The saved-search matches whose event, face, checked picture and search the caller may see."""
    alerts = [
        each
        for each in await cameras.redact_results(caller, alerts)
        if each.checked_box is None
        or await cameras.shows_picture(caller, each.event.camera, each.checked_box)
    ]
    if not alerts:
        return alerts
    visible = await visible_searches(cameras, caller, await searches.list_searches(caller.tenant))
    conditions = {each.name: each.condition for each in visible}
    return [
        e
        for e in alerts
        if e.search in conditions
        and conditions[e.search].accepts_name(e.event)
        and not reveals_hidden_face(e.detail, e.event)
    ]
