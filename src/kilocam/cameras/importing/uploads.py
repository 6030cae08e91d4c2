"""Uploaded files that wait for their import: `.uploads/TENANT/ID/` in a storage path.

All state is in files, so any process of the machine can continue with an upload.
"""

import contextlib
import hmac
import io
import os
import re
import shutil
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, override

from kilocam.cameras.importing.errors import UploadNotFound, missing_upload
from kilocam.cameras.importing.messages import UploadedFile
from kilocam.core import DAY_US, HOUR_US, check_id, now_us
from kilocam.core.files import read_text_or_empty, write_atomic
from kilocam.recording.log.disk import Disk, write_all
from kilocam.recording.log.late_writer import delete_unfinished_files
from kilocam.recording.log.scratch_key import ScratchKey

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

UPLOAD_KEEP_US = DAY_US
_UNFINISHED_KEEP_US = HOUR_US
_FOLDER = ".uploads"
_PLAIN, _ENCRYPTED, _FACTS, _BEGUN = "video", "video.encrypted", "facts.json", "begun"
_ID = re.compile("[0-9a-f]{32}")


class _DecryptedFile(io.RawIOBase):
    def __init__(self, path: Path, key: ScratchKey) -> None:
        self._file, self._key = io.FileIO(path), key

    @override
    def readable(self) -> bool:
        return True

    @override
    def seekable(self) -> bool:
        return True

    @override
    def seek(self, offset: int, whence: int = os.SEEK_SET, /) -> int:
        return self._file.seek(offset, whence)

    @override
    def readinto(self, buffer: WriteableBuffer, /) -> int:
        view, offset = memoryview(buffer), self._file.tell()
        data = self._key.apply(self._file.read(len(view)), offset)
        view[: len(data)] = data
        return len(data)

    @override
    def close(self) -> None:
        self._file.close()
        super().close()


class UploadFolder:
    """The uploads of a machine. Calls block, and raise `OSError` and `UploadNotFound`.

    Args:
        paths: the storage paths.
        secret: from the key file; the key of each upload is derived from it.
        encrypts: whether new uploads are encrypted.
        is_erased: whether a tenant was erased.
    """

    def __init__(
        self,
        paths: Sequence[Path],
        secret: bytes,
        *,
        encrypts: bool,
        is_erased: Callable[[str], bool] = lambda _: False,
    ) -> None:
        self._paths, self._secret, self._encrypts = paths, secret, encrypts
        self._is_erased = is_erased

    def create(self, path: Path, tenant: str, id_: str, size: int) -> None:
        """Begin an upload in a storage path; its space is taken at once, so others see that."""
        (path / _FOLDER).mkdir(mode=0o700, exist_ok=True)
        (folder := _folder_in(path, tenant, id_)).mkdir(parents=True, exist_ok=True)
        with (folder / (_ENCRYPTED if self._encrypts else _PLAIN)).open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, size)

    def write(self, tenant: str, id_: str, offset: int, data: bytes) -> None:
        """Store a part of the file."""
        path, key = self._video(tenant, id_)
        with path.open("r+b") as file:
            write_all(Disk(), file.fileno(), [key.apply(data, offset) if key else data], offset)
            # Starts writing: gigabytes in the page cache would stall the recorder's next sync.
            os.posix_fadvise(file.fileno(), offset, len(data), os.POSIX_FADV_DONTNEED)
        os.utime(path.parent)

    def keep(self, tenant: str, file: UploadedFile) -> None:
        """Complete an upload, so that it survives a power cut."""
        path, _ = self._video(tenant, file.id)
        with path.open("rb") as opened:
            os.fdatasync(opened.fileno())
        write_atomic(path.with_name(_FACTS), file.model_dump_json())

    def find(self, tenant: str, id_: str) -> UploadedFile:
        """A complete upload; the time until it expires begins again."""
        folder = self._folder(tenant, id_)
        if not (text := read_text_or_empty(folder / _FACTS)):
            raise missing_upload(id_)
        os.utime(folder)
        return UploadedFile.model_validate_json(text)

    def renew(self, tenant: str, ids: Iterable[str]) -> None:
        """Keep uploads from expiring, as far as they exist."""
        for each in ids:
            with contextlib.suppress(UploadNotFound, FileNotFoundError):
                os.utime(self._folder(tenant, each))

    def open(self, tenant: str, id_: str) -> BinaryIO:
        """The file as it was sent."""
        path, key = self._video(tenant, id_)
        return io.BufferedReader(_DecryptedFile(path, key), 1 << 18) if key else path.open("rb")

    def first_attempt_us(self, tenant: str, id_: str) -> int:
        """The time of the first call for an upload."""
        if not (file := self._folder(tenant, id_) / _BEGUN).exists():
            write_atomic(file, str(now_us()))
        return int(file.read_text())

    def delete(self, tenant: str, id_: str) -> None:
        """Delete an upload, if it exists."""
        for path in self._paths:
            with contextlib.suppress(FileNotFoundError):
                shutil.rmtree(_folder_in(path, tenant, id_))

    def delete_unfinished_footage(self) -> None:
        """Delete what killed workers have left."""
        for path in self._paths:
            delete_unfinished_files(path)

    def delete_expired(self, at_us: int) -> None:
        """Delete abandoned and unfinished uploads, and those of erased tenants."""
        self.delete_unfinished_footage()
        for folder in [each for path in self._paths for each in (path / _FOLDER).glob("*/*")]:
            keep_us = UPLOAD_KEEP_US if (folder / _FACTS).exists() else _UNFINISHED_KEEP_US
            with contextlib.suppress(FileNotFoundError):
                is_old = folder.stat().st_mtime_ns // 1000 + keep_us < at_us
                if is_old or self._is_erased(folder.parent.name):
                    shutil.rmtree(folder)

    def _folder(self, tenant: str, id_: str) -> Path:
        for path in self._paths:
            if (folder := _folder_in(path, tenant, id_)).is_dir():
                return folder
        raise missing_upload(id_)

    def _video(self, tenant: str, id_: str) -> tuple[Path, ScratchKey | None]:
        folder = self._folder(tenant, id_)
        if not (folder / _ENCRYPTED).exists():
            return folder / _PLAIN, None
        secret = hmac.digest(self._secret, f"upload/{tenant}/{id_}".encode(), "sha256")
        return folder / _ENCRYPTED, ScratchKey(secret)


def _folder_in(path: Path, tenant: str, id_: str) -> Path:
    if not _ID.fullmatch(id_):
        raise missing_upload(id_)
    return path / _FOLDER / check_id("tenant", tenant) / id_
