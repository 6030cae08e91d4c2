"""A log file in the store: its bytes unchanged, in objects of 16 MiB.

`KEY` has the first part, `KEY.001` the second, and so on. An interrupted copy continues with the
parts that are missing. S3's multipart uploads are not used: a killed process leaves invisible parts
that cost money, and the client cannot continue them.
"""

import mmap
import os
from collections import deque
from collections.abc import Sequence
from concurrent.futures import wait

from kilocam.core.background import start_in_thread
from kilocam.recording.object_store.bucket import Bucket
from kilocam.recording.object_store.errors import ObjectMissing

PART_BYTES = 16 << 20
_PARALLEL = 4
_free_buffers: deque[memoryview] = deque(maxlen=_PARALLEL)
"""Kept for the next file: new memory for each one adds a quarter to the cost of copying."""


def part_keys(key: str, size: int) -> list[str]:
    """The objects of a file."""
    return [_part_key(key, number) for number in range(-(-size // PART_BYTES))]


def file_key(part_key: str) -> str:
    """The key of the file to which an object belongs."""
    key, _, suffix = part_key.rpartition(".")
    return key if suffix.isdigit() else part_key


def upload(bucket: Bucket, key: str, fd: int, *, resume: bool) -> None:
    """Copy a file. With `resume`, parts that the store has already are not sent again."""
    size = os.fstat(fd).st_size
    waiting = deque(enumerate(part_keys(key, size)))

    def send() -> None:
        buffer = _take(_free_buffers)
        if buffer is None or len(buffer) != PART_BYTES:
            buffer = memoryview(mmap.mmap(-1, PART_BYTES, mmap.MAP_PRIVATE))
        try:
            while (part := _take(waiting)) is not None:
                data = buffer[: os.preadv(fd, [buffer], part[0] * PART_BYTES)]
                if not (resume and bucket.has_object(part[1], data)):
                    bucket.put(part[1], data)
            _free_buffers.append(buffer)  # not after an error: the client may still read it
        finally:
            waiting.clear()  # after an error the other threads stop too

    running = [start_in_thread(send, "store-part") for _ in range(min(len(waiting), _PARALLEL))]
    wait(running)  # no thread may use `fd` after the return
    for future in running:
        future.result()


def _take[T](waiting: deque[T]) -> T | None:
    try:
        return waiting.popleft()
    except IndexError:
        return None


def download(bucket: Bucket, key: str, size: int, fd: int) -> None:
    """Write a file to an empty `fd`."""
    with os.fdopen(fd, "wb", closefd=False) as file:
        file.writelines(map(bucket.get, part_keys(key, size)))


def read_ranges(bucket: Bucket, key: str, ranges: Sequence[tuple[int, int]]) -> list[bytes]:
    """Read ranges [start, end) of a file."""
    wanted: dict[int, list[tuple[int, int, int]]] = {}
    for position, (start, end) in enumerate(ranges):
        for number in range(start // PART_BYTES, -(-end // PART_BYTES) if end > start else 0):
            base = number * PART_BYTES
            inside = position, max(start - base, 0), min(end - base, PART_BYTES)
            wanted.setdefault(number, []).append(inside)
    found = [b""] * len(ranges)
    for number, insides in sorted(wanted.items()):
        read = bucket.get_ranges(_part_key(key, number), [inside[1:] for inside in insides])
        for (position, start, end), data in zip(insides, read, strict=True):
            if len(data) != end - start:
                raise ObjectMissing(f"object store {bucket.url}: the end of {key} is missing")
            found[position] += data
    return found


def _part_key(key: str, number: int) -> str:
    return f"{key}.{number:03d}" if number else key
