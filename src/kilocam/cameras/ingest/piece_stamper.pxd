# C types for compiling piece_stamper.py; see core/compiled.py.

cimport cython

from kilocam.cameras.ingest.media_clock cimport ArrivalClock, MediaClock

@cython.final
cdef class PieceStamper:
    cdef public bint has_media_arrived
    cdef public long end_us, first_key_us, first_us, frames, gop_us, last_packet_us, packets
    cdef public long playable_frames, stalls
    cdef ArrivalClock _arrival_clock
    cdef MediaClock _media_clock
    cdef object _camera, _last_freeze, _number, _pause, _sink, _tenant
    cdef bint _is_decodable, _was_clock_set
    cdef long _clock_set_us, _frame_ts, _key_us, _media_ts, _rate, _started_us, _wall_us

    cpdef long note_arrival(self, long now_us) except? -1
    cpdef pass_on(self, list pieces, long now_us)
    cpdef bint observe(self, scanned, long arrival_us) except -1
    cdef long _media_us(self, long ticks) except? -1
    @cython.locals(first_ts=long, last_ts=long, key_offset=long, frames=long, span_ts=long)
    cdef _emit(self, scanned, flags, long now_us)
