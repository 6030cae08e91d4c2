"""The work of one recording machine in the store: copy, report, and apply the retention rules.

Each task is a blocking method for a thread of its own, so that a large upload delays no tail.
"""

import re
import secrets
import shutil
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import filterfalse, islice
from pathlib import Path

from kilocam.core import HOUR_US, Clock
from kilocam.core.files import write_atomic
from kilocam.core.settings import StorageSettings
from kilocam.recording.log import FileName, RetentionClock, RetentionPolicy
from kilocam.recording.object_store.catalogue.format import FOOTAGE, ROOTS, PageRef, Root
from kilocam.recording.object_store.catalogue.heads import PageHeads
from kilocam.recording.object_store.catalogue.reader import CatalogueReader
from kilocam.recording.object_store.catalogue.writer import CatalogueWriter
from kilocam.recording.object_store.copier import FileCopier, TailCopier
from kilocam.recording.object_store.errors import (
    CatalogueDamaged,
    ObjectChanged,
    ObjectMissing,
    ObjectStoreError,
)
from kilocam.recording.object_store.expiry import StoredExpiry, Thinning
from kilocam.recording.object_store.health import CopyHealth
from kilocam.recording.object_store.local_files import Backlog, LocalFiles
from kilocam.recording.object_store.opening import open_bucket
from kilocam.recording.types.erasures import NO_ERASURES, ErasureList

GONE_AFTER_US = HOUR_US
"""Then another machine applies the rules to the files of a silent one. Clocks differ by less."""
_CATALOGUE_TIMEOUT_S = 20.0
_PART_TIMEOUT_S = 600.0
"""Four parts at once need a link of about 1 Mbit/s."""
_FILES_A_PASS = 16
_UNREADABLE_RETRY_US = 60_000_000
_FOLDER = re.compile(r"[a-z0-9-]{1,80}")


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreMachine:
    """This machine, as far as the store needs it."""

    name: str
    paths: Sequence[Path]
    state_dir: Path
    policy: Callable[[], RetentionPolicy | None]
    """Reads the rules of all cameras; None while they are unknown, and nothing is deleted."""
    thinning: Thinning
    erasures: ErasureList = NO_ERASURES
    """Footage of these times is not copied."""


class StoreService:
    """`copy`, `copy_tails`, `report`, `measure` and `expire` are the tasks, for `attempt`."""

    def __init__(
        self, storage: StorageSettings, machine: StoreMachine, clock: Clock, *, retries: int = 2
    ) -> None:
        """Prepare the tasks without any request; a request that fails is repeated `retries` times.

        Raises:
            OSError: the state directory cannot be written.
        """
        self.bucket, self.uploads = (
            open_bucket(storage, machine.state_dir, timeout_s=each, retries=retries, may_mark=True)
            for each in (_CATALOGUE_TIMEOUT_S, _PART_TIMEOUT_S)
        )
        self._machine = machine
        self._clock = clock
        self._heads = PageHeads(self.bucket)
        self._policy: RetentionPolicy | None = None
        self._unreadable: dict[Path, tuple[int, OSError]] = {}
        self._gone: dict[str, tuple[CatalogueWriter, StoredExpiry]] = {}
        self._repaired: set[str] = set()
        """Folders without a root that were looked at."""
        self._deleted_of_others = 0
        self._reads_ranges = False
        self._retention_clock = RetentionClock(clock)
        with suppress(OSError):
            self._retention_clock.restore((machine.state_dir / "clock").read_bytes())
        new_root = Root(id="", machine=machine.name, alive_us=clock.wall_us())
        self.catalogue = CatalogueReader(self.bucket, machine.state_dir)
        self.health = CopyHealth(str(self.bucket.url), clock)
        self.local = LocalFiles(machine.paths, clock, self._is_due, machine.erasures)
        self.backlog = Backlog()
        self.free_bytes: int | None = None
        """Of the store; None if it does not tell, or does not answer."""
        self._writer, self._expiry = self._maintainer(_own_folder(machine), new_root)
        self._files = FileCopier(self._writer, self._other_pages, clock)
        self._tails = TailCopier(self._writer, storage.copy_every, clock, machine.erasures)
        self.running_tasks: set[object] = set()
        """An object for each call of `attempt` that has not returned."""
        self._repairing = threading.Lock()
        shutil.rmtree(machine.thinning.work_dir, ignore_errors=True)  # a killed process has left it

    @property
    def copied_files(self) -> int:
        """Sealed files copied by this process."""
        return self._files.copied_files

    @property
    def copied_bytes(self) -> int:
        """Bytes of sealed files and tails copied by this process."""
        return self._files.copied_bytes + self._tails.copied_bytes

    @property
    def waiting_bytes(self) -> int:
        """Sealed files without a copy, and the records of open files that no tail has."""
        backlog = self.backlog
        rests = (size - self._tails.copied_end(file) for file, size in backlog.open_sizes.items())
        return backlog.size + sum(max(rest, 0) for rest in rests)

    @property
    def waiting_files(self) -> int:
        """Sealed files without a copy, and open files."""
        backlog = self.backlog
        return len(backlog.files) + len(backlog.open_sizes)

    @property
    def writers(self) -> list[CatalogueWriter]:
        """The catalogue of this machine, and those of gone machines that it maintains."""
        return [self._writer, *(writer for writer, _ in list(self._gone.values()))]

    @property
    def deleted_bytes(self) -> int:
        """Bytes that this process has removed by the rules."""
        return self._deleted_of_others + sum(writer.deleted_bytes for writer in self.writers)

    @property
    def stored_bytes(self) -> int | None:
        """The footage of all machines; None before the store has answered."""
        return sum(root.size for root in self._roots()) if self._writer.root.id else None

    def stored_times(self) -> tuple[int, int] | None:
        """The first moment in the store, and when the last has expired; None without footage."""
        pages = [page for root in self._roots() for page in root.pages]
        if not pages:
            return None
        rules = self._policy.cameras.values() if self._policy else ()
        longest_us = max(
            (*(page.keep_s * 1_000_000 for page in pages), *(rule.longest_us for rule in rules))
        )
        firsts, lasts = zip(*(page.age_from_us for page in pages), strict=True)
        return min(firsts), max(lasts) + longest_us

    def _roots(self) -> list[Root]:
        own = {writer.folder: writer.root for writer in self.writers if writer.root.id}
        return list({**self.catalogue.known(), **own}.values())

    def attempt(self, task: Callable[[], bool]) -> bool | None:
        """Run a task; returns whether it has more to do, or None if it failed."""
        self.running_tasks.add(running := object())
        try:
            try:
                has_more = task()
            except ObjectChanged, ObjectMissing:  # another machine was faster
                has_more = task()
        except ObjectStoreError as error:
            self.health.failed(task.__name__, str(error))
        except OSError as error:
            place = error.filename or self._machine.state_dir
            cause = f"object store {self.bucket.url}: {place}: {error.strerror}; check that disk"
            self.health.failed(task.__name__, cause)
        except Exception as error:  # noqa: BLE001 - edge of a task; the others must continue
            cause = f"object store {self.bucket.url}: internal error {error!r}; report it"
            self.health.failed(task.__name__, cause, error)
        else:
            self.health.succeeded(task.__name__)
            return has_more
        finally:
            self.running_tasks.remove(running)
        return None

    def scan(self) -> None:
        """Look at the disks; this needs no store."""
        self.backlog = self.local.scan(self._writer.root.id)
        free_bytes = self.local.free_bytes() if self.backlog.files else 0
        self.health.update(self.backlog, free_bytes, self.local.loss)

    def copy(self) -> bool:
        """Copy sealed files, oldest first."""
        files = self.local.scan(self._writer.open().id).files
        if not self._reads_ranges:  # a copy that cannot be played must not replace a local file
            self.bucket.get_range(ROOTS + self._writer.folder, 1, 2)
            self._reads_ranges = True
        self._writer.delete_garbage()
        now = self._clock.monotonic_us()
        self._unreadable = {path: each for path, each in self._unreadable.items() if each[0] > now}
        ready = [file for file in files if file.path not in self._unreadable]
        ready = list(islice(filterfalse(self.local.awaits_erasure, ready), _FILES_A_PASS + 1))
        self._writer.abandon_uploads({file.path.name for file in files})
        for file in ready[:_FILES_A_PASS]:
            try:
                with suppress(FileNotFoundError):  # the next scan says whether that is a loss
                    self._files.copy(file)
                    self.local.copied(file)
            except OSError as error:
                error.filename = str(file.path)
                self._unreadable[file.path] = now + _UNREADABLE_RETRY_US, error
        has_more = len(ready) > _FILES_A_PASS
        if self._unreadable and not has_more:
            raise next(iter(self._unreadable.values()))[1]
        if (undeleted := self._writer.garbage_error) and not has_more:
            raise ObjectStoreError(f"{undeleted}. Copies arrive, but nothing is deleted there")
        return has_more

    def copy_tails(self) -> bool:
        """Copy the newest records of open files."""
        self._tails.run_once(self.local.open_files())
        return False

    def report(self) -> bool:
        """Write the root, so that other machines know that this one lives."""
        self._writer.report(self._clock.wall_us())
        return False

    def measure(self) -> bool:
        """Ask for the free space. This also notices a share that is gone while nothing waits."""
        try:
            self.free_bytes = self.bucket.free_bytes()
        except ObjectStoreError:
            self.free_bytes = None
            raise
        return False

    def expire(self) -> bool:
        """Apply the rules to this machine's files, and to those of machines that are gone."""
        self._policy = policy = self._machine.policy()
        roots = self.repaired_roots()
        newest = (page.age_from_us[1] for root in roots.values() for page in root.pages)
        now = self._retention_clock.tick(max(newest, default=None))
        with suppress(OSError):
            state = self._retention_clock.saved_state()
            write_atomic(self._machine.state_dir / "clock", state, durable=False)
        if policy is None:
            return False
        try:
            return self._apply_rules(roots, policy, now)
        except ObjectChanged, ObjectMissing:
            raise
        except ObjectStoreError:
            # Expired files may go at any time, so this needs no agreement with other machines.
            with suppress(ObjectStoreError):
                pages = [page for root in roots.values() for page in root.pages]
                self._expiry.free_space(pages, policy, now)
            raise

    def repaired_roots(self) -> Mapping[str, Root]:
        """All roots. One that is lost is made again, as its machine may never return to do it."""
        with self._repairing:
            return self._repair_roots()

    def _repair_roots(self) -> Mapping[str, Root]:
        folders = self.bucket.folders(FOOTAGE)  # first: a machine writes its root before files
        roots = self.catalogue.refresh()
        lost = folders - roots.keys() - self._repaired - {self._writer.folder}
        for folder in filter(_FOLDER.fullmatch, lost):
            error = self.catalogue.unreadable.get(folder)
            is_newer = error is not None and not isinstance(error, CatalogueDamaged)
            if not is_newer and self.bucket.list(f"{FOOTAGE}{folder}/"):
                self._maintainer(folder, Root(id="", machine=folder.rpartition("-")[0]))[0].open()
                roots = self.catalogue.refresh()
            self._repaired.add(folder)
        self._repaired -= {folder for folder, root in roots.items() if root.pages}
        return roots

    def _apply_rules(self, roots: Mapping[str, Root], policy: RetentionPolicy, now: int) -> bool:
        has_more = self._expiry.run_once(policy, now)
        self._adopt(roots, now)
        for folder, (writer, expiry) in self._gone.items():
            if self.catalogue.etag(folder) != writer.etag:
                writer.invalidate()
            if writer.open().alive_us < now - GONE_AFTER_US:
                writer.delete_garbage()
                writer.abandon_uploads()
                self._remove_needless_tails(writer)
                has_more |= expiry.run_once(policy, now)
                writer.delete_if_empty()
        return has_more

    def find_adoptable(self, roots: Mapping[str, Root], since_us: int) -> dict[str, Root]:
        """The roots of machines that have been silent since a time, if this one stands in.

        Of the living machines, the first by name does so for all.
        """
        own = self._writer.folder
        silent = {n: root for n, root in roots.items() if root.alive_us < since_us and n != own}
        return silent if min({own, *roots.keys() - silent.keys()}) == own else {}

    def _adopt(self, roots: Mapping[str, Root], now_us: int) -> None:
        adopted = self.find_adoptable(roots, now_us - GONE_AFTER_US)
        self._deleted_of_others += sum(
            self._gone[folder][0].deleted_bytes for folder in self._gone.keys() - adopted
        )
        self._gone = {
            folder: self._gone.get(folder) or self._maintainer(folder, roots[folder])
            for folder in sorted(adopted)
        }

    def _remove_needless_tails(self, writer: CatalogueWriter) -> None:
        """The disk of a gone machine may have been copied by another one."""
        roots = [root for name, root in self.catalogue.known().items() if name != writer.folder]
        whole = [page for root in roots for page in root.pages if not page.is_tail]
        for page in writer.open().pages:
            if page.is_tail and (head := writer.head(page)):
                needless = [tail for tail in head.files if self._heads.find(whole, tail.identity)]
                if needless:
                    writer.remove(needless)

    def writer_of(self, folder: str, root: Root) -> CatalogueWriter:
        """A new writer for the folder of any machine; it makes no request until it is used."""
        return CatalogueWriter(self.bucket, self.uploads, folder, root, self._heads)

    def _maintainer(self, folder: str, root: Root) -> tuple[CatalogueWriter, StoredExpiry]:
        writer = self.writer_of(folder, root)
        return writer, StoredExpiry(writer, self.uploads, self._machine.thinning, self.local)

    def _other_pages(self) -> Iterator[PageRef]:
        for folder, root in self.catalogue.refresh().items():
            if folder != self._writer.folder:
                yield from (page for page in root.pages if not page.is_tail)

    def _is_due(self, name: FileName) -> bool:
        policy = self._policy or RetentionPolicy()
        return policy.earliest_due(name) < self._clock.wall_us()


def _own_folder(machine: StoreMachine) -> str:
    """The machine's name in keys. Its random part keeps two machines with one name apart."""
    file = machine.state_dir / "folder"
    with suppress(FileNotFoundError):
        if _FOLDER.fullmatch(folder := file.read_text(errors="replace").strip()):
            return folder
    folder = f"{re.sub('[^a-z0-9]+', '-', machine.name.lower())[:63]}-{secrets.token_hex(4)}"
    machine.state_dir.mkdir(parents=True, exist_ok=True)
    write_atomic(file, folder + "\n")
    return folder
