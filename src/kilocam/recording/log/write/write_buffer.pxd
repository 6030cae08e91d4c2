# C types for compiling write_buffer.py; see core/compiled.py.

cdef class PendingRecord:
    cdef public object camera, packed, sequence, value
