"""Options for pictures: lower quality, or a straightened part of a fisheye picture."""

from dataclasses import replace
from typing import Annotated, Literal

from pydantic import Field

from kilocam.core.types.api_model import ApiModel
from kilocam.events.visibility.stream_choice import StreamParams
from kilocam.fleet.access import Problem
from kilocam.media.codecs.fisheye import DewarpedArea
from kilocam.recording.playback import ViewOptions


class FisheyeParams(ApiModel):
    """Options for fisheye pictures."""

    flat: Annotated[
        str,
        Field(
            max_length=100,
            description="Straightened part of a fisheye picture, for cameras on a ceiling: "
            "PAN,TILT,ACROSS in degrees. PAN is clockwise from the top, TILT from "
            "straight down (0) to the horizon (90), ACROSS the width of the view. If "
            "the circle is not in the middle, add ,X,Y,RADIUS as fractions.",
        ),
    ] = ""

    def shown(self, view: ViewOptions) -> ViewOptions:
        """Apply the options to the view that the caller has."""
        if not self.flat:
            return view
        try:
            return replace(view, flat=DewarpedArea.parse(self.flat))
        except ValueError:
            raise Problem(
                422,
                "invalid",
                f"flat: {self.flat!r} is not PAN,TILT,ACROSS in degrees (up to 360, 90, and 10 to "
                "150), such as '180,45,90', nor that with ,X,Y,RADIUS as fractions",
            ) from None


class ViewParams(StreamParams, FisheyeParams):
    """Options for video."""

    quality: Annotated[
        Literal["full", "low"],
        Field(description="`low`: at most 640 pixels wide or high, and 400 kbit/s."),
    ] = "full"
    h265: Annotated[
        Literal["no", "yes"],
        Field(
            description="`yes`: the player can show H.265, so it is not converted to H.264. Masks, "
            "`flat` and `quality=low` still give H.264."
        ),
    ] = "no"

    def shown(self, view: ViewOptions) -> ViewOptions:
        """Apply the options to the view that the caller has."""
        view = replace(super().shown(view), low=self.quality == "low")
        if self.h265 == "no" or view.alters:  # viewers of an altered view share one transcoder
            return view
        return replace(view, codecs=frozenset({"h265"}))
