"""Late footage is copied and read like other footage, though newer files were copied before."""

from tests.fakes.late_footage import at, read_pictures, store_late, store_live
from tests.fakes.pieces import GATE
from tests.fakes.stored_site import CopyingMachine, damages, stored_archive


def test_late_footage_is_merged_in_the_store(machine: CopyingMachine) -> None:
    store_live(machine.path, range(25), range(77, 90))
    machine.copy_and_mark()
    store_late(machine.path, range(20, 80))
    machine.copy_and_mark()

    stored = stored_archive(machine.storage)
    assert read_pictures(stored) == list(range(90))
    assert stored.gaps(GATE, at(0), at(90)) == []
    assert damages(machine.storage) == []
