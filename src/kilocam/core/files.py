"""Reads small files, and replaces them so that a crash leaves the old content or the new one."""

import errno
import fcntl
import io
import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

_NO_DIRECTORY_SYNC = frozenset(
    (errno.EINVAL, errno.EOPNOTSUPP, errno.ENOSYS, errno.ENOTTY, errno.EBADF)
)
"""The answers of file systems that have no such call, such as some SMB and FUSE mounts."""


class NotUtf8(ValueError):
    """A text file is not UTF-8. The message says how to save it so."""

    def __init__(self) -> None:
        super().__init__(
            'the file is not UTF-8 text: save it as "UTF-8", or in a spreadsheet as "CSV UTF-8"'
        )


def write_atomic(
    path: Path,
    content: str | bytes,
    *,
    durable: bool = True,
    mode: int = 0o600,
    owner: tuple[int, int] | None = None,
) -> None:
    """Replace a file; readers see the old content or the new one, never a part.

    The content goes to a file beside it that ends in `.new`. Its name has the system's id of the
    thread, so several processes and threads may write the same file.

    Args:
        path: the file; its directory exists.
        content: text is written as UTF-8.
        durable: wait for the disk, so that the content survives a power cut. Files that describe
            running processes do not need it.
        mode: permissions, less the umask.
        owner: user id and group id; by default those of this process.

    Raises:
        OSError: the file cannot be written; the old content is still there.
    """
    data = content.encode() if isinstance(content, str) else content
    temporary = path.with_name(f"{path.name}.{threading.get_native_id()}.new")
    # Without O_NOFOLLOW the directory's owner could make root write through a link.
    flags = os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW | os.O_CLOEXEC
    descriptor = os.open(temporary, flags, mode)
    try:
        with os.fdopen(descriptor, "wb") as file:
            if owner is not None:
                os.fchown(descriptor, *owner)
            file.write(data)
            if durable:
                file.flush()
                os.fsync(descriptor)
        temporary.replace(path)
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise
    if durable:
        sync_directory(path.parent)


def sync_directory(directory: Path) -> None:
    """Make new and changed names in a directory survive a power cut, if its file system can."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    except OSError as error:
        if error.errno not in _NO_DIRECTORY_SYNC:
            raise
    finally:
        os.close(descriptor)


@contextmanager
def file_lock(lock: Path) -> Iterator[None]:
    """Wait until no other process or thread holds this lock file, and hold it."""
    with os.fdopen(os.open(lock, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600), "rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def decode_text(data: bytes) -> str:
    """The text of a file that a user hands in: UTF-8, with or without a byte order mark.

    Lines end in a line feed, whichever system has written them.

    Raises:
        NotUtf8: the file has another encoding, or is no text.
    """
    try:
        text = io.TextIOWrapper(io.BytesIO(data), encoding="utf-8-sig").read()
    except UnicodeDecodeError:
        raise NotUtf8 from None
    if "\0" in text:  # valid UTF-8, but no text has it
        raise NotUtf8
    return text


def read_text_or_empty(path: Path) -> str:
    """The text of a file; empty if it cannot be read."""
    try:
        return path.read_text()
    except OSError, ValueError:
        return ""
