"""The footage of all other machines, as a source for `Archive`."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from kilocam.core import CameraKey, Clock, Gap, GapCause, Span, SystemClock
from kilocam.recording.footage_server.errors import InvalidResponseError
from kilocam.recording.footage_server.network import frames
from kilocam.recording.footage_server.network.machine_watcher import MachineWatcher
from kilocam.recording.footage_server.network.remote_machine import RemoteMachine
from kilocam.recording.log import (
    JITTER_TOLERANCE_US,
    CameraEntries,
    IndexEntry,
    SourceEntries,
    parse_name,
)
from kilocam.recording.log.format import RecordKind

_THREADS = 8


@dataclass(frozen=True, slots=True, kw_only=True)
class _RemoteFile(CameraEntries):
    machine: RemoteMachine
    records: Mapping[int, bytes]
    """Records that came with the entries, by offset."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Query:
    key: CameraKey
    from_us: int
    to_us: int
    outline: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class _Answer:
    files: list[_RemoteFile]
    reaches_end: bool
    """It has footage up to the end of the range, or up to now."""


class RemoteFootage:
    """A `RecordSource` over the machines of a watcher; can be used from several threads."""

    def __init__(self, watcher: MachineWatcher, clock: Clock | None = None) -> None:
        self._watcher = watcher
        self._clock = clock or SystemClock()
        self._threads = ThreadPoolExecutor(_THREADS, thread_name_prefix="remote-footage")

    def entries(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> SourceEntries:
        """See `RecordSource`.

        The machines whose maps have the range are asked first. A map is a second or two old, so the
        others are asked too if footage is missing at the end of the range.
        """
        query = _Query(key=key, from_us=from_us, to_us=to_us, outline=outline)
        machines = self._watcher.others()
        likely = [machine for machine in machines if _may_have(machine, query)]
        answers = self._ask_all(likely, query)
        if not any(answer.reaches_end for answer in answers.values()):
            answers |= self._ask_all([each for each in machines if each not in likely], query)
        away = [machine for machine in likely if machine not in answers]
        return SourceEntries(
            files=[file for answer in answers.values() for file in answer.files],
            away=[
                _away(machine, span)
                for machine in away
                for span in (machine.map.spans(key, from_us, to_us) if machine.map else ())
            ],
            unreported=[gap for machine in away if (gap := self._unreported(machine, query))],
        )

    def read(self, file: CameraEntries, entries: Sequence[IndexEntry]) -> list[bytes | None]:
        """See `RecordSource`."""
        assert isinstance(file, _RemoteFile)
        if all(entry.offset in file.records for entry in entries):
            return [file.records[entry.offset] for entry in entries]
        machine, (tenant, camera) = file.machine, file.key
        request = machine.request(
            "read", frames.pack_entries(entries), tenant=tenant, camera=camera, path=str(file.path)
        )
        try:
            if (answer := machine.ask(request)) is not None:
                return [record for record, _ in zip(frames.parts_of(answer), entries, strict=True)]
        except InvalidResponseError, ValueError:
            machine.request_failed(InvalidResponseError("its records cannot be read"))
        return [None] * len(entries)

    def extent(self, key: CameraKey) -> Span | None:
        """See `RecordSource`."""
        ranges = [
            (held.first_us, found.as_of_us if held.last_us is None else held.last_us)
            for machine in self._watcher.others()
            if (found := machine.map) and (held := found.cameras.get(key))
        ]
        if not ranges:
            return None
        return Span(start_us=min(ranges)[0], end_us=max(end_us for _, end_us in ranges))

    def keys(self) -> Sequence[CameraKey]:
        """See `RecordSource`."""
        maps = [found for machine in self._watcher.others() if (found := machine.map)]
        return sorted({key for found in maps for key in found.cameras})

    def _ask_all(
        self, machines: list[RemoteMachine], query: _Query
    ) -> dict[RemoteMachine, _Answer]:
        """Ask in parallel; machines that are away have no answer."""
        machines = [machine for machine in machines if not machine.problem]
        later = [self._threads.submit(self._ask, machine, query) for machine in machines[1:]]
        answers = [self._ask(machine, query) for machine in machines[:1]]
        answers += [each.result() for each in later]
        return {m: answer for m, answer in zip(machines, answers, strict=True) if answer}

    def _ask(self, machine: RemoteMachine, query: _Query) -> _Answer | None:
        request = machine.request(
            "entries",
            tenant=query.key.tenant,
            camera=query.key.camera,
            from_us=query.from_us,
            to_us=query.to_us,
            outline=query.outline,
        )
        if (answer := machine.ask(request)) is None:
            return None
        try:
            listed, now_us = frames.files_of(answer)
            files = [self._file(machine, query.key, file) for file in listed]
        except InvalidResponseError as error:
            machine.request_failed(error)
            return None
        end_us = min(query.to_us, now_us) - JITTER_TOLERANCE_US
        reaches_end = any(
            entry.kind == RecordKind.PIECE and entry.end_us >= end_us
            for file in reversed(files)
            for entry in reversed(file.entries)
        )
        return _Answer(files=files, reaches_end=reaches_end)

    def _file(self, machine: RemoteMachine, key: CameraKey, file: frames.ListedFile) -> _RemoteFile:
        name = parse_name(file.path.name)
        if name is None:
            raise InvalidResponseError("it lists a file of another format; upgrade Kilocam here")
        return _RemoteFile(
            key=key,
            path=file.path,
            identity=(f"{machine.name}:{file.path.parent}", *name.identity),
            epoch=file.epoch,
            entries=file.entries,
            source=self,
            machine=machine,
            records=file.records,
        )

    def _unreported(self, machine: RemoteMachine, query: _Query) -> Gap | None:
        """The time since the last map, if the machine was recording the camera then.

        It may be dead, or cut off and still recording. Only its return tells which.
        """
        found = machine.map
        held = found.cameras.get(query.key) if found else None
        if found is None or held is None or not held.is_recording:
            return None
        end_us = min(query.to_us, self._clock.wall_us())
        if max(found.as_of_us, query.from_us) >= end_us:
            return None
        return _away(machine, Span(start_us=found.as_of_us, end_us=end_us))


def _may_have(machine: RemoteMachine, query: _Query) -> bool:
    if (found := machine.map) is None:
        return True
    held = found.cameras.get(query.key)
    return held is not None and held.overlaps(query.from_us, query.to_us)


def _away(machine: RemoteMachine, span: Span) -> Gap:
    detail = f"machine {machine.name} is away: {machine.problem or 'it has just come back'}"
    return Gap(start_us=span.start_us, end_us=span.end_us, cause=GapCause.AWAY, detail=detail)
