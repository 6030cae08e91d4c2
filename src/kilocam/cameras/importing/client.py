"""The API's side of an import. It keeps no state: the id of an upload names its machine."""

import contextlib
import hashlib
import secrets
from collections.abc import AsyncIterable, Callable, Iterable, Mapping

from kilocam.cameras.importing.errors import (
    ImportUnavailable,
    NoRoomForImport,
    UploadNotFound,
    missing_upload,
)
from kilocam.cameras.importing.messages import (
    AskHost,
    HostAnswer,
    HostRequest,
    ImportReport,
    ShiftTrial,
    UploadedFile,
    VideoFacts,
)
from kilocam.core import CameraKey, Span, group_values

_PART_BYTES = 768 << 10
"""A request to a footage server has 1 MiB at most."""
_PREFIX_LENGTH = 8
_NO_HOST = "no machine with the role recorder answers: check the machines, and try again"


class ImportClient:
    """Reaches the `ImportHost` of each machine, by name. Methods raise `ImportingError`."""

    def __init__(self, hosts: Callable[[], Mapping[str, AskHost]]) -> None:
        self._hosts = hosts
        self._able = ""
        """The host that answered last. It is asked first."""

    async def largest_upload(self, tenant: str) -> int:
        """The size of the largest file for which a machine has room."""
        found, request = [], HostRequest(action="room", tenant=tenant)
        failure = ImportUnavailable(_NO_HOST)
        for name in self._hosts():
            try:
                found.append((await self._ask(_prefix(name), request)).room_bytes)
            except ImportUnavailable as error:
                failure = error
        if not found:
            raise failure
        return max(found)

    async def create(self, tenant: str, name: str, size: int, fps: float | None) -> UploadedFile:
        """Reserve space. A tenant's uploads go to the same machine, while it takes them."""
        failures: list[Exception] = []
        for host in self._hosts_for(tenant):
            file = UploadedFile(id=_prefix(host) + secrets.token_hex(12), name=name, fps=fps)
            request = HostRequest(action="create", tenant=tenant, file=file, size=size)
            try:
                await self._ask(file.id, request)
            except (NoRoomForImport, ImportUnavailable) as error:
                failures.append(error)
            else:
                return file
        raise failures[0] if failures else ImportUnavailable(_NO_HOST)

    async def send(self, tenant: str, file: UploadedFile, body: AsyncIterable[bytes]) -> VideoFacts:
        """Store the bytes of an upload, and describe it."""
        request, waiting = HostRequest(action="write", tenant=tenant, file=file), bytearray()
        async for chunk in body:
            waiting += chunk
            while len(waiting) >= _PART_BYTES:
                await self._ask(file.id, request, bytes(waiting[:_PART_BYTES]))
                del waiting[:_PART_BYTES]
                request.offset += _PART_BYTES
        if waiting:
            await self._ask(file.id, request, bytes(waiting))
        request = HostRequest(action="describe", tenant=tenant, file=file)
        while (facts := (await self._ask(file.id, request)).facts) is None:
            pass  # the host waits before it answers
        return facts

    async def keep(self, tenant: str, file: UploadedFile) -> None:
        """Complete an upload."""
        await self._ask(file.id, HostRequest(action="keep", tenant=tenant, file=file))

    async def find(self, tenant: str, ids: Iterable[str]) -> list[UploadedFile]:
        """Complete uploads; raises `NoRoomForImport` if the log cannot take them."""
        found = []
        for some in _by_host(ids):
            request = HostRequest(action="find", tenant=tenant, ids=some)
            found += (await self._ask(some[0], request)).files
        return found

    async def store(
        self,
        key: CameraKey,
        starts: Mapping[str, int],
        operation: str,
        progress: Callable[[float], None],
    ) -> ImportReport:
        """Put uploads into the log, each at its start."""
        report, groups = ImportReport(), _by_host(sorted(starts, key=starts.__getitem__))
        for number, some in enumerate(groups):
            request = HostRequest(
                action="store",
                tenant=key.tenant,
                camera=key.camera,
                operation=operation,
                starts={each: starts[each] for each in some},
                report=report,
            )
            while (answer := await self._ask(some[0], request)).report is None:
                progress((number + (answer.progress or 0)) / len(groups))
            report = answer.report
        return report

    async def delete(self, tenant: str, ids: Iterable[str], operation: str = "") -> None:
        """Delete uploads, and stop their operation's worker. On a silent machine they expire."""
        for some in _by_host(ids):
            request = HostRequest(action="delete", tenant=tenant, ids=some, operation=operation)
            with contextlib.suppress(UploadNotFound, ImportUnavailable):
                await self._ask(some[0], request)

    async def find_stored(
        self, key: CameraKey, spans: Mapping[str, Span], operation: str
    ) -> list[Span]:
        """What a stopped import has left in the log; `spans` has the time of each upload."""
        found = []
        for some in _by_host(spans):
            request = HostRequest(
                action="stored",
                tenant=key.tenant,
                camera=key.camera,
                operation=operation,
                spans=[spans[each] for each in some],
            )
            while (report := (await self._ask(some[0], request)).report) is None:
                pass  # the host waits before it answers
            found += report.imported
        return found

    async def try_shift(self, request: HostRequest) -> ShiftTrial:
        """What `shift` would meet; raises `NoRoomForImport` if the log cannot take the copy."""
        request = request.model_copy(update={"action": "try_shift"})
        while (trial := (await self._ask_any(request)).trial) is None:
            pass  # the host waits before it answers
        return trial

    async def shift(self, request: HostRequest, progress: Callable[[float], None]) -> ImportReport:
        """Copy imported footage to another time."""
        while (answer := await self._ask_any(request)).report is None:
            progress(answer.progress or 0)
        return answer.report

    async def _ask_any(self, request: HostRequest) -> HostAnswer:
        """Each machine reads all footage, so any that answers can do it."""
        failure = ImportUnavailable(_NO_HOST)
        for host in sorted(self._hosts_for(request.tenant), key=lambda each: each != self._able):
            try:
                answer = await self._ask(_prefix(host), request)
            except ImportUnavailable as error:
                failure = error
            else:
                self._able = host
                return answer
        raise failure

    def _hosts_for(self, tenant: str) -> list[str]:
        return sorted(self._hosts(), key=lambda each: _prefix(f"{tenant}/{each}"))

    async def _ask(self, id_: str, request: HostRequest, body: bytes = b"") -> HostAnswer:
        if not (hosts := self._hosts()):
            raise ImportUnavailable(_NO_HOST)
        for name, ask in hosts.items():
            if id_.startswith(_prefix(name)):
                return (await ask(request, body)).checked()
        raise missing_upload(id_)


def _prefix(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()[:_PREFIX_LENGTH]


def _by_host(ids: Iterable[str]) -> list[list[str]]:
    groups = group_values((each[:_PREFIX_LENGTH], each) for each in ids)
    return list(groups.values())
