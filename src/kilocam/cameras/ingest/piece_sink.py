"""The interface through which ingest passes on footage."""

from typing import Protocol

from kilocam.core import CameraSession, Gap, Piece


class PieceSink(Protocol):
    """Stores pieces and gaps. No call blocks, or fails because a disk is slow, full or missing."""

    def open_session(self, session: CameraSession) -> None:
        """Start a session of a camera; its pieces follow."""

    def append(self, piece: Piece) -> None:
        """Store a piece of a session that was opened before."""

    def gap(self, tenant: str, camera: str, gap: Gap) -> None:
        """Store that no footage was received in a period, and the cause."""
