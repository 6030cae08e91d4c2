from kilocam.core import PieceFlag

SOURCE_CRC: int

class ScannerState: ...  # with the slots of its namesake in packet_scanner.py
class SamplerState: ...  # with the slots of its namesake in frame_complexity.py

def scan_piece[Piece: tuple[object, ...]](
    piece_type: type[Piece],  # ScannedPiece
    flag_values: tuple[PieceFlag, ...],  # the flags with the values 0 to 15
    kinds: bytes,  # see `byte_kinds`
    header: int,  # see `SkippablePackets`
    scanner: object,  # this and the following are the arguments of `PieceScanner._piece`
    data: bytes,
    pos: int,
    size: int,
    pieces: list[Piece],
    /,
) -> tuple[int, int]: ...
