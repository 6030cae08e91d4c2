"""The archives of a database's backup are unpacked inside its folder only."""

import io
import tarfile

import pytest

from kilocam.run.engines.postgres_backup import unpack_files


def archive_with(path, name, kind=tarfile.REGTYPE, content=b""):
    member = tarfile.TarInfo(name)
    member.type, member.size, member.linkname = kind, len(content), "../elsewhere"
    with tarfile.open(path, "w:gz") as archive:
        archive.addfile(member, io.BytesIO(content))
    return path


def test_files_and_empty_folders_are_unpacked(tmp_path):
    folder = tmp_path / "cluster"
    unpack_files(archive_with(tmp_path / "a", "./base/1", content=b"rows"), folder)
    unpack_files(archive_with(tmp_path / "b", "pg_wal", tarfile.DIRTYPE), folder)
    assert (folder / "base" / "1").read_bytes() == b"rows"
    assert (folder / "pg_wal").is_dir()


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("base/../../outside", tarfile.REGTYPE),
        ("{here}/outside", tarfile.REGTYPE),
        ("link", tarfile.SYMTYPE),
        ("link", tarfile.LNKTYPE),
        ("pipe", tarfile.FIFOTYPE),
    ],
)
def test_all_else_is_refused(tmp_path, name, kind):
    archive = archive_with(tmp_path / "a", name.format(here=tmp_path), kind)
    with pytest.raises(tarfile.TarError, match="not a file or folder"):
        unpack_files(archive, tmp_path / "cluster")
    assert list(tmp_path.iterdir()) == [archive]
