# C types for compiling packet_scanner.py; see core/compiled.py.

cimport cython

from kilocam.cameras.ingest.activity.frame_complexity cimport ActivityMeter

cdef long _FRAME_SIZE, _HEAD_SIZE, _SETS_BYTES, _DOLLAR, _MASK, _HALF
cdef long _KEY, _DISCONTINUITY, _LOST, _DAMAGED
cdef long _NEED_MORE, _FULL, _OTHER, _SLICE_SEEN, _SLICE_EXPECTED, _KEY_EXPECTED
cdef long BEGIN, OTHER, UNDECIDED
cdef tuple _FLAG_VALUES

@cython.final
cdef class _Scan:
    cdef bytes data
    cdef long au_bytes, au_start, au_ts, expected, first_ts, flags, flags_before_loss, frames
    cdef long key_offset, key_ts, last_ts, last_type, loss_at, packets, pos, slice_search
    cdef long start, stop

    cdef long au_size(self) except? -1
    cdef bint is_in_key_frame(self) except -1

@cython.final
cdef class PieceScanner:
    cdef public list messages
    cdef public bytes rtcp
    cdef public bint bye_received
    cdef public long skipped, steps_left
    cdef ActivityMeter _activity_meter
    cdef bytes _is_channel, _tail
    cdef object _channels, _last_key, _packet_filter
    cdef long _au_bytes, _back, _expected, _extended, _flags, _gop_frames, _gop_ts, _jump
    cdef long _key_spacing, _last_ts, _last_type, _limit, _marked_type, _piece_limit, _plain_type
    cdef long _reference, _reports, _slice_search

    cpdef list feed(self, bytes chunk)
    cdef _spend(self, long steps)
    cdef bint _is_frame_start(self, bytes data, long pos) except -1
    cdef _Scan _scan_piece(self, bytes data, long pos, long size, list pieces)
    cdef long _scan_packets(self, _Scan scan, long size) except -1
    cdef bint _follow_track(self, _Scan scan, long end, long b1, long seq, long ts) except -1
    cdef bint _is_new_frame(self, _Scan scan, long ts) except -1
    cdef bint _begin_frame(self, _Scan scan, long ts) except -1
    @cython.locals(header=long, at=long, result=long)
    cdef _find_slice(self, _Scan scan, ActivityMeter meter, long end, long ts)
    cdef bint _awaits_key_frame(self, _Scan scan) except -1
    @cython.locals(first=long, newest=long, key=long)
    cdef _end_piece(self, _Scan scan)
    cdef _read_report(self, bytes data, long pos, long end)
    cdef bint _end_gop(self, long key, long newest, long before) except -1
    cdef long _resync(self, bytes data, long pos) except -1

cdef long _frame_end(bytes data, long pos) except -1
@cython.locals(high=long)
cdef long _rtp_ts(bytes data, long pos) except -1
cdef long _header_end(bytes data, long pos, long b0) except -1
