"""Masks for callers: viewers and everybody outside do not see hidden areas, operators do."""

import asyncio
import json
import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from kilocam.core import CameraKey, KilocamError, redact_url_paths
from kilocam.core.background import wait_for_event
from kilocam.core.failures import task_failure
from kilocam.core.files import write_atomic
from kilocam.core.types.camera_rules import REDACT_ALL, Redactions
from kilocam.core.types.turned_away import TurnedAway, drawn_masks, turned_away_times
from kilocam.fleet import FleetNotFound
from kilocam.fleet.access import Caller, Problem, sees_unmasked
from kilocam.fleet.access.added_masks import added_masks
from kilocam.fleet.access.added_turns import AddedTurns, join_added_masks
from kilocam.recording.playback import UNALTERED_VIEW, UNMASKED_VIEW, ViewOptions, masked_view
from kilocam.recording.types.sub_streams import camera_of

FRESH_S = 2.0
"""A new mask applies after this time at the latest, also if another process stored it."""
_REFRESH_TIMEOUT_S = 1.0
"""Time to wait for the database if masks are cached."""
_FIRST_TIMEOUT_S = 5.0
"""Time to wait for the database if nothing is cached."""
_RETRY_S = 5.0
_READ_ALL_S = 60.0
_MAX_CACHED = 20_000
_TURNED_AWAY = "turned_away"
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class _CachedMasks:
    hidden: Redactions
    until_s: float


class IncompleteMasks(dict[CameraKey, Redactions]):
    """A result for "all masks" that lacks the tenants whose shard is down."""


def redact_urls_for(caller: Caller, text: str) -> str:
    """`text` for a caller. Viewers get no URL paths, since a full URL shows the camera unmasked."""
    return text if sees_unmasked(caller) else redact_url_paths(text)


class MaskAccess:
    """Caches masks, so that they apply while the database does not answer.

    Args:
        ask: reads the masks of a tenant's camera; raises `FleetUnavailable`.
        file: stores the masks for a start without the database.
        turns: at a site, tells when the masks of the central server did not fit.

    Attributes:
        share: tells other API servers that a camera's masks have changed.
    """

    def __init__(
        self,
        ask: Callable[[str, str], Awaitable[Redactions]],
        file: Path | None = None,
        turns: AddedTurns | None = None,
    ) -> None:
        self._turns = turns
        self._read_masks = ask
        self._file = file
        self._cache: dict[CameraKey, _CachedMasks] = {}
        self._reads: dict[CameraKey, asyncio.Task[None]] = {}
        self._stored: dict[str, Redactions] = {}
        self._is_stored = True
        """Whether the file on disk has the current masks."""
        self._default: Redactions = ()
        """The masks assumed for a camera that is neither in the cache nor in the file: none or, if
        the file is damaged, the whole picture."""
        try:
            if file is not None and file.exists():
                self._stored = _read(file)
        except (OSError, ValueError, TypeError, AttributeError) as error:
            self._default = REDACT_ALL
            _log.error(
                "%s cannot be read: viewers see no pictures until the database answers: %s",
                file,
                error,
            )
        self._write_lock = asyncio.Lock()
        self._is_outdated = asyncio.Event()
        self.share: Callable[[CameraKey], Awaitable[None]] | None = None

    async def run(self, read_all: Callable[[], Awaitable[Mapping[CameraKey, Redactions]]]) -> None:
        """Read all masks regularly, also those of cameras that nobody watches, until cancelled."""
        while True:
            self._is_outdated.clear()
            before = dict(self._cache)
            try:
                for key, hidden in (found := await read_all()).items():
                    if self._cache.get(key) is not before.get(key):
                        continue  # a newer answer is cached
                    await self._store(key, hidden)
                if self._default and not isinstance(found, IncompleteMasks):
                    self._default = ()
                    await self._write_file()
            except KilocamError as error:
                _log.info("masks cannot be read now, the cached ones still apply: %s", error)
            await wait_for_event(self._is_outdated, _READ_ALL_S)

    async def reload_all(self) -> None:
        """Let `run` read all masks now."""
        self._is_outdated.set()

    async def view_for(self, caller: Caller, key: CameraKey) -> ViewOptions:
        """The caller's view of a camera."""
        if caller.sees_behind_masks(key.camera):
            return (
                UNMASKED_VIEW
                if await self.masks(key, first_s=_REFRESH_TIMEOUT_S)
                else UNALTERED_VIEW
            )
        return masked_view(await self.masks(key))

    async def hidden(self, caller: Caller, key: CameraKey) -> Redactions:
        """The masks that apply to a caller; none for operators."""
        return () if caller.sees_behind_masks(key.camera) else await self.masks(key)

    def partly_masked_cameras(self, caller: Caller) -> list[str]:
        """Cameras with masks that apply to the caller, as far as they are known here."""
        if sees_unmasked(caller):
            return []
        owned = f"{caller.tenant}/"
        names = dict.fromkeys([*self._stored, *map(str, added_masks())])
        return [name.removeprefix(owned) for name in names if name.startswith(owned)]

    def known_masks(self, tenant: str, cameras: Iterable[str]) -> dict[str, Redactions]:
        """The masks of some cameras, also of removed ones, from memory."""
        return {each: self._stored.get(f"{tenant}/{each}", self._default) for each in cameras}

    async def check_view(self, caller: Caller, key: CameraKey, view: ViewOptions) -> None:
        """Raise 409 if the caller's masks changed since `view` was made; for long responses."""
        if await self.hidden(caller, key) != view.hidden:
            raise Problem(409, "changed", "the masks of the camera have changed")

    async def masks(self, key: CameraKey, *, first_s: float = _FIRST_TIMEOUT_S) -> Redactions:
        """The masks of a camera; the cached ones if the database does not answer.

        `first_s`: how long to wait if nothing is cached.
        """
        key = camera_of(key)  # links to segments of a sub stream end when the camera gets masks
        times = await self._turns.times(key) if self._turns else ()
        cached = self._cache.get(key)
        if cached is None or time.monotonic() >= cached.until_s:
            await self._refresh(key, cached, _REFRESH_TIMEOUT_S if cached else first_s)
        return join_added_masks(key, self._cache[key].hidden, times)

    async def refresh(self, key: CameraKey) -> None:
        """Apply a change of a camera's masks, on all API servers."""
        await self.reload(key)
        if self.share is not None:
            await self.share(key)

    async def reload(self, key: CameraKey) -> None:
        """Read the masks of a camera again."""
        if self._turns:
            await self._turns.expire(key)
        if task := self._reads.get(key):  # it may have read the masks before the change
            await asyncio.wait({task}, timeout=_FIRST_TIMEOUT_S)
        self._cache.pop(key, None)
        await self.masks(key)

    async def _refresh(self, key: CameraKey, cached: _CachedMasks | None, wait_s: float) -> None:
        """Read the masks; an answer after the timeout is cached for the next call."""
        task = self._reads.get(key)
        if task is None:
            task = self._reads[key] = asyncio.create_task(self._update(key))
            task.add_done_callback(lambda _: self._reads.pop(key, None))
        await asyncio.wait({task}, timeout=wait_s)
        if self._cache.get(key, cached) is cached:  # or removed by `refresh`
            hidden = cached.hidden if cached else self._stored.get(str(key), self._default)
            self._cache[key] = _CachedMasks(hidden, time.monotonic() + _RETRY_S)

    async def _update(self, key: CameraKey) -> None:
        try:
            hidden = await self._read_masks(key.tenant, key.camera)
        except FleetNotFound:  # the tenant has footage, but no rules
            hidden = ()
        except KilocamError:
            return  # mostly `FleetUnavailable`: the cached masks still apply
        await self._store(key, hidden)

    async def _store(self, key: CameraKey, hidden: Redactions) -> None:
        if len(self._cache) >= _MAX_CACHED:
            self._cache.clear()
        self._cache[key] = _CachedMasks(hidden, time.monotonic() + FRESH_S)
        name = str(key)
        if self._stored.get(name, ()) == hidden and self._is_stored:
            return
        self._stored.pop(name, None)
        if hidden:
            self._stored[name] = hidden
        await self._write_file()

    async def _write_file(self) -> None:
        """Write the masks to their file, for a start without the database.

        A damaged file stays until all masks are known again, or the next start would lack some.
        """
        if self._file is not None and not self._default:
            async with self._write_lock:
                failure = task_failure("storing the copy of masks", "disks")
                try:
                    await asyncio.to_thread(write_atomic, self._file, _format(self._stored))
                    self._is_stored = True
                    failure.clear()
                except OSError as error:
                    failure.report(f"{self._file}: {error.strerror}; free disk space there")
                    if self._is_stored:
                        text = "masks cannot be stored for a start without the database: %s"
                        _log.error(text, error)
                    self._is_stored = False


def _read(file: Path) -> dict[str, Redactions]:
    return {name: _parse(hidden) for name, hidden in json.loads(file.read_text()).items()}


def _parse(stored: list[Any]) -> Redactions:  # `Any`: JSON
    turned = [each for each in stored if isinstance(each, dict) and _TURNED_AWAY in each]
    drawn = _drawn_format().validate_python([each for each in stored if each not in turned])
    return (*drawn, *(TurnedAway(each[_TURNED_AWAY]) for each in turned))


def _format(masks: Mapping[str, Redactions]) -> str:
    def to_json(hidden: Redactions) -> list[object]:
        times = turned_away_times(hidden)
        drawn = _drawn_format().dump_python(drawn_masks(hidden), mode="json")
        return [*drawn, *([{_TURNED_AWAY: times}] if times else [])]

    return json.dumps({name: to_json(hidden) for name, hidden in masks.items()})


@cache
def _drawn_format() -> TypeAdapter[Redactions]:
    """The JSON format of drawn masks in the file, which includes a `RotatedMask`'s history."""
    return TypeAdapter(Redactions)
