"""Applies the retention rules to the files of one machine in the store.

The decisions and the rewriting are those of the disks (`record.maintain`). Only pages that are due
are read, and only files that are due are touched.
"""

import logging
import shutil
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from kilocam.core import DAY_US, CameraKey
from kilocam.core.types.retention_rule import FootageParts
from kilocam.recording.log import FileName, FormatError, origin_of, parse_name, read_contents
from kilocam.recording.log.maintain.retention_policy import (
    EventTimeSource,
    RetentionPolicy,
    RewritePlan,
    plan_rewrite,
)
from kilocam.recording.object_store.bucket import Bucket
from kilocam.recording.object_store.catalogue.describe import describe
from kilocam.recording.object_store.catalogue.format import (
    PageHead,
    PageRef,
    StoredFile,
    camera_key,
)
from kilocam.recording.object_store.catalogue.writer import CatalogueWriter
from kilocam.recording.object_store.errors import ObjectMissing
from kilocam.recording.object_store.local_files import LocalFiles
from kilocam.recording.object_store.parts import download, part_keys

_REWRITES_A_PASS = 8
"""Then deletions come first again."""
_STUCK_RETRY_US = DAY_US
"""For a file that cannot be thinned: damaged, or without its key. Each attempt is a download."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Thinning:
    """What rewriting needs."""

    rewrite: Callable[[Path, RewritePlan], Path]
    """`rewrite_file` with a cutter and the keys."""
    events: EventTimeSource | None
    work_dir: Path
    """Has one file at a time, in its old and its new version."""


class StoredExpiry:
    """For one thread. Files that `local` has are not downloaded."""

    def __init__(
        self, writer: CatalogueWriter, bucket: Bucket, thinning: Thinning, local: LocalFiles
    ) -> None:
        self._writer = writer
        self._bucket = bucket
        self._thinning = thinning
        self._local = local
        self._policy: RetentionPolicy | None = None
        self._page_due: dict[str, int] = {}
        self._freed: set[str] = set()
        """Pages whose files `free_space` has deleted."""
        self._postponed: dict[str, int] = {}
        """Files that are due and had to stay, with the time of the next attempt."""

    def run_once(self, policy: RetentionPolicy, now_us: int) -> bool:
        """Delete and thin what is due; True if more is. Raises `ObjectStoreError`, `OSError`."""
        if policy != self._policy:
            self._policy, self._page_due, self._postponed = policy, {}, {}
        pages = self._writer.open().pages
        self._page_due = {
            page.key: self._page_due.get(page.key) or _earliest_due(policy, page) for page in pages
        }
        self._postponed = {key: at for key, at in self._postponed.items() if at >= now_us}
        rewrites: list[tuple[StoredFile, RewritePlan]] = []
        for page in pages:
            if self._page_due[page.key] < now_us and (head := self._writer.head(page)):
                self._page_due[page.key] = self._expire(head, policy, now_us, rewrites)
        for file, plan in rewrites:
            self._thin(file, plan, now_us)
        return len(rewrites) == _REWRITES_A_PASS

    def free_space(self, pages: Sequence[PageRef], policy: RetentionPolicy, now_us: int) -> None:
        """Delete expired files without changing the catalogue, which a full store refuses."""
        self._freed &= {page.key for page in pages}
        for page in pages:
            if page.key in self._freed or _earliest_due(policy, page) >= now_us:
                continue
            head = self._writer.heads.get(page)
            expired = [
                file
                for number, file in enumerate(head.files)
                if file.name.age_from_us + _longest_us(policy, file.name, _contents(head, number))
                < now_us
            ]
            self._bucket.delete([key for f in expired for key in part_keys(f.key, f.size)])
            if len(expired) == page.file_count:
                self._freed.add(page.key)

    def _expire(
        self,
        head: PageHead,
        policy: RetentionPolicy,
        now_us: int,
        rewrites: list[tuple[StoredFile, RewritePlan]],
    ) -> int:
        """Delete the expired files of a page and plan rewrites; returns when it is due again."""
        expired: list[StoredFile] = []
        # Files with the same contents change first, and end, at the same ages.
        ages: dict[str, tuple[int, int]] = {}
        dues: list[int] = []
        for number, file in enumerate(head.files):
            name, digits = file.name, head.contents[number]
            if digits not in ages:
                contents = _contents(head, number)
                longest_us = _longest_us(policy, name, contents)
                ages[digits] = policy.next_due(name, contents) - name.age_from_us, longest_us
            due_us = max(name.age_from_us + ages[digits][0], self._postponed.get(file.key, 0))
            if name.age_from_us + ages[digits][1] < now_us:
                expired.append(file)
            elif due_us < now_us and len(rewrites) < _REWRITES_A_PASS:
                events = self._thinning.events
                plan = plan_rewrite(name, _contents(head, number), policy, now_us, events)
                if plan.changes:
                    rewrites.append((file, plan))
                else:
                    due_us = self._postponed[file.key] = plan.due_us
            dues.append(min(due_us, name.age_from_us + ages[digits][1]))
        if expired:
            self._writer.remove(expired)
        return min(dues, default=now_us)

    def _thin(self, file: StoredFile, plan: RewritePlan, now_us: int) -> None:
        work_dir = self._thinning.work_dir
        shutil.rmtree(work_dir, ignore_errors=True)
        work_dir.mkdir(parents=True, mode=0o700)
        try:
            new = self._from_disk(file, plan) or self._from_store(file, plan)
            if new is None:
                self._postponed[file.key] = now_us + _STUCK_RETRY_US
            else:
                replace_stored(self._writer, file, new)
        except (FormatError, ObjectMissing) as error:
            self._postponed[file.key] = now_us + _STUCK_RETRY_US
            _log.warning(
                "object %s cannot be thinned and stays until all of it has expired: %s",
                file.key,
                error.reason if isinstance(error, FormatError) else error,
            )
        finally:
            shutil.rmtree(work_dir, ignore_errors=True)

    def _from_disk(self, file: StoredFile, plan: RewritePlan) -> Path | None:
        """The new version from a local file, which may have been thinned already."""
        for local in () if file.is_tail else self._local.versions_of(file.identity):
            with suppress(OSError, FormatError):
                if origin_of(local.path) != file.identity or self._local.awaits_erasure(local):
                    continue
                copy = self._thinning.work_dir / local.path.name
                if read_contents(local.path) == plan.contents:
                    return Path(shutil.copyfile(local.path, copy))
                if local.name == file.name:
                    new = self._thinning.rewrite(Path(shutil.copyfile(local.path, copy)), plan)
                    return None if new == copy else new
        return None

    def _from_store(self, file: StoredFile, plan: RewritePlan) -> Path | None:
        copy = download_file(self._bucket, file, self._thinning.work_dir)
        new = self._thinning.rewrite(copy, plan)
        return None if new == copy else new


def download_file(bucket: Bucket, file: StoredFile, folder: Path) -> Path:
    """Copy a stored file into a folder."""
    copy = folder / file.file_name
    with copy.open("wb") as opened:
        download(bucket, file.key, file.size, opened.fileno())
    return copy


def replace_stored(writer: CatalogueWriter, old: StoredFile, new: Path) -> None:
    """Put a rewritten file in the place of a stored one."""
    name = parse_name(new.name)
    assert name is not None
    with new.open("rb") as opened:
        description = describe(opened.fileno(), name)
        if not description.contents:
            writer.remove([old])
            return
        file = replace(description.file, is_tail=old.is_tail, source_end=old.source_end)
        writer.add(opened.fileno(), replace(description, file=file), old)


def _contents(head: PageHead, number: int) -> dict[CameraKey, FootageParts]:
    stored = head.contents_of(number)
    return {camera_key(camera): FootageParts(parts) for camera, parts in stored.items()}


def _longest_us(policy: RetentionPolicy, name: FileName, cameras: Iterable[CameraKey]) -> int:
    return max((policy.rule_of(key, name).longest_us for key in cameras), default=0)


def _earliest_due(policy: RetentionPolicy, page: PageRef) -> int:
    """No file of a page ends before the page begins."""
    name = FileName(created_us=0, recorder="", keep_s=page.keep_s, last_us=page.age_from_us[0])
    return policy.earliest_due(name)
