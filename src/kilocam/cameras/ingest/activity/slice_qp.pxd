# C types for compiling slice_qp.py; see core/compiled.py.

cimport cython

cdef long _LAYOUT_BYTES, _MAX_CODE_ZEROS

@cython.final
cdef class _HeaderLayout:
    cdef bytes mask, pattern
    cdef long qp_at

    cdef bint matches(self, bytes head, long size) except -1

cdef long _plain_size(bytes head) except -1
cdef _golomb_code(bytes head, long at, long end)
cdef long _signed(long code) except? -1

@cython.final
cdef class SliceHeaderCache:
    cdef list _layouts
    cdef long _max_layouts

    @cython.locals(layout=_HeaderLayout)
    cpdef code(self, bytes head)
    @cython.locals(layout=_HeaderLayout)
    cpdef learn(self, bytes head, long qp_at, counters)

cdef class H264QpReader:
    cdef SliceHeaderCache _layouts
    cdef bint _plain
    cdef long _init_qp
    cdef object _cabac, _chroma, _frame_num_bits, _frames_only, _lsb_bits, _pps, _pps_code, _refs
    cdef object _sps, _two_deltas, _weighted

cdef class H265QpReader:
    cdef SliceHeaderCache _layouts
    cdef object _context, _pps
