"""The fields of `CameraOptions` as options. `python -m tools.clients` writes this file.

To import the model itself would slow down the start of commands.
"""

from collections.abc import Callable

import click

_Command = Callable[..., None]
CAMERA_OPTIONS: dict[str, Callable[[_Command], _Command]] = {
    "record": click.option(
        "--record",
        "record",
        type=click.Choice(["main", "sub", "both"]),
        help="Streams that are recorded; default: main.",
    ),
    "onvif_url": click.option(
        "--onvif-url",
        "onvif_url",
        type=str,
        help="Address of the camera's ONVIF service, without a login.",
    ),
    "camera_events": click.option(
        "--camera-events",
        "camera_events",
        type=click.Choice(["off", "add", "trigger", "replace"]),
        help="Use of the camera's own detections beside Kilocam's analysis; default: add.",
    ),
    "fill_gaps": click.option(
        "--no-fill-gaps",
        "fill_gaps",
        flag_value=False,
        default=None,
        help="Fetch no missing footage from the SD card.",
    ),
    "health": click.option(
        "--no-health",
        "health",
        flag_value=False,
        default=None,
        help="Report no trouble such as a frozen picture.",
    ),
    "ocr": click.option(
        "--no-ocr", "ocr", flag_value=False, default=None, help="Read no text in the picture."
    ),
    "speech": click.option(
        "--no-speech",
        "speech",
        flag_value=False,
        default=None,
        help="Make no transcripts of speech.",
    ),
    "min_score": click.option(
        "--min-score",
        "min_score",
        metavar="CLASS=NUMBER,...",
        help="Least score of an event by class, such as person=0.6,vehicle=0.5.",
    ),
    "min_area": click.option(
        "--min-area",
        "min_area",
        metavar="CLASS=NUMBER,...",
        help="Least share of the picture that its box covers, such as vehicle=0.01.",
    ),
    "rotation": click.option(
        "--rotation",
        "rotation",
        type=click.Choice([0, 90, 180, 270]),
        help="Degrees by which the picture is turned clockwise; default: 0.",
    ),
}
