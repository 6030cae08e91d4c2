# C types for compiling media_clock.py; see core/compiled.py.

cimport cython

@cython.final
cdef class MediaClock:
    cdef object _buckets
    cdef bint _is_started
    cdef long _last_us, _low, _low_until, _offset, _started_us, _target

    @cython.locals(max_change=long)
    cpdef bint observe(self, long media_us, long arrival_us) except -1
    cpdef long wall_us(self, long media_us) except? -1
    cdef _restart(self, long delta, long arrival_us)
    cdef _start_bucket(self, long delta, long arrival_us)

cdef class ArrivalClock:
    cdef public long set_us
    cdef long _last_us, _offset

    cpdef long at(self, long monotonic_us) except? -1
