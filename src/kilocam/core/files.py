"""Reads small files, and replaces them so that a crash leaves the old content or the new one."""

import os
import threading
from contextlib import suppress
from pathlib import Path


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
    """Make new and changed names in a directory survive a power cut."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def read_text_or_empty(path: Path) -> str:
    """The text of a file; empty if it cannot be read."""
    try:
        return path.read_text()
    except (OSError, ValueError):
        return ""
