# C types for compiling active_file.py; see core/compiled.py.

cdef class WriteBatch:
    cdef list buffers, entries, gaps
    cdef dict sessions
