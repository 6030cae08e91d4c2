"""The changes that outputs send: events, and the matches of saved searches (alerts)."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.outputs.interfaces import BEGINNING, OutgoingBatch, OutgoingEvent
from kilocam.alerts.outputs.sent_events import SentEvents
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.core import format_time
from kilocam.core.types.object_classes import SEEN_LABELS, UNKNOWN
from kilocam.events import (
    ChangeCursor,
    Event,
    EventQueries,
    EventsNotFound,
    WithdrawnEvent,
    stored_labels,
)
from kilocam.events.imported_ranges import ImportedRange
from kilocam.events.plates.disclosure import (
    LoadPeople,
    LoadPlates,
    disclose_face,
    disclose_plate,
    load_for_events,
    load_people_for,
)
from kilocam.events.public_event import event_out
from kilocam.events.types import is_unknown_thing
from kilocam.events.visibility.audience import for_output, load_masks, show_to_audience
from kilocam.fleet.names.known_names import NO_PEOPLE, KnownPeople

_PAGE = 500
_MAX_WITHDRAWN = 2000
_NAMED = frozenset(SEEN_LABELS) - {UNKNOWN}


async def _without_plates(_tenant: str) -> None:
    """The default `LoadPlates`, which hides all plates."""


async def _without_people(_tenant: str) -> KnownPeople:
    """The default `LoadPeople`, which hides all faces."""
    return NO_PEOPLE


class EventChangeSource:
    """Events of one tenant in the order of their changes.

    Without `classes` these are all events but unknown things, unless `is_complete`. Events of
    imported footage would trigger automations, so they need `with_imported`. Hidden events need
    `unmasked`. For a camera with masks, a withdrawal is sent only if the output, whose cursor is
    named `output`, got the event.
    """

    def __init__(
        self,
        events: EventQueries,
        tenant: str,
        classes: tuple[str, ...] = (),
        *,
        plates: LoadPlates = _without_plates,
        people: LoadPeople = _without_people,
        is_complete: bool = False,
        with_imported: bool = False,
        unmasked: bool = False,
        output: str = "",
    ) -> None:
        self._unmasked = unmasked
        self._events = events
        self._sent = SentEvents(events.database, tenant, output) if output else None
        self._is_complete = is_complete
        self._with_imported = with_imported
        self._plates = plates
        self._people = people
        self._tenant = tenant
        self._labels = set(stored_labels(classes))
        self._withdrawn: dict[str, tuple[str, ...]] = {}
        """For the cursors before and after the last batch: the ids of the events that were already
        withdrawn because their class is no longer wanted. So their later changes do not withdraw
        them again."""

    async def now_at(self) -> str:
        """The cursor after the last change, at which a new output begins."""
        return str(await self._events.latest_cursor(self._tenant))

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """Read at most `limit` changes after a cursor; those of unwanted classes are left out."""
        cursor = ChangeCursor.before(0) if after == BEGINNING else ChangeCursor.parse(after)
        withdrawn = dict.fromkeys(self._withdrawn.get(after, ()))
        items: list[OutgoingEvent] = []
        left, more = limit, True
        while left and more:
            asked = min(left, _PAGE)
            found = await self._events.changes_and_withdrawals(self._tenant, cursor, limit=asked)
            wanted = await self._apply_masks(await self._wanted(found, withdrawn))
            imported = await self._events.imported.of_events(self._tenant, wanted)
            wanted = [each for each in wanted if self._with_imported or each.id not in imported]
            events = [each for each in wanted if isinstance(each, Event)]
            known = await load_for_events(self._plates, self._tenant, events)
            people = await load_people_for(self._people, self._tenant, events)
            disclosed = (
                disclose_plate(disclose_face(e, people), known) if isinstance(e, Event) else e
                for e in wanted
            )
            shown = [*filter(None, disclosed)]
            items += [_outgoing(self._tenant, e, imported.get(e.id)) for e in shown]
            if self._sent:
                await self._sent.add([each for each in shown if isinstance(each, Event)])
            cursor = found[-1].changed if found else cursor
            left, more = left - len(found), len(found) == asked
        end = after if left == limit else str(cursor)
        self._withdrawn = {
            after: self._withdrawn.get(after, ()),
            end: (*withdrawn,)[-_MAX_WITHDRAWN:],
        }
        return OutgoingBatch(items=tuple(items), after=end, more=more)

    async def _apply_masks(
        self, changes: Sequence[Event | WithdrawnEvent]
    ) -> Sequence[Event | WithdrawnEvent]:
        """The changes without hidden events, and without the withdrawals that may tell of one.

        Changes are read without masks, so that the cursor passes the hidden ones.
        """
        events = [each for each in changes if isinstance(each, Event)]
        withdrawn = [each for each in changes if isinstance(each, WithdrawnEvent)]
        with for_output(self._tenant, unmasked=self._unmasked):
            shown = await show_to_audience(self._events.database, self._tenant, events)
            masks = await load_masks(self._events.database) if withdrawn else {}
        masked = [each for each in withdrawn if masks.get(each.camera)]
        sent = await self._sent.select_sent(masked) if self._sent else set()
        withdrawn = [each for each in withdrawn if each.id in sent or not masks.get(each.camera)]
        left: list[Event | WithdrawnEvent] = [*shown, *withdrawn]
        return sorted(left, key=lambda each: each.changed)

    async def _wanted(
        self, found: Sequence[Event | WithdrawnEvent], withdrawn: dict[str, None]
    ) -> Sequence[Event | WithdrawnEvent]:
        """Keep the changes of wanted classes; withdraw, once, an event that has left them."""
        others = [each for each in found if not self._is_wanted(each)]
        former = await self._events.former_labels(self._tenant, others, self._labels or _NAMED)
        wanted: list[Event | WithdrawnEvent] = []
        for each in found:
            if self._is_wanted(each):
                wanted.append(each)
                withdrawn.pop(each.id, None)
            elif each.id in former and each.id not in withdrawn:
                withdrawn[each.id] = None
                wanted.append(
                    WithdrawnEvent(
                        id=each.id,
                        camera=each.camera,
                        label=former[each.id],
                        start_us=each.start_us,
                        changed=each.changed,
                    )
                )
        return wanted

    def _is_wanted(self, event: Event | WithdrawnEvent) -> bool:
        if self._labels:
            return event.label in self._labels
        return self._is_complete or not is_unknown_thing(event.label, event.id)


class AlertSource:
    """The matches of one tenant's saved searches; an event comes once for each search."""

    def __init__(
        self,
        searches: SavedSearchStore,
        tenant: str,
        classes: tuple[str, ...] = (),
        *,
        plates: LoadPlates = _without_plates,
        people: LoadPeople = _without_people,
        unmasked: bool = False,
    ) -> None:
        self._unmasked = unmasked
        self._searches = searches
        self._plates = plates
        self._people = people
        self._tenant = tenant
        self._labels = set(stored_labels(classes))

    async def now_at(self) -> str:
        """The number of the last saved-search match, at which a new output begins."""
        return str((await self._searches.alerts(self._tenant, limit=1))[1])

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """Read at most `limit` matches after a number; those of unwanted classes are left out."""
        with for_output(self._tenant, unmasked=self._unmasked):
            found, last = await self._searches.alerts(
                self._tenant, int(after or 0), limit=min(limit, _PAGE)
            )
        items = []
        events = [each.event for each in found]
        known = await load_for_events(self._plates, self._tenant, events)
        people = await load_people_for(self._people, self._tenant, events)
        searches = await self._searches.list_searches(self._tenant) if found else ()
        conditions = {each.name: each.condition for each in searches}
        for each in found:
            event = disclose_plate(disclose_face(each.event, people), known)
            if event is None or (self._labels and event.label not in self._labels):
                continue
            if each.search not in conditions or not conditions[each.search].accepts_name(event):
                continue  # the name of the search would tell a hidden face
            sent = _outgoing(self._tenant, event)
            body = {**sent.body, "alert": each.number, "search": each.search}
            body["not_checked"] = each.not_checked
            items.append(replace(sent, cursor=str(each.number), body=body))
        unmoved = last == int(after or 0)
        return OutgoingBatch(
            items=tuple(items), after=after if unmoved else str(last), more=not unmoved
        )


async def mask_message(events: EventQueries, message: OutgoingEvent) -> OutgoingEvent | None:
    """Apply today's masks to a stored message, such as a dead letter; None if they hide it."""
    hidden = (await load_masks(events.database)).get(message.camera)
    if not hidden or message.body.get("withdrawn"):
        return message
    try:
        stored = await events.event(message.tenant, message.id)
    except EventsNotFound:
        return None
    if not (visible := await show_to_audience(events.database, message.tenant, [stored])):
        return None
    [event] = visible
    plate = event.plate if message.body.get("plate") else ""
    shown = event_out(replace(event, plate=plate, face="", person_id="")).model_dump(by_alias=True)
    if plate:
        del shown["known_plates"]
    return replace(message, body={**message.body, **shown})


def _outgoing(
    tenant: str, each: Event | WithdrawnEvent, imported: ImportedRange | None = None
) -> OutgoingEvent:
    changed = each.changed.transaction
    withdrawn = OutgoingEvent(
        tenant=tenant,
        id=each.id,
        camera=each.camera,
        label=each.label,
        start_us=each.start_us,
        end_us=each.start_us,
        best_us=each.start_us,
        changed=changed,
        cursor=str(each.changed),
        withdrawn=True,
        imported=imported,
        body={
            "tenant": tenant,
            "id": each.id,
            "camera": each.camera,
            "class": each.label,
            "start": format_time(each.start_us),
            "changed": changed,
            "withdrawn": True,
        },
    )
    if isinstance(each, WithdrawnEvent):
        return withdrawn
    shown = event_out(each).model_dump(by_alias=True)
    body = {"tenant": tenant, **shown, "changed": changed, "withdrawn": False}
    present = replace(withdrawn, end_us=each.end_us, best_us=each.best_us, withdrawn=False)
    is_read = each.plate or each.face or each.tags
    return replace(present, body=body, read_boxes=each.read_boxes if is_read else ())
