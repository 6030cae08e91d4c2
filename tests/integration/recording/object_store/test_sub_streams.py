"""Only recorded sub streams are copied."""

from contextlib import closing

from tests.fakes.pieces import GATE, YARD
from tests.fakes.stored_site import CopyingMachine, damages, payloads, stored_archive

from kilocam.recording.log import Archive
from kilocam.recording.types.sub_streams import sub_stream_key

STREAMS = GATE, sub_stream_key(GATE), YARD, sub_stream_key(YARD)


def test_sub_stream_that_is_only_analysed_stays_on_its_machine(machine: CopyingMachine) -> None:
    with closing(machine.open_log(STREAMS)) as writer:
        writer.set_sub_stream(GATE, is_recorded=True)
        machine.append(writer, 4, STREAMS)
        assert len(machine.service.local.open_files()) == 1
    machine.copy_and_mark()

    stored, local = stored_archive(machine.storage), Archive([machine.path])
    assert [payloads(stored, key) == payloads(local, key) for key in STREAMS] == [True] * 3 + [
        False
    ]
    assert stored.keys() == [GATE, YARD]
    assert not machine.service.backlog.files
    assert damages(machine.storage) == []
