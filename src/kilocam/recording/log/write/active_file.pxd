# C types for compiling active_file.py; see core/compiled.py.

cdef class WriteBatch:
    cdef public list buffers, entries, gaps
    cdef public dict sessions
