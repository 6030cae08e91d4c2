"""The present states of boxes at sites of earlier releases, from their events. Does no I/O."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace

from kilocam.alerts.outputs.home_assistant.interfaces import HomeState, HomeStateBox
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.events.kinds.state_boxes import STALE_US
from kilocam.events.visual_search.states.periods import is_state_history

_MAX_BOXES = 50
"""Of one camera: a site can name any number."""


class SiteBoxes:
    """A box is known from its first event until the output starts again."""

    def __init__(self) -> None:
        self._newest = defaultdict[str, dict[str, OutgoingEvent]](dict)
        """By camera and box."""

    def complete(self, state: HomeState, items: Iterable[OutgoingEvent], now_us: int) -> HomeState:
        """Apply new versions of events, and add the boxes to the cameras of sites."""
        for item in items:
            if (name := item.body.get("state_box")) and not is_state_history(item.id):
                boxes = self._newest[item.camera]
                has_room = name in boxes or len(boxes) < _MAX_BOXES
                if has_room and item.start_us >= boxes.get(name, item).start_us:
                    boxes[name] = item
        completed = {}
        for id_, boxes in list(self._newest.items()):
            if (camera := state.cameras.get(id_)) and camera.is_at_site:
                completed[id_] = replace(camera, boxes=_present_states(boxes, now_us))
            else:
                del self._newest[id_]
        return replace(state, cameras={**state.cameras, **completed}) if completed else state


def _present_states(boxes: Mapping[str, OutgoingEvent], now_us: int) -> tuple[HomeStateBox, ...]:
    return tuple(
        HomeStateBox(name, item.body["state"] if now_us - item.end_us <= STALE_US else "")
        for name, item in boxes.items()
    )
