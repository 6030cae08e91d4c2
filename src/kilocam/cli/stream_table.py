"""The table of a camera's streams."""

from collections.abc import Mapping
from typing import Any

from kilocam.cli.api_client import one_line, table_lines

_HEAD = ("stream", "state", "video", "frames/s", "kbit/s", "GB a day", "use")


def stream_lines(streams: Mapping[str, Any]) -> list[str]:  # Any: JSON of `get_streams`
    """The lines of the table, and after it the problems of the streams."""
    lines = table_lines([_HEAD, *map(_row, streams["items"])])
    if streams["fit"]:
        lines.append(f"picture of the sub stream: {streams['fit']}")
    lines += [
        f"{item['name']} stream: {one_line(item['reason'])}"
        for item in streams["items"]
        if item["reason"]
    ]
    return lines


def _row(item: Mapping[str, Any]) -> tuple[str, ...]:
    video = f"{one_line(item['codec'])} {item['width']}x{item['height']}" if item["width"] else "-"
    return (
        item["name"],
        item["state"],
        video + ", sound" * item["has_audio"],
        f"{item['fps']:g}",
        f"{item['bitrate_bps'] / 1000:.0f}",
        f"{item['bytes_per_day'] / 1e9:.1f}",
        ", ".join(use for use in ("recorded", "analysed") if item[use]) or "none",
    )
