"""The roots of all machines. They are fetched in the background, so readers rarely wait."""

import logging
import math
import threading
import time
from collections.abc import Mapping
from concurrent.futures import Future, wait
from contextlib import suppress
from pathlib import Path

from blake3 import blake3

from kilocam.core import now_us
from kilocam.core.background import start_in_thread
from kilocam.core.files import write_atomic
from kilocam.recording.object_store.bucket import Bucket
from kilocam.recording.object_store.catalogue.format import ROOTS, Root, pack_root, unpack_root
from kilocam.recording.object_store.errors import CatalogueError, ObjectMissing, ObjectStoreError

MAX_AGE_S = 5.0
"""A reader waits for newer roots than this. Local files stay for longer after their copy."""
_REFRESH_S = 2.0
_WAIT_S = 1.0
_FIRST_WAIT_S = 3.0
"""The first request also opens the connection, and a command has no second chance."""
_SAVE_S = 60.0
_log = logging.getLogger(__name__)


class CatalogueReader:
    """The last known roots, and whether the store answers; for several threads.

    With `cache_dir` the roots are also kept on disk. A process that starts while the store is down
    then knows which footage is away.
    """

    def __init__(self, bucket: Bucket, cache_dir: Path | None = None) -> None:
        self.problem = ""
        """Why the last request failed; empty while the store answers."""
        self.failed_us = 0
        """When `problem` began."""
        self.unreadable: Mapping[str, CatalogueError] = {}
        """Why the roots of some machines cannot be understood."""
        self._bucket = bucket
        name = f"roots-{blake3(str(bucket.url).encode()).hexdigest(8)}"
        self._cache_dir = cache_dir and cache_dir / name
        self._roots: dict[str, Root] | None = None
        self._etags: dict[str, str] = {}
        self._lock, self._refresh_lock = threading.Lock(), threading.RLock()
        self._running: Future[None] | None = None
        self._started_s = self._refreshed_s = self._saved_s = -math.inf

    def known(self) -> Mapping[str, Root]:
        """The roots by folder, without any request."""
        if self._roots is None:
            saved = self._read_saved()
            with self._lock:
                self._roots = saved if self._roots is None else self._roots
        return self._roots

    def roots(self, *, patient: bool = False) -> Mapping[str, Root]:
        """Recent roots. A store that hangs delays callers once, and briefly.

        With `patient`, a store that has failed is waited for, too.
        """
        now = time.monotonic()
        with self._lock:
            is_idle = self._running is None or self._running.done()
            is_due = now - self._started_s > _REFRESH_S or (patient and self.problem)
            if is_idle and is_due:
                self._started_s = now
                self._running = start_in_thread(self._refresh_quietly, "store-catalogue")
            wait_s = _WAIT_S if self.problem or self._refreshed_s > -math.inf else _FIRST_WAIT_S
            running, left_s = self._running, self._started_s + wait_s - now
        must_wait = patient if self.problem else now - self._refreshed_s > MAX_AGE_S
        if running is not None and must_wait:
            wait([running], max(left_s, 0))
        return self.known()

    def refresh(self) -> Mapping[str, Root]:
        """Fetch the roots that have changed; raises `ObjectStoreError`."""
        with self._refresh_lock:
            started_s, old = time.monotonic(), self.known()
            roots, etags = dict[str, Root](), dict[str, str]()
            unreadable: dict[str, CatalogueError] = {}
            for found in self._bucket.list(ROOTS):
                folder = found.key.removeprefix(ROOTS)
                try:
                    if not found.etag or self._etags.get(folder) != found.etag:
                        data, etags[folder] = self._bucket.get_tagged(found.key)
                        roots[folder] = unpack_root(data, found.key)
                    else:
                        roots[folder], etags[folder] = old[folder], found.etag
                except ObjectMissing:
                    continue
                except CatalogueError as error:
                    if folder not in self.unreadable:
                        _log.warning("%s", error)
                    unreadable[folder] = error
                    del etags[folder]
            self._roots, self._etags, self.unreadable = roots, etags, unreadable
            self._refreshed_s, self.problem = started_s, ""
            if started_s - self._saved_s > _SAVE_S or roots.keys() != old.keys():
                self._saved_s = started_s
                self._save(roots)
            return roots

    def etag(self, folder: str) -> str | None:
        """The tag of a known root."""
        return self._etags.get(folder)

    def failed(self, error: ObjectStoreError) -> None:
        """Note that the store is down, until it answers a refresh."""
        if not self.problem:
            _log.warning("%s; footage that is only there is shown as away", error)
            self.failed_us = now_us()
        self.problem = str(error)

    def _refresh_quietly(self) -> None:
        with self._refresh_lock:  # or this failure could be noted after a later success
            try:
                self.refresh()
            except ObjectStoreError as error:
                self.failed(error)

    def _read_saved(self) -> dict[str, Root]:
        roots = {}
        for file in self._cache_dir.glob("*.root") if self._cache_dir else ():
            with suppress(OSError, CatalogueError):
                roots[file.stem] = unpack_root(file.read_bytes(), file.name)
        return roots

    def _save(self, roots: Mapping[str, Root]) -> None:
        if self._cache_dir is None:
            return
        with suppress(OSError):  # a full disk must not stop reading
            self._cache_dir.mkdir(parents=True, exist_ok=True)
            for file in self._cache_dir.glob("*.root"):
                if file.stem not in roots:
                    file.unlink(missing_ok=True)
            for folder, root in roots.items():
                if "/" not in folder:
                    write_atomic(self._cache_dir / f"{folder}.root", pack_root(root), durable=False)
