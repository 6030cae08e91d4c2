# C types for compiling gop_tracker.py; see core/compiled.py.

cdef class GopTracker:
    cdef object _begun, _codec, _session
    cdef bint _keyed
    cdef long _bytes, _gop_us, _sampled, _start_us
    cdef double _bits
