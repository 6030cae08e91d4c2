"""Changes the catalogue of one machine, so that a crash at any moment leaves it complete.

A file is uploaded first, then its page, then the root. What the new root no longer needs is deleted
last; if that fails, the change stands. The root is written only if nobody else has written it;
after any other error it is read again.
"""

import logging
import secrets
import threading
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from kilocam.recording.object_store.bucket import Bucket
from kilocam.recording.object_store.catalogue.extents import changed_extents
from kilocam.recording.object_store.catalogue.format import (
    FOOTAGE,
    PAGES,
    ROOTS,
    FileDescription,
    Identity,
    Page,
    PageHead,
    PageRef,
    Root,
    StoredFile,
    pack_root,
    unpack_root,
)
from kilocam.recording.object_store.catalogue.heads import PageHeads
from kilocam.recording.object_store.catalogue.rebuild import (
    describe_stored_files,
    name_in_key,
    number_in_key,
)
from kilocam.recording.object_store.errors import (
    CatalogueDamaged,
    ObjectChanged,
    ObjectMissing,
    ObjectStoreError,
)
from kilocam.recording.object_store.parts import file_key, part_keys, upload

MAX_PAGE_FILES = 64
_log = logging.getLogger(__name__)


class CatalogueWriter:
    """The files of one machine in the store; for several threads.

    Methods raise `ObjectStoreError`, and can be called again then.

    Args:
        bucket: for the catalogue.
        uploads: the same bucket with a longer deadline, for files.
        folder: the machine's name in keys.
        new_root: the root if the store has none.
        heads: a cache that writers share.
    """

    def __init__(
        self, bucket: Bucket, uploads: Bucket, folder: str, new_root: Root, heads: PageHeads
    ) -> None:
        self.folder = folder
        self.root = new_root
        """As it was read or written last; without an id before that."""
        self.etag: str | None = None
        self.deleted_bytes = 0
        """Of files that were deleted or thinned."""
        self.garbage_error: ObjectStoreError | None = None
        """Why objects that the root no longer needs are still there."""
        self.heads = heads
        self._bucket, self._uploads = bucket, uploads
        self._lock = threading.RLock()
        self._is_current = False
        self._is_damaged = False
        self._token = secrets.token_hex(8)
        self._next_number = 0
        self._unfinished: set[str] = set()
        self._uploading: set[str] = set()
        self._attempts: dict[str, Identity] = {}
        """Uploads of this process that are not known to be in a page, or deleted."""
        self._spoiled: set[str] = set()
        """Uploads during which another process wrote the root. It may have deleted their parts."""
        self._garbage: set[str] = set()
        self._last_pages: dict[bool, tuple[str, Page]] = {}

    def open(self) -> Root:
        """The root; it is read if this writer may not know the newest one."""
        with self._current():
            return self.root

    def head(self, page: PageRef) -> PageHead | None:
        """The head of a page; None if the page was replaced meanwhile."""
        with self._current():
            return self.heads.get(page) if page in self.root.pages else None

    def invalidate(self) -> None:
        """Read the root again before the next change."""
        self._is_current = False

    def find(self, identity: Identity) -> list[StoredFile]:
        """The stored version of a file, or its tails."""
        with self._current():
            return self.heads.find(self.root.pages, identity)

    def report(self, alive_us: int) -> None:
        """Tell other machines that this one lives."""
        with self._current():
            self._commit(replace(self.root, alive_us=alive_us))

    def add(self, fd: int, description: FileDescription, old: StoredFile | None = None) -> bool:
        """Store a file, in place of `old` or else of its tails; False if it is not needed now."""
        with self._current():
            key, resume = self._reserve(description.file)
        file = replace(description.file, key=key)
        try:
            upload(self._uploads, key, fd, resume=resume)
            with self._current():
                if key in self._spoiled:
                    raise ObjectChanged(f"another machine has ended the copy of {file.file_name}")
                self._unfinished.remove(key)
                replaced = self._replaced_by(file, old)
                if replaced is None:
                    self._garbage.update(part_keys(key, file.size))
                    self._commit(self.root)
                else:
                    self._change(replaced, replace(description, file=file), old)
                del self._attempts[key]
                return replaced is not None
        finally:
            self._uploading.discard(key)

    def remove(self, files: Sequence[StoredFile]) -> None:
        """Delete files."""
        with self._current():
            self._change(files, None, None)

    def abandon_uploads(self, except_names: Collection[str] = ()) -> None:
        """Delete what interrupted uploads have left, unless they will be continued."""
        with self._current():
            idle = self._unfinished - self._uploading
            ended = {k for k in idle if k in self._spoiled or name_in_key(k) not in except_names}
            for key in ended:
                # More parts than a file has; listing them costs more.
                self._garbage.update(part_keys(key, 1 << 30))
                self._unfinished.remove(key)
            if ended:
                self._commit(self.root)
                self._attempts = {k: each for k, each in self._attempts.items() if k not in ended}

    def delete_garbage(self) -> None:
        """Try again what a change could not delete; see `garbage_error`."""
        with self._current():
            self._delete_garbage()

    def delete_if_empty(self) -> bool:
        """Delete the root of a machine that is gone and has no files any more."""
        with self._current():
            if self.root.pages or self._unfinished or self._garbage:
                return False
            self._is_current = False
            self._bucket.delete([ROOTS + self.folder])
            return True

    @contextmanager
    def _current(self) -> Iterator[None]:
        """Hold the lock with the newest root. A request that failed may still have had effect."""
        with self._lock:
            try:
                if not self._is_current:
                    self._load()
                yield
            except BaseException as error:
                self._is_current = False
                self._is_damaged |= isinstance(error, CatalogueDamaged)
                raise

    def _load(self) -> None:
        """Read the root and write it again: then nobody can commit the objects found before."""
        root = self._read_root()
        if root is None or root.writer != self._token:
            self._spoiled |= self._attempts.keys()
        pages = {found.key for found in self._bucket.list(f"{PAGES}{self.folder}/")}
        if root is not None and not pages.issuperset(page.key for page in root.pages):
            if self._bucket.get_tagged(ROOTS + self.folder)[1] != self.etag:
                raise ObjectChanged(f"another machine changes the catalogue of {root.machine}")
            root = None
        self._garbage = set(root.garbage) if root else set()
        if root is None or self._is_damaged:
            root = self._rebuild()
        self._garbage |= pages - {page.key for page in root.pages}
        folder = f"{FOOTAGE}{self.folder}/"
        later = self._bucket.list(folder, after=f"{folder}{root.next_number:012d}")
        found = {file_key(each.key) for each in later if each.key not in self._garbage}
        self._attempts = {
            key: identity
            for key, identity in self._attempts.items()
            if all(file.key != key for file in self.heads.find(root.pages, identity))
        }
        self._unfinished = {*root.unfinished, *filter(name_in_key, found), *self._attempts}
        numbers = (number_in_key(key) + 1 for key in self._unfinished)
        self._next_number = max(self._next_number, root.next_number, *numbers)
        self._commit(root)
        self._is_current, self._is_damaged = True, False

    def _read_root(self) -> Root | None:
        self.etag = None
        try:
            data, self.etag = self._bucket.get_tagged(ROOTS + self.folder)
            return unpack_root(data, ROOTS + self.folder)
        except ObjectMissing, CatalogueDamaged:
            return None

    def _rebuild(self) -> Root:
        """A new root. If the old one was lost, it gets the files that the store has."""
        root = Root(id=secrets.token_hex(8), machine=self.root.machine, alive_us=self.root.alive_us)
        listed = self._bucket.list(f"{FOOTAGE}{self.folder}/")
        ignored = self._garbage | self._uploading
        objects = [
            found for found in listed if ignored.isdisjoint((found.key, file_key(found.key)))
        ]
        if objects:
            _log.warning(
                "object store %s: the catalogue of %s is damaged; it is made again from the files",
                self._bucket.url,
                root.machine,
            )
        filling: dict[tuple[int, bool], list[FileDescription]] = {}
        for description in describe_stored_files(self._bucket, objects, self._garbage):
            group = description.file.name.keep_s, description.file.is_tail
            filling.setdefault(group, []).append(description)
            if len(filling[group]) == MAX_PAGE_FILES:
                root = self._with_page(root, None, Page().changed((), filling.pop(group)))
        for descriptions in filling.values():
            root = self._with_page(root, None, Page().changed((), descriptions))
        numbers = (number_in_key(found.key) + 1 for found in listed if name_in_key(found.key))
        return replace(root, next_number=max(numbers, default=0))

    def _reserve(self, file: StoredFile) -> tuple[str, bool]:
        """The key for an upload, and whether it continues an interrupted one."""
        idle = self._unfinished - self._uploading - self._spoiled
        key = next((key for key in idle if name_in_key(key) == file.file_name), None)
        resume = key is not None
        if key is None:
            mark = f"{secrets.token_hex(3)}{'-tail' * file.is_tail}"
            key = f"{FOOTAGE}{self.folder}/{self._next_number:012d}-{mark}_{file.file_name}"
            self._next_number += 1
            self._unfinished.add(key)
        self._uploading.add(key)
        self._attempts[key] = file.identity
        return key, resume

    def _replaced_by(self, file: StoredFile, old: StoredFile | None) -> list[StoredFile] | None:
        """The files that a new one makes needless; None if it is needless itself."""
        versions = self.heads.find(self.root.pages, file.identity)
        if old is not None:
            return [old] if old in versions else None
        whole = [version for version in versions if not version.is_tail]
        if file.is_tail:
            return None if whole else []
        if any(version.file_name == file.file_name for version in whole):
            return None
        return [version for version in versions if version.is_tail]

    def _change(
        self, removed: Sequence[StoredFile], added: FileDescription | None, old: StoredFile | None
    ) -> None:
        root, keys = self.root, {file.key for file in removed}
        candidates = [
            ref
            for ref in root.pages
            if any(ref.is_tail == file.is_tail and ref.may_have(file.identity) for file in removed)
        ]
        changed = [
            ref for ref in candidates if any(f.key in keys for f in self.heads.get(ref).files)
        ]
        target = None
        if added is not None:
            target = changed[0] if old is not None else self._page_with_room(added.file)
            if target is None:
                root = self._with_page(root, None, Page().changed((), [added]))
            elif target not in changed:
                changed.append(target)
        for ref in changed:
            additions = [added] if added is not None and ref == target else []
            root = self._with_page(root, ref, self._page(ref).changed(keys, additions))
        self._garbage.update(key for file in removed for key in part_keys(file.key, file.size))
        size = self.root.size
        self._commit(root)
        if added is None or old is not None:
            self.deleted_bytes += max(size - root.size, 0)

    def _page_with_room(self, file: StoredFile) -> PageRef | None:
        group = file.name.keep_s, file.is_tail
        last = next((r for r in reversed(self.root.pages) if (r.keep_s, r.is_tail) == group), None)
        return last if last is not None and last.file_count < MAX_PAGE_FILES else None

    def _page(self, ref: PageRef) -> Page:
        key, page = self._last_pages.get(ref.is_tail, ("", Page()))
        return page if key == ref.key else Page.unpack(self._bucket.get(ref.key), ref)

    def _with_page(self, root: Root, old: PageRef | None, page: Page) -> Root:
        """Upload a page; returns a root that has it in place of `old`."""
        new: tuple[PageRef, ...] = ()
        if page.head.files:
            data, ref = page.pack(f"{PAGES}{self.folder}/{secrets.token_hex(8)}")
            self._bucket.put(ref.key, data)
            self.heads.remember(ref, page.head)
            self._last_pages[ref.is_tail], new = (ref.key, page), (ref,)
        at = len(root.pages) if old is None else root.pages.index(old)
        pages = (*root.pages[:at], *new, *root.pages[at + 1 :])
        before = PageHead()
        if old is not None:
            self._garbage.add(old.key)
            before = self.heads.get(old)
        extents = changed_extents(root.extents, pages, before, page.head, self.heads)
        return replace(root, pages=pages, extents=extents)

    def _commit(self, root: Root) -> None:
        root = replace(
            root,
            revision=root.revision + 1,
            writer=self._token,
            next_number=self._next_number,
            unfinished=tuple(sorted(self._unfinished)),
            garbage=tuple(sorted(self._garbage)),
        )
        self.etag = self._bucket.replace(ROOTS + self.folder, pack_root(root), self.etag)
        self.root = root
        self._delete_garbage()

    def _delete_garbage(self) -> None:
        try:
            self._bucket.delete(sorted(self._garbage))
        except ObjectStoreError as error:
            self.garbage_error = error
        else:
            self.garbage_error = None
            self._garbage.clear()
