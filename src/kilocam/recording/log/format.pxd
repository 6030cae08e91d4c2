# C types for compiling format.py; see core/compiled.py.

cdef class HeaderTemplate:
    cdef public object origin, start, tail

cpdef pack_piece(HeaderTemplate template, sequence, piece)
cdef _sealed(header)
