"""Stores what analysis saw in the pictures of each window, for a week.

Most analysed windows have one picture, at their start, without motion or boxes. They get no row
here, because their row in `window_state` implies that picture. The others get one of deflated JSON.
"""

import asyncio
import json
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from kilocam.core import SECOND_US, CameraKey, Span
from kilocam.core.database import Row, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Box, iou
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict
from kilocam.events.kinds.analysis_results import WindowResult
from kilocam.events.partitions import KEEP_PICTURES_US

_SQL = load_queries("kilocam.events", "window_pictures.sql")

ANALYSED = "analysed"
"""The outcome of a window that was not skipped."""
MAX_BOXES = 40
"""Maximum number of boxes stored for one picture; those with the highest scores are kept."""
_SCALE = 1000
"""Places and scores are stored in thousandths."""
_SAME_PICTURE_US = 20_000
_EARLY_PICTURE_US = 100_000
"""A window's first picture may be a little before its start."""
_NEXT_WINDOW_US = 3 * SECOND_US
_DEFLATE_BITS = -11
"""Raw deflate with a 2 kB window: setting up the usual 32 kB takes longer than compressing."""
_MAX_SAMPLED = 20_000
_VERDICTS = {each.value: each for each in Verdict}
_MISSED = "missed"
"""Marks a stored box as motion in which no object was detected. It stands in the place where
other boxes have their `Verdict`, which says what became of the detection."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredWindow:
    """A stored window: whether it was analysed or why it was skipped, and its analysed pictures."""

    start_us: int
    end_us: int
    outcome: str
    """`ANALYSED`, or a `SkipReason`."""
    pictures: Sequence[AnalysedPicture] | None
    """The analysed pictures; None if they are not stored, or no longer."""


async def save_pictures(
    transaction: Transaction, results: Sequence[WindowResult], *, replaces: bool
) -> None:
    """Save the pictures of one tenant's windows; with `replaces` some may have earlier ones."""
    packed = {
        (each.window.camera, each.window.start_us): None if is_quiet else _pack(each)
        for each in results
        if not (is_quiet := _is_implied(each)) or replaces
    }
    if packed:
        await transaction.execute(
            _SQL["put_window_pictures"],
            results[0].window.tenant,
            [camera for camera, _ in packed],
            [start_us for _, start_us in packed],
            list(packed.values()),
            KEEP_PICTURES_US // SECOND_US,
        )


async def load_stored_windows(
    transaction: Transaction, key: CameraKey, span: Span
) -> list[StoredWindow]:
    """The windows that overlap a time range, in order of time."""
    windows = [
        StoredWindow(
            start_us=row["start_us"],
            end_us=row["end_us"],
            pictures=_pictures_of(row),
            outcome=ANALYSED if row["outcome"] == "looked" else row["outcome"],
        )
        for row in await transaction.fetch(
            _SQL["analysed_windows"], *key, span.start_us, span.end_us + _NEXT_WINDOW_US
        )
    ]
    for number in range(1, len(windows)):
        windows[number - 1 : number + 1] = _reassign_pictures(windows[number - 1], windows[number])
    return [each for each in windows if each.start_us < span.end_us]


async def load_pictures(
    transaction: Transaction, key: CameraKey, span: Span, round_number: int = 0
) -> Iterator[AnalysedPicture]:
    """The pictures of some hours, or a sample of a longer time; they are unpacked on demand."""
    rows = await transaction.fetch(
        _SQL["sampled_pictures"], *key, span.start_us, span.end_us, _MAX_SAMPLED, round_number
    )
    return (picture for row in rows for picture in _unpack(row["pictures"], row["start_us"]))


async def find_motion(
    transaction: Transaction, key: CameraKey, span: Span, box: Box, round_number: int
) -> list[int]:
    """The times of pictures with motion in a box; the motion that fits it best comes first."""
    found = (
        (-overlap, picture.at_us)
        for picture in await load_pictures(transaction, key, span, round_number)
        if (overlap := max((iou(each, box) for each in picture.motion), default=0))
    )
    return [at_us for _, at_us in await asyncio.to_thread(lambda: sorted(found))]


def _reassign_pictures(
    earlier: StoredWindow, later: StoredWindow
) -> tuple[StoredWindow, StoredWindow]:
    """Move to the earlier window those of its pictures that were stored with the later one.

    Analysis does that with the later pictures of a window without objects.
    """
    border_us = later.start_us - _EARLY_PICTURE_US
    moved = [e for e in later.pictures or () if earlier.start_us <= e.at_us < border_us]
    if not (moved and earlier.pictures and later.pictures):
        return earlier, later
    added = [each for each in moved if each.at_us > earlier.pictures[-1].at_us]
    return (
        replace(earlier, pictures=[*earlier.pictures, *added]),
        replace(later, pictures=[each for each in later.pictures if each not in moved]),
    )


def _is_implied(result: WindowResult) -> bool:
    """Whether a window needs no row of pictures: it has none, or one without motion or boxes."""
    if len(result.pictures) != 1:
        return not result.pictures
    picture = result.pictures[0]
    is_at_start = abs(picture.at_us - result.window.start_us) <= _SAME_PICTURE_US
    return is_at_start and result.changed is None and not (picture.motion or picture.boxes)


def _pictures_of(row: Row) -> Sequence[AnalysedPicture] | None:
    if row["outcome"] != "looked":
        return ()
    if row["pictures"] is not None:
        return _unpack(row["pictures"], row["start_us"])
    seen, passed, _ = (row["stages"] or {}).get("detector", (0, 0, 0))
    if row["has_change"] or passed:
        return None
    return (AnalysedPicture(row["start_us"], has_detector_run=seen > 0),)


def _pack(result: WindowResult) -> bytes:
    pictures = [
        (
            (picture.at_us - result.window.start_us) // 1000,
            int(picture.has_detector_run),
            [_scale_box(each) for each in picture.motion],
            [
                (
                    each.label,
                    each.verdict,
                    each.event_id,
                    round(float(each.score) * _SCALE),
                    _scale_box(each.box),
                )
                for each in sorted(picture.boxes, key=lambda each: -each.score)[:MAX_BOXES]
            ]
            + [("", _MISSED, "", 0, _scale_box(each)) for each in picture.missed],
        )
        for picture in result.pictures
    ]
    return _deflate(pictures)


def rename_pictured_events(packed: bytes, new_id: Callable[[str], str]) -> bytes:
    """The stored pictures of a window, with other ids for the events of their boxes."""
    pictures = json.loads(zlib.decompress(packed, _DEFLATE_BITS))
    for box in (box for *_, boxes in pictures for box in boxes):
        box[2] = new_id(box[2])
    return _deflate(pictures)


def _deflate(pictures: object) -> bytes:
    packer = zlib.compressobj(wbits=_DEFLATE_BITS, memLevel=4)
    return packer.compress(json.dumps(pictures, separators=(",", ":")).encode()) + packer.flush()


def _unpack(packed: bytes, start_us: int) -> list[AnalysedPicture]:
    return [
        AnalysedPicture(
            at_us=start_us + offset_ms * 1000,
            motion=tuple(map(_unscale_box, motion)),
            has_detector_run=bool(has_run),
            boxes=tuple(
                JudgedBox(label, score / _SCALE, _unscale_box(box), _VERDICTS[verdict], event_id)
                for label, verdict, event_id, score, box in boxes
                if verdict in _VERDICTS  # during an upgrade, a newer analyst may know more
            ),
            missed=tuple(_unscale_box(each[-1]) for each in boxes if each[1] == _MISSED),
        )
        for offset_ms, has_run, motion, boxes in json.loads(zlib.decompress(packed, _DEFLATE_BITS))
    ]


def _scale_box(box: Box) -> list[int]:
    return [round(float(each) * _SCALE) for each in box]


def _unscale_box(numbers: Sequence[int]) -> Box:
    x, y, width, height = (each / _SCALE for each in numbers)
    return x, y, width, height
