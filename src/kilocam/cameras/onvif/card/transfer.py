"""Copies the footage of one gap from a camera's card into the log."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.cameras.onvif.card.anchors import Anchor, Seam, find_on_card, read_anchors
from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.cameras.onvif.card.pieces import LatePieceBuilder
from kilocam.cameras.onvif.card.replay import ReplayOptions, open_replay
from kilocam.core import CameraKey, CameraSession, Piece, Span
from kilocam.recording.log import NO_KEYS, Archive, DiskIdentities, LateFootageWriter, RecordCipher
from kilocam.recording.types.late_footage import LATE_EPOCH

SEARCH_US = 5_000_000
"""An anchor is searched this far on each side of the time that the camera's clock predicts."""
MAX_TURN_US = 600_000_000
"""After this much footage a transfer ends, so that other cameras get their turn."""
_MAX_DRIFT_PPM = 200
_MAX_SEARCH_US = 60_000_000
_BATCH_BYTES = 1 << 20

ReplayAddress = Callable[[], Awaitable[str]]
"""Gives the RTSP address of a recording, with the login. An address may serve one session only."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageLog:
    """Where footage is read and stored."""

    archive: Archive
    paths: Sequence[Path]
    cipher: RecordCipher = NO_KEYS
    marks: DiskIdentities | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferPlan:
    """The recording that has a gap's footage, and the part of it to copy."""

    address: ReplayAddress
    start: Seam
    end: Seam

    @property
    def is_matched(self) -> bool:
        """Whether a common picture confirms the time."""
        return self.start.anchor is not None or self.end.anchor is not None


@dataclass(slots=True, kw_only=True)
class CardTransfer:
    """One attempt at one gap: call `plan`, then `copy`."""

    log: FootageLog
    key: CameraKey
    gap: Span
    keep_us: int
    rotation: int = 0
    options: ReplayOptions = field(default_factory=ReplayOptions)

    async def plan(
        self, recordings: Sequence[ReplayAddress], offset_us: int | None
    ) -> TransferPlan:
        """Find the recording with this camera's pictures, and the seams.

        Args:
            recordings: the candidates.
            offset_us: the camera's clock minus ours; None if it is unknown.

        Raises:
            ReplayFailed: the camera does not replay, or the footage cannot be placed.
        """
        anchors = await asyncio.to_thread(read_anchors, self.log.archive, self.key, self.gap)
        failures: list[ReplayFailed] = []
        for address in recordings:
            try:
                plan = await self._plan_with(address, *anchors, offset_us or 0)
            except ReplayFailed as error:
                failures.append(error)
                continue
            if plan.is_matched or (len(recordings) == 1 and offset_us is not None):
                return plan
        # Another recording may show another camera, and a wrong time is worse than a gap.
        raise (
            failures[0]
            if failures
            else ReplayFailed(
                "no recording on its card has the pictures that were recorded here; "
                "let the camera record the same stream"
            )
        )

    async def _plan_with(
        self, address: ReplayAddress, before: Anchor | None, after: Anchor | None, offset_us: int
    ) -> TransferPlan:
        start = end = None
        if after is not None:  # first, because it is nearer to the measurement of the clock
            end = await self._find(address, after, offset_us, self.options.clock.wall_us())
        offset_us = end.offset_us if end else offset_us
        if before is not None:
            known_us = end.wall_us if end else self.options.clock.wall_us()
            start = await self._find(address, before, offset_us, known_us)
        if start is not None and end is not None and start.card_us >= end.card_us:
            start = None  # the camera's clock was set back
        return TransferPlan(
            address=address,
            start=start or Seam.by_clock(self.gap.start_us, offset_us),
            end=end or Seam.by_clock(self.gap.end_us, start.offset_us if start else offset_us),
        )

    async def _find(
        self, address: ReplayAddress, anchor: Anchor, offset_us: int, known_us: int
    ) -> Seam | None:
        """Search for an anchor; `offset_us` was right at the time `known_us`."""
        drift_us = abs(known_us - anchor.wall_us) * _MAX_DRIFT_PPM // 1_000_000
        within_us = min(SEARCH_US + drift_us, _MAX_SEARCH_US)
        return await find_on_card(await address(), anchor, offset_us, within_us, self.options)

    async def copy(self, plan: TransferPlan) -> bool:
        """Store the footage; what has arrived before an error is kept.

        Returns:
            Whether the card was read up to the end of the gap.

        Raises:
            ReplayFailed: the camera does not replay.
            OSError: the footage cannot be stored.
        """
        start, end = plan.start, plan.end
        writer = LateFootageWriter(
            self.log.paths,
            keep_us=self.keep_us,
            gap_start_us=self.gap.start_us,
            after_sequence=start.anchor.sequence if start.anchor else 0,
            cipher=self.log.cipher,
            marks=self.log.marks,
        )
        played = min(start.card_us, start.sound_us), max(end.card_us, end.sound_us)
        async with open_replay(await plan.address(), *played, self.options) as (camera, frames):
            session = CameraSession(
                tenant=self.key.tenant,
                camera=self.key.camera,
                epoch=LATE_EPOCH,
                session=self.options.clock.wall_us(),
                started_us=start.wall_us,
                source=camera.source,
                sdp=camera.sdp,
                tracks=camera.tracks,
                rotation=self.rotation,
            )
            builder = LatePieceBuilder(session, start, end)
            batch: list[Piece] = []
            try:
                async for frame in frames:
                    if not (pieces := builder.add(frame)):
                        continue
                    batch += pieces
                    if sum(len(piece.payload) for piece in batch) >= _BATCH_BYTES:
                        pieces, batch = batch, []
                        await asyncio.to_thread(_append, writer, builder.session, pieces)
                    if builder.end_us - builder.first_us >= MAX_TURN_US:
                        break
            except ReplayFailed:
                await asyncio.to_thread(_append, writer, builder.session, batch + builder.finish())
                raise
            else:
                await asyncio.to_thread(_append, writer, builder.session, batch + builder.finish())
            finally:
                await asyncio.to_thread(writer.close)
        return builder.has_reached_end


def _append(writer: LateFootageWriter, session: CameraSession, pieces: Sequence[Piece]) -> None:
    writer.append([(session, piece) for piece in pieces])
