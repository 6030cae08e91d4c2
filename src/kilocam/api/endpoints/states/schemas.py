"""What the endpoints on state boxes share."""

from typing import Annotated

from pydantic import Field

from kilocam.core import now_us
from kilocam.core.types.api_model import ApiModel, CameraId, Moment
from kilocam.core.units import DAY_US
from kilocam.fleet import InvalidField
from kilocam.fleet.access.problem import check_time_order

BOXES_PATH = "/v1/cameras/{id}/state-boxes"
BOX_PATH = BOXES_PATH + "/{box_id}"


class OneStateBox(ApiModel):
    """A state box of a camera."""

    id: CameraId
    box_id: Annotated[str, Field(max_length=100, description="From `list_state_boxes`.")]


class StateBoxRange(OneStateBox):
    """A state box and a range of time."""

    start: Annotated[Moment | None, Field(alias="from", description="First moment (RFC 3339).")] = (
        None
    )
    end: Annotated[Moment | None, Field(alias="to", description="Last moment. Default: now.")] = (
        None
    )

    def span_us(self, *, default_days: int, max_days: int) -> tuple[int, int]:
        """Start and end; raises if they are in the wrong order or too far apart."""
        end_us = now_us() if self.end is None else self.end
        start_us = end_us - default_days * DAY_US if self.start is None else self.start
        check_time_order(start_us, end_us)
        if end_us - start_us > max_days * DAY_US:
            raise InvalidField("from", f"the range is over {max_days} days: choose a shorter one")
        return start_us, end_us
