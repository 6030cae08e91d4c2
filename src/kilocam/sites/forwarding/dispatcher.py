"""Where an endpoint runs."""

from typing import Literal

Runs = Literal[
    "here",
    "at_site",  # of the camera in its path
    "at_region",  # the same, if that site keeps its events
    "at_analysis",  # the same, also at a site that allows more than watching
    # Special ways, in which both servers have a part:
    "media",
    "footage_ranges",
    "streams",
    "analysis_details",
    "rule",
    "rule_list",
    "camera",
    "camera_list",
    "camera_search",
    "camera_addition",
    "camera_change",
    "camera_removal",
    "camera_restoration",
    "case",
    "case_list",
    "operation",
    "operation_list",
]
