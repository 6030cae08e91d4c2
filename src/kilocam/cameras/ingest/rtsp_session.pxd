# C types for compiling rtsp_session.py; see core/compiled.py.

from kilocam.cameras.ingest.packet_scanner cimport PieceScanner
from kilocam.cameras.ingest.piece_stamper cimport PieceStamper

cdef long _READS_PER_POLL, _UNCOPIED_BYTES

cdef class RtspSession:
    cdef public object clock_offset_s, session, transport
    cdef public long bytes, read_bytes
    cdef PieceScanner _scanner
    cdef PieceStamper _stamper
    cdef object _arrival_clock, _handshake, _on_end, _playable, _report, _report_end, _responses
    cdef object _session_count, _socket, _start_buffer, _udp, _unsent, _video
    cdef bint _has_long_polls
    cdef long _bye_us, _last_data_us, _live_until_us, _long_poll, _next_offset_us, _next_round_us
    cdef long _next_tasks_us, _poll_interval_us, _receive_buffer_bytes, _start_buffer_bytes
    cdef long _start_buffer_until_us

    cdef long _read(self, long now_us, buffer) except -1
    cdef _receive(self, buffer)
    cdef _process(self, data, long now_us)
    cdef long _next_poll(self, long received, long now_us) except -1
