from kilocam.cameras.ingest.packet_scanner import ScannedPiece
from kilocam.cameras.ingest.piece_stamper import PieceStamper
from kilocam.core import Piece

SOURCE_CRC: int

class ClockState: ...  # with the slots of its namesake in media_clock.py
class StamperState: ...  # with the slots of its namesake in piece_stamper.py
class SessionState: ...  # with the slots of its namesake in rtsp_session.py

def stamp_usual(
    piece_type: type[Piece], stamper: PieceStamper, scanned: ScannedPiece, arrival_us: int, /
) -> Piece | None: ...  # None for an unusual piece; then nothing has changed
