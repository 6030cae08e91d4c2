# C types for compiling index.py; see core/compiled.py.

cdef class IndexBuilder:
    cdef public object first_sequence, first_us, last_sequence, last_us, records
    cdef dict _entries
    cdef object _headers

    cpdef add(self, key, entry)
