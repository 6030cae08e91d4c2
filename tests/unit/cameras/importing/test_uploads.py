"""Uploads on disk, the room for them, and workers that die."""

import os
import sys

import pytest

from kilocam.cameras.importing.errors import NoRoomForImport, UploadNotFound, VideoRefused
from kilocam.cameras.importing.free_space import ImportSpace
from kilocam.cameras.importing.messages import HostRequest, UploadedFile
from kilocam.cameras.importing.uploads import UploadFolder
from kilocam.cameras.importing.workers import ImportWorkers
from kilocam.core import now_us
from kilocam.core.units import HOUR_US
from kilocam.recording.log.copy_marks import add_mark
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import prepare_path

FILE, DATA = UploadedFile(id="a" * 32, name="a.mp4"), b"planted bytes" * 100


@pytest.fixture
def uploads(tmp_path):
    folder = UploadFolder([tmp_path], b"secret", encrypts=True)
    folder.create(tmp_path, "acme", FILE.id, len(DATA))
    folder.write("acme", FILE.id, 0, DATA[:21])
    folder.write("acme", FILE.id, 21, DATA[21:])
    folder.keep("acme", FILE)
    return folder


def test_upload_is_encrypted_and_read_at_any_offset(uploads, tmp_path):
    assert not any(b"planted" in e.read_bytes() for e in tmp_path.rglob("*") if e.is_file())
    with uploads.open("acme", FILE.id) as file:
        file.seek(37)
        assert file.read() == DATA[37:]


@pytest.mark.parametrize("id_", [FILE.id, f"../acme/{FILE.id}", ""])
def test_other_tenant_finds_no_upload(uploads, id_):
    with pytest.raises(UploadNotFound):
        uploads.find("other", id_)


def test_abandoned_uploads_expire(uploads, tmp_path):
    uploads.create(tmp_path, "acme", "b" * 32, 1)
    for hours, count in ((0, 2), (2, 1), (25, 0)):
        uploads.delete_expired(now_us() + hours * HOUR_US)
        assert len(list(tmp_path.glob(".uploads/*/*"))) == count


def test_renewed_upload_stays(uploads, tmp_path):
    os.utime(tmp_path / ".uploads/acme" / FILE.id, (0, 0))
    uploads.renew("acme", ["b" * 32, FILE.id])
    uploads.delete_expired(now_us())
    assert uploads.find("acme", FILE.id) == FILE


class SmallDisk(Disk):
    def free(self, path):
        return 5000, 100_000


def test_upload_leaves_the_reserve_and_room_for_its_footage(tmp_path):
    prepare_path(tmp_path)
    space = ImportSpace([tmp_path / "unmounted", tmp_path], lambda: 1 << 40, disk=SmallDisk())
    assert space.largest_upload() == 1000
    assert space.path_for_upload("a.mp4", 1000) == tmp_path
    with pytest.raises(NoRoomForImport, match="disk"):
        space.path_for_upload("a.mp4", 1001)


def test_copied_files_leave_room_below_the_size_limit(tmp_path):
    prepare_path(tmp_path)
    for name in ("1.kcw", "2.kcw", "3.kcw.open"):
        (tmp_path / name).write_bytes(bytes(300))
    add_mark(tmp_path, "1.kcw")
    assert ImportSpace([tmp_path], lambda: 1000).largest_upload() == 350


@pytest.mark.asyncio
async def test_killed_worker_is_replaced_and_a_hanging_one_names_the_file(tmp_path):
    script = (
        "import os, signal, sys; is_new = not os.path.exists(sys.argv[1]); open(sys.argv[1], 'w');"
        "signal.raise_signal(signal.SIGKILL if is_new else signal.SIGPROF)"
    )
    workers = ImportWorkers([sys.executable, "-c", script, str(tmp_path / "ran")], str)
    with pytest.raises(VideoRefused, match=FILE.name):
        await workers.run(HostRequest(action="describe", tenant="acme", file=FILE), print)
