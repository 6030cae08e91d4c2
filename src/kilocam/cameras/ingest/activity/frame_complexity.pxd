# C types for compiling frame_complexity.py; see core/compiled.py.

cdef long _MAX_QP

cdef class ActivityMeter:
    cdef public bint pending, samples_all
    cdef public long sampled, skip
    cdef long _frames, _qp, _skip_total, _stride
    cdef double _bits, _onset
    cdef public object _reader

    cpdef add_frame_size(self, long size)
    cpdef take(self)
    cpdef _key(self)
    cpdef _slice(self, bytes head)
