# C types for compiling h264.py; see core/compiled.py.

from kilocam.cameras.ingest.activity.frame_complexity cimport ActivityMeter

cdef long _SLICE, _IDR, _SPS, _PPS, _STAP_A, _FU_A, _START_CODE
cdef tuple _SLICE_HEADS

cdef class H264ActivityMeter(ActivityMeter):
    cdef bytes _key_aggregate, _pps, _sps
