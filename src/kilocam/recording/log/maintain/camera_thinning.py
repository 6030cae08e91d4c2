"""Makes the records that stay of one camera in one file (P11).

Pieces of events are copied. In between, each key frame becomes a still: a piece with only its
packets, which lasts until the next one. Without key frames a gap `expired` takes their place. A
record that replaces pieces has the sequence number of the first one.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice, takewhile
from pathlib import Path
from typing import Protocol

from kilocam.core import CameraKey, Gap, GapCause, Piece, PieceFlag, Track
from kilocam.core.types.retention_rule import FootageParts
from kilocam.recording.log.encryption import RecordCipher
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import (
    HeaderTemplate,
    RecordKind,
    checked_piece,
    pack_gap,
    pack_piece,
    payload_matches,
    session_of,
)
from kilocam.recording.log.gop_tracker import MAX_GOP_US
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.maintain.event_pieces import PieceUse, choose_event_pieces
from kilocam.recording.log.maintain.retention_policy import FootageChange
from kilocam.recording.log.read.piece_parts import from_key_frame
from kilocam.recording.log.sealed_file import read_raw_record

_MAX_KEY_PIECES = 8
"""Pieces over which one key frame may be spread: 4 s."""
_SOUND_PIECES = 3
"""Number of pieces that are checked for audio, to mark a thinned key frame as muted."""
_STILL = PieceFlag.STILL | PieceFlag.CUT
_EXPIRED_DETAIL = "only events are kept at this age"

OrderedRecord = tuple[int, bytes]
"""A stored record, after the offset in the old file that gives its place."""


class FrameCutter(Protocol):
    """Knows the packets in payloads, which the log does not."""

    def key_frame(self, track: Track, payloads: Iterable[bytes], timestamp: int) -> bytes:
        """The packets of the key frame with which `payloads` begin; empty if it is not intact."""

    def whole_frames(self, track: Track, payload: bytes) -> bytes:
        """The payload without a frame at its end that continues in the next payload."""

    def packet_times(
        self, track: Track, payload: bytes, timestamp: int
    ) -> list[tuple[int, int, int]]:
        """Start and end of each video packet, and the ticks from `timestamp` to its picture."""

    def sound_times(
        self, sound: Track, video: Track, payload: bytes, timestamp: int
    ) -> list[tuple[int, int]]:
        """Start of each sound packet whose time is known, and microseconds since `timestamp`."""

    def empty_packet(self, packet: bytes) -> bytes:
        """What takes the place of a packet, so that readers see no loss."""


class CameraRecords:
    """Reads the records of one camera in a sealed file, and packs new ones like them."""

    def __init__(
        self, fd: int, file: Path, key: CameraKey, entries: list[IndexEntry], cipher: RecordCipher
    ) -> None:
        self.entries = entries
        self._fd, self._file, self._key, self._cipher = fd, file, key, cipher
        self._videos: dict[int, Track] = {}
        self._sounds: dict[int, list[Track]] = {}
        self._templates: dict[int, HeaderTemplate] = {}
        self._encrypted: set[int] = set()

    def read_sessions(self) -> None:
        """Read what cutting needs.

        Raises:
            FootageLocked: the key of the camera's tenant is missing.
            FormatError: all records of a session are damaged.
        """
        errors: dict[int, FormatError] = {}
        for entry in self.entries:
            if entry.kind == RecordKind.SESSION and entry.session not in self._templates:
                try:
                    self._read_session(entry)
                except FormatError as error:
                    errors[entry.session] = error
        for number in errors.keys() - self._templates.keys():
            raise errors[number]

    def _read_session(self, entry: IndexEntry) -> None:
        header, record = read_raw_record(self._fd, entry.offset, entry.length, self._file)
        is_encrypted = bool(header.key_id)
        header, record = self._cipher.decrypt(header, record)
        if is_encrypted:  # and the key exists
            self._encrypted.add(entry.session)
        payload = record[header.header_length :]
        if not payload_matches(header, payload):
            raise FormatError("the record of a session was changed", self._file, entry.offset)
        tracks = session_of(payload).tracks
        self._templates[entry.session] = HeaderTemplate(self._key, header.epoch, entry.session)
        self._sounds[entry.session] = [track for track in tracks if track.media == "audio"]
        video = next((track for track in tracks if track.media == "video"), None)
        if video is not None and video.clock_rate > 0:
            self._videos[entry.session] = video

    def video(self, entry: IndexEntry) -> Track | None:
        """The video track of a piece's session."""
        return self._videos.get(entry.session)

    def sounds(self, session: int) -> Sequence[Track]:
        """The audio tracks of a session."""
        return self._sounds.get(session, ())

    def has_sound(self, entries: Iterable[IndexEntry]) -> bool:
        """Whether one of some pieces has sound, or had before it became a still."""
        return any(
            entry.flags & PieceFlag.MUTED
            or (
                (channels := {track.rtp_channel for track in self.sounds(entry.session)})
                and not channels.isdisjoint(_packet_channels(self.piece(entry).payload))
            )
            for entry in entries
        )

    def copy(self, entry: IndexEntry) -> OrderedRecord:
        """A record as it is stored. Damage to its payload remains visible."""
        return entry.offset, read_raw_record(self._fd, entry.offset, entry.length, self._file)[1]

    def piece(self, entry: IndexEntry) -> Piece:
        """A piece in plain; with a changed payload it has the flag DAMAGED."""
        stored = read_raw_record(self._fd, entry.offset, entry.length, self._file)
        header, record = self._cipher.decrypt(*stored)
        return checked_piece(header, record[header.header_length :])

    def pack_piece(self, entry: IndexEntry, piece: Piece) -> OrderedRecord:
        """A piece that takes the place of `entry`."""
        piece = piece._replace(packets=len(_packet_channels(piece.payload)))
        header = pack_piece(self._template(entry), entry.sequence, piece)
        return self._stored(entry, header, piece.payload)

    def pack_expired(self, entry: IndexEntry, start_us: int, end_us: int) -> OrderedRecord:
        """`pack_gap` for footage that a rule has deleted."""
        gap = Gap(start_us=start_us, end_us=end_us, cause=GapCause.EXPIRED, detail=_EXPIRED_DETAIL)
        return self.pack_gap(entry, gap)

    def pack_gap(self, entry: IndexEntry, gap: Gap) -> OrderedRecord:
        """A gap that takes the place of the pieces from `entry` on."""
        return self._stored(entry, *pack_gap(self._template(entry), entry.sequence, gap))

    def _template(self, entry: IndexEntry) -> HeaderTemplate:
        return self._templates.get(entry.session) or HeaderTemplate(self._key, 0, entry.session)

    def _stored(self, entry: IndexEntry, header: bytes, payload: bytes) -> OrderedRecord:
        if entry.session in self._encrypted:
            header, payload = self._cipher.encrypt(header, payload)
        return entry.offset, header + payload


class CameraThinning:
    """Applies a change to the records of one camera; reads only the pieces that stay."""

    def __init__(self, records: CameraRecords, change: FootageChange, cutter: FrameCutter) -> None:
        self._records = records
        self._cutter = cutter
        self._has_stills = FootageParts.KEY_FRAMES in change.parts
        self._pieces = [entry for entry in records.entries if entry.kind == RecordKind.PIECE]
        self._uses = self._choose(change)

    def records(self) -> Iterator[OrderedRecord]:
        """The records that stay, in order."""
        dropped: list[int] = []
        number = -1
        for entry in self._records.entries:
            is_piece = entry.kind == RecordKind.PIECE
            number += is_piece
            is_dropped = is_piece and self._uses[number] is PieceUse.NOTHING
            if dropped and not (is_dropped and self._continues(number)):
                yield from self._replace(dropped)
                dropped = []
            if is_dropped:
                dropped.append(number)
            else:
                yield self._keep(number) if is_piece else self._records.copy(entry)
        if dropped:
            yield from self._replace(dropped)

    def _choose(self, change: FootageChange) -> list[PieceUse]:
        if change.times is not None:
            return choose_event_pieces(self._pieces, change.times, change.rule)
        # In a thinned file all pieces but the stills belong to events.
        stays = {True: self._has_stills, False: FootageParts.EVENTS in change.parts}
        return [
            PieceUse.WHOLE if stays[bool(piece.flags & PieceFlag.STILL)] else PieceUse.NOTHING
            for piece in self._pieces
        ]

    def _continues(self, number: int) -> bool:
        """Whether a piece follows the one before it without a break."""
        if not 0 < number < len(self._pieces):
            return False
        before, piece = self._pieces[number - 1], self._pieces[number]
        return (
            before.session == piece.session
            and not piece.flags & PieceFlag.DISCONTINUITY
            and abs(piece.wall_us - before.end_us) <= JITTER_TOLERANCE_US
        )

    def _keep(self, number: int) -> OrderedRecord:
        """A piece of an event; the first and the last one are cut at the border of a frame."""
        entry = self._pieces[number]
        is_first = self._uses[number] is PieceUse.FROM_KEY
        is_last = self._continues(number + 1) and self._uses[number + 1] is not PieceUse.WHOLE
        track = self._records.video(entry)
        if track is None or not (is_first or (is_last and not entry.key_us)):
            return self._records.copy(entry)
        piece = self._records.piece(entry)
        if piece.flags & PieceFlag.DAMAGED:
            return self._records.copy(entry)  # a new hash would hide the damage
        if is_first:
            cut = from_key_frame(piece, track.clock_rate)
        else:
            cut = piece._replace(payload=self._cutter.whole_frames(track, piece.payload))
            if len(cut.payload) == len(piece.payload):
                return self._records.copy(entry)
        return self._records.pack_piece(entry, cut._replace(flags=cut.flags | PieceFlag.CUT))

    def _replace(self, numbers: Sequence[int]) -> Iterator[OrderedRecord]:
        """Stills or a gap for pieces that follow each other without a break."""
        first, following = self._pieces[numbers[0]], numbers[-1] + 1
        end_us = max(self._pieces[number].end_us for number in numbers[-3:])
        if self._continues(following) and self._uses[following] is PieceUse.FROM_KEY:
            end_us = self._pieces[following].key_us
        track = self._records.video(first)
        if not self._has_stills or track is None:
            if end_us > first.wall_us:
                yield self._records.pack_expired(first, first.wall_us, end_us)
            return
        held: tuple[IndexEntry, Piece] | None = None
        for entry, still in self._stills(numbers, track):
            if held is not None:
                yield from self._hold(*held, still.wall_us)
            held = entry, still
        assert held is not None
        yield from self._hold(*held, end_us)

    def _stills(self, numbers: Sequence[int], track: Track) -> Iterator[tuple[IndexEntry, Piece]]:
        """The intact key frames. Before the first one, an empty still holds the picture before."""
        flags = _STILL | (self._pieces[numbers[0]].flags & PieceFlag.DISCONTINUITY)
        if self._records.has_sound(self._pieces[n] for n in islice(numbers, _SOUND_PIECES)):
            flags |= PieceFlag.MUTED
        for number in numbers:
            entry = self._pieces[number]
            if not entry.key_us and number != numbers[0]:
                continue
            piece = self._records.piece(entry)
            if entry.key_us and not piece.flags & PieceFlag.DAMAGED:
                key = from_key_frame(piece, track.clock_rate)
                payloads = chain([key.payload], self._payloads_after(number))
                if packets := self._cutter.key_frame(track, payloads, key.media_ts):
                    yield (
                        entry,
                        key._replace(flags=flags | PieceFlag.KEY, payload=packets, frames=1),
                    )
                    flags &= ~PieceFlag.DISCONTINUITY
                    continue
            if number == numbers[0]:
                yield (
                    entry,
                    piece._replace(flags=flags, payload=b"", frames=0, key_us=0, key_offset=-1),
                )

    def _payloads_after(self, number: int) -> Iterator[bytes]:
        later = takewhile(self._continues, range(number + 1, number + _MAX_KEY_PIECES))
        pieces = (self._records.piece(self._pieces[each]) for each in later)
        return (
            each.payload for each in takewhile(lambda p: not p.flags & PieceFlag.DAMAGED, pieces)
        )

    def _hold(self, entry: IndexEntry, still: Piece, until_us: int) -> Iterator[OrderedRecord]:
        """A still up to the next one, but no longer than readers search for a key frame."""
        end_us = min(until_us, still.wall_us + MAX_GOP_US)
        lasting = still._replace(
            duration_us=max(1, end_us - still.wall_us), complexity=0.0, sampled=0
        )
        yield self._records.pack_piece(entry, lasting)
        if until_us - end_us > JITTER_TOLERANCE_US:
            yield self._records.pack_expired(entry, end_us, until_us)


def _packet_channels(payload: bytes) -> list[int]:
    """The channel of each packet (docs/reference/log-format.md, "Packets")."""
    position, channels = 0, []
    while position + 4 <= len(payload):
        channels.append(payload[position + 1])
        position += 4 + (payload[position + 2] << 8 | payload[position + 3])
    return channels
