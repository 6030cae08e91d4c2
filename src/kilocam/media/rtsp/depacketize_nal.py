"""Depacketizer code shared by H.264 (RFC 6184) and H.265 (RFC 7798).

An access unit ends at a marker bit, at a new timestamp, or before a NAL unit that starts the next
one. No single sign is reliable, because cameras differ (quirks 26 to 32, named at the code that
handles them).
"""

import base64
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from typing import ClassVar

from kilocam.media.bitstream import split_annex_b
from kilocam.media.rtsp.depacketize import AccessUnit, UnitKind

MAX_ACCESS_UNIT = 8 << 20
START_CODE = b"\x00\x00\x01"
_OVERHEAD = 64
"""Added to the size of each NAL unit, so that the byte limit also limits memory use."""


def sprop_nals(text: str) -> list[bytes]:
    """Decode the base64 list of NAL units in an SDP; some are invalid or Annex B (quirk 26)."""
    nals: list[bytes] = []
    for part in text.split(","):
        try:
            nals += split_annex_b(base64.b64decode(part + "=" * (-len(part) % 4)))
        except ValueError:
            continue
    return nals


def split_aggregate(payload: bytes, pos: int) -> Iterator[bytes]:
    """Split an aggregation packet, from `pos` on, into its NAL units.

    A size field precedes each NAL unit (RFC 6184 section 5.7.1, RFC 7798 section 4.4.2). Zero
    padding is skipped (quirk 29).
    """
    while pos + 2 < len(payload):
        end = pos + 2 + (payload[pos] << 8 | payload[pos + 1])
        if end > pos + 2:
            yield payload[pos + 2 : end]
        pos = end


class NalDepacketizer(ABC):
    """Combines NAL units to access units; subclasses supply the codec's rules.

    Args:
        track: index of the track.
        sets: parameter sets from the SDP.
        max_bytes: a larger access unit is returned early and marked as damaged (quirk 32).
    """

    __slots__ = (
        "_bytes", "_damaged", "_fragment", "_has_leading_nals", "_has_markers", "_has_picture",
        "_has_sets", "_has_wrong_markers", "_is_closed", "_is_first", "_is_loss_after",
        "_is_loss_before", "_is_marked", "_max_bytes", "_nals", "_sets", "_track", "_ts", "ignored",
    )  # fmt: skip

    unit_kind: ClassVar[UnitKind]
    header_bytes: ClassVar[int]
    """Header size of NAL units and of aggregation and fragment packets."""
    set_kinds: ClassVar[tuple[int, ...]]
    """NAL unit types of parameter sets, in output order."""
    key_start_kinds: ClassVar[tuple[int, ...]]
    """NAL unit types that mark the start of a key frame's access unit."""
    aggregate: ClassVar[int]
    fragment: ClassVar[int]
    """Types of aggregation packets and of fragment packets."""

    def __init__(self, track: int, sets: tuple[bytes, ...], *, max_bytes: int) -> None:
        self._track = track
        self._max_bytes = max_bytes
        self._sets = sets
        self._nals: list[bytes] = []
        self._fragment: list[bytes] = []
        self._bytes = 0
        self._ts = 0
        self._has_picture = False
        self._has_sets = False
        self._is_closed = False
        """Whether the current unit ended with a marker bit. It continues only if that marker was
        wrong."""
        self._damaged = False
        self._is_loss_before = False
        """Whether packets are missing before the current unit."""
        self._is_loss_after = False
        """Whether packets are missing between the current unit and the next one."""
        self._is_first = True
        """Whether nothing is known about earlier packets."""
        self._has_leading_nals = False
        """Whether the stream has NAL units before its pictures, such as parameter sets."""
        self._is_marked = False
        self._has_markers = False
        self._has_wrong_markers = False
        self.ignored = 0
        """Number of payloads, or parts of them, that are not NAL units."""

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Add the next packet, and return the access units that it completes."""
        out: list[AccessUnit] = []
        if self._is_closed:
            self._finish_closed(payload, ts, lost, out)
        if lost:
            self._handle_loss(ts, lost, out)
        if ts != self._ts:
            self._change_timestamp(ts, out)
        if payload:
            self._add_payload(payload, out)
        self._is_marked = marker
        if marker:
            self._end_fragment(out)
            self._has_markers = self._has_markers or self._has_picture
            self._is_closed = self._has_picture and not self._has_wrong_markers
            self._drop_partial()
        if self._bytes > self._max_bytes and not self._is_closed:
            self._overflow(out)
        return out

    def count_batchable_fragments(self, payload: bytes) -> int:
        """How many more fragments of this size `extend` may add within the byte limit.

        `payload` is the packet just pushed. The result is 0 unless it is a middle fragment of a NAL
        unit.
        """
        at = self.header_bytes
        is_middle = len(payload) > at + 1 and not payload[at] & 0xC0
        if not (self._fragment and is_middle and self.kind(payload) == self.fragment):
            return 0
        return (self._max_bytes - self._bytes) // (len(payload) + _OVERHEAD)

    def extend(self, parts: list[bytes]) -> None:
        """Add several middle fragments of the current NAL unit at once, without their headers."""
        self._fragment += parts
        self._bytes += sum(map(len, parts)) + len(parts) * (self.header_bytes + 1 + _OVERHEAD)

    def settle(self) -> list[AccessUnit]:
        """Return the access unit that a marker bit has ended, if there is one."""
        return [self._finish()] if self._is_closed else []

    def flush(self) -> list[AccessUnit]:
        """Return the unfinished access unit. It is damaged if its usual marker bit is missing."""
        out: list[AccessUnit] = []
        if self._fragment:
            self._damaged = True
            self._truncate(out)
        if self._nals:
            if not self._has_picture or (self._has_markers and not self._is_marked):
                self._damaged = True
            out.append(self._finish())
        self._damaged = self._is_loss_before = self._is_loss_after = False
        self._is_first = True
        return out

    def _finish_closed(self, payload: bytes, ts: int, lost: int, out: list[AccessUnit]) -> None:
        """Finish a unit that ended with a marker bit, unless its slices continue (quirk 28)."""
        if ts == self._ts and not lost and self._continues(payload):
            self._is_closed = False
            self._has_wrong_markers = True
        else:
            out.append(self._finish())

    def _handle_loss(self, ts: int, lost: int, out: list[AccessUnit]) -> None:
        """Mark the units that the missing packets damage."""
        if not self._nals and not self._fragment:
            self._is_loss_before = True
            return
        self._damaged = True
        self._truncate(out)
        if ts != self._ts and self._has_picture:
            # After a unit without marker bit, a single missing packet was the end of that unit.
            self._is_loss_after = lost > 1 or not self._has_markers

    def _truncate(self, out: list[AccessUnit]) -> None:
        """Keep the received part of a slice, which is decodable; drop a partial parameter set."""
        if self._fragment and self.is_picture(self.kind(self._fragment[0])):
            self._end_fragment(out)
        self._fragment = []

    def _change_timestamp(self, ts: int, out: list[AccessUnit]) -> None:
        """At a new timestamp, finish the current unit if it has a picture (quirk 28: no markers).

        A unit without a picture continues: it holds parameter sets with another picture's timestamp
        (Reolink RLC-822A).
        """
        self._end_fragment(out)
        if self._has_picture:
            out.append(self._finish())
        self._drop_partial()
        self._ts = ts

    def _drop_partial(self) -> None:
        """Ignore a unit whose start is missing, and remember the gap for the next unit."""
        if self._damaged and not self._nals:
            self._damaged = False
            self._is_loss_before = self._is_loss_before or not self._is_first

    def _add_payload(self, payload: bytes, out: list[AccessUnit]) -> None:
        kind = self.kind(payload)
        if kind == self.fragment:
            self._add_fragment(payload, out)
            return
        self._end_fragment(out)
        if kind == self.aggregate:
            for nal in split_aggregate(payload, self.header_bytes):
                self._add_nal(nal, out)
        else:
            self._add_nal(payload, out)

    def _add_fragment(self, payload: bytes, out: list[AccessUnit]) -> None:
        """Add a fragment of a NAL unit (RFC 6184 section 5.8, RFC 7798 section 4.4.3).

        Quirk 29: start and end bit in one fragment, no end bit, or a type that changes.
        """
        at = self.header_bytes
        if len(payload) <= at:
            self.ignored += 1
            return
        header = payload[at]
        if header & 0x80:
            self._end_fragment(out)
            self._fragment.append(self.header_of(payload))
        elif not self._fragment:
            self._damaged = True
            return
        if len(payload) > at + 1:
            self._fragment.append(payload[at + 1 :])
            self._bytes += len(payload) + _OVERHEAD
        if header & 0x40:
            self._end_fragment(out)

    def _end_fragment(self, out: list[AccessUnit]) -> None:
        if self._fragment:
            nal = b"".join(self._fragment)
            self._fragment = []
            if len(nal) > self.header_bytes:
                self._add_nal(nal, out)

    def _add_nal(self, nal: bytes, out: list[AccessUnit]) -> None:
        if START_CODE not in nal:
            self._append(nal, out)
            return
        for part in split_annex_b(nal):  # quirk 30
            self._append(part, out)

    def _append(self, nal: bytes, out: list[AccessUnit]) -> None:
        if not self.is_nal(nal):
            self.ignored += 1
            return
        kind = self.kind(nal)
        if self.is_leading(kind):
            self._has_leading_nals = True
            if self._has_picture:
                out.append(self._finish())
        self._nals.append(nal)
        self._bytes += len(nal) + _OVERHEAD
        self._has_picture = self._has_picture or self.is_picture(kind)
        self._has_sets = self._has_sets or kind in self.set_kinds

    def _overflow(self, out: list[AccessUnit]) -> None:
        self._damaged = True
        self._end_fragment(out)
        if self._nals:
            self._damaged = True
            out.append(self._finish())
        self._bytes = 0
        self._damaged = True

    def _finish(self) -> AccessUnit:
        """Return the current unit and start the next one."""
        nals = tuple(self._nals)
        key = self.is_key(nals)
        changed = self._has_sets and self._update_sets(nals)
        unit = AccessUnit(
            track=self._track,
            kind=self.unit_kind,
            ts=self._ts,
            units=nals,
            key=key,
            damaged=self._damaged or self._lacks_start(nals, key=key),
            parameter_sets=self._sets if key or changed else (),
        )
        self._nals = []
        self._bytes = 0
        self._has_picture = self._has_sets = self._is_closed = self._is_marked = False
        self._damaged = self._is_first = False
        self._is_loss_before, self._is_loss_after = self._is_loss_after, False
        return unit

    def _lacks_start(self, nals: tuple[bytes, ...], *, key: bool) -> bool:
        """Whether the start of the unit, or a unit that it depends on, is missing."""
        first = nals[0]
        if self._is_loss_before:
            bare = not self._has_leading_nals and self.is_first_slice(first)
            return not (key and (self.kind(first) in self.key_start_kinds or bare))
        slices = (nal for nal in nals if self.is_picture(self.kind(nal)))
        return self._is_first and not self.is_first_slice(next(slices, b""))

    def _update_sets(self, nals: tuple[bytes, ...]) -> bool:
        """Store the unit's parameter sets (quirk 27) and return whether they changed.

        New sets replace all stored sets of the same type.
        """
        sets = list(self._sets)
        for kind in self.set_kinds:
            new = [nal for nal in nals if self.kind(nal) == kind]
            if new:
                sets = [nal for nal in sets if self.kind(nal) != kind] + list(dict.fromkeys(new))
        sets.sort(key=self.kind)
        before, self._sets = self._sets, tuple(sets)
        return self._sets != before

    def _continues(self, payload: bytes) -> bool:
        """Whether a payload starts a slice that is not the first of its picture."""
        if not payload:
            return False
        if self.kind(payload) == self.fragment:
            at = self.header_bytes
            if len(payload) < at + 2 or not payload[at] & 0x80:
                return False
            payload = self.header_of(payload) + payload[at + 1 : at + 2]
        return self.is_later_slice(payload)

    # -- codec-specific methods --------------------------------------------------------------------

    @staticmethod
    @abstractmethod
    def kind(nal: bytes) -> int:
        """Type of a non-empty NAL unit or packet."""

    @staticmethod
    @abstractmethod
    def header_of(fragment: bytes) -> bytes:
        """The NAL unit's header, rebuilt from the headers of its first fragment."""

    @staticmethod
    @abstractmethod
    def is_nal(nal: bytes) -> bool:
        """Whether this is a supported NAL unit, and not an RTP packet type or an unknown type."""

    @staticmethod
    @abstractmethod
    def is_picture(kind: int) -> bool:
        """Whether NAL units of this type are part of a picture."""

    @staticmethod
    @abstractmethod
    def is_leading(kind: int) -> bool:
        """Whether NAL units of this type precede their picture."""

    @staticmethod
    @abstractmethod
    def is_first_slice(nal: bytes) -> bool:
        """Whether this is the first slice of a picture."""

    @staticmethod
    @abstractmethod
    def is_later_slice(nal: bytes) -> bool:
        """Whether this is a slice, but not the first of its picture."""

    @staticmethod
    @abstractmethod
    def is_key(nals: Sequence[bytes]) -> bool:
        """Whether decoding can start at an access unit."""
