"""The endpoint that lists the values which a condition can have."""

from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.events.kinds.sounds import SOUNDS
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach

_MAX_PLATE_NAMES = 2000


class ConditionChoicesOut(ApiModel):
    """Values for the fields of a condition. `list_state_boxes` has boxes and states."""

    sounds: list[str]
    names: Annotated[
        list[str],
        Field(
            description="Of the known people, if you may see them. For operators of all cameras "
            f"also up to {_MAX_PLATE_NAMES} of listed plates."
        ),
    ]


class ConditionChoiceEndpoints(EndpointSet):
    """The endpoint `list_condition_choices`."""

    def __init__(self, cameras: CameraLookup) -> None:
        self._cameras = cameras

    @endpoint(
        name="list_condition_choices",
        summary="List the sounds and names that an alert can have.",
        method="GET",
        path="/v1/conditions/choices",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def choices(self, caller: Caller, _given: Nothing) -> ConditionChoicesOut:
        """People come before plates."""
        known, user = await self._cameras.known_names(caller), caller.principal
        names = sorted(known.people.names.values(), key=str.casefold)
        if known.plates and user.role is not Role.VIEWER and user.cameras is None:
            of_plates = {each.name for each in known.plates.entries}
            names += sorted(of_plates, key=str.casefold)[:_MAX_PLATE_NAMES]
        return ConditionChoicesOut(sounds=list(SOUNDS), names=[*filter(None, dict.fromkeys(names))])
