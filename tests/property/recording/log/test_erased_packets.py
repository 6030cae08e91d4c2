"""An erasure takes its packets and no others, wherever pieces and files end."""

from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from hypothesis import given, settings
from hypothesis import strategies as st
from testlib.marked_footage import packets_in, read_files
from tests.fakes.disk_erasures import FOOTAGE, erase, erasure
from tests.fakes.footage_keys import record_cipher

from kilocam.recording.log import NO_KEYS, Archive, list_names, log_files, origin_of


@settings(max_examples=25, deadline=None, derandomize=True)
@given(
    gop=st.integers(6, 50),
    piece_packets=st.integers(4, 15),
    file_pieces=st.integers(4, 30),
    times=st.lists(st.tuples(st.integers(-5, 70), st.integers(1, 30)), min_size=1, max_size=3),
    encrypts=st.booleans(),
)
def test_exactly_the_erased_packets_go(gop, piece_packets, file_pieces, times, encrypts) -> None:
    footage = replace(
        FOOTAGE, frames=80, gop=gop, piece_packets=piece_packets, file_pieces=file_pieces
    )
    erasures = [erasure(start / 10, (start + length) / 10) for start, length in times]
    with TemporaryDirectory() as folder:
        log, cipher = Path(folder, "log"), record_cipher(Path(folder)) if encrypts else NO_KEYS
        footage.write(log, cipher)
        origins = list(map(origin_of, log_files([log])))
        erase(log, *erasures, cipher=cipher)

        assert packets_in(read_files(log), cipher) == footage.packets_after(erasures)
        archive = Archive([log], cipher=cipher)
        read = (piece.payload for k in footage.keys for _, piece in archive.pieces(k, 0, 1 << 60))
        assert packets_in(read) == footage.packets_after(erasures)
        assert encrypts != any(b"planted" in each for each in read_files(log))
        assert list(map(origin_of, log_files([log]))) == origins
        names = list_names(log)
        erase(log, *erasures, cipher=cipher)
        assert list_names(log) == names
