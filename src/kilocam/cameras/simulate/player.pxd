# C types for compiling player.py; see core/compiled.py.

cimport cython

@cython.final
cdef class _TrackState:
    cdef long channel, seq
    cdef object origin

cdef class Player:
    cdef public double due
    cdef public object record, wire
    cdef object _acks, _behaviour, _blocks, _clock, _content, _quirks, _rng
    cdef tuple _tracks
    cdef bint _aligned, _stopped
    cdef long _index, _jump_base_us, _jump_us, _loop_first, _loop_us, _odd_channel, _plain_until
    cdef long _report_us
    cdef double _epoch, _gather_s, _late_at, _loop_due, _sample_at, _sample_s, _scale

    @cython.locals(due=double)
    cpdef turn(self, double now)
    cdef bint _is_undisturbed(self) except -1
    @cython.locals(state=_TrackState)
    cdef _stamp(self, block)
    @cython.locals(state=_TrackState)
    cdef _align(self)
