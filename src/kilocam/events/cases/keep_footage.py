"""The kind `keep_footage`: a step for the clip of each camera, and a last one for the case."""

from dataclasses import dataclass, replace
from typing import Annotated
from uuid import UUID, uuid5

from pydantic import BaseModel, Field

from kilocam.core import DAY_US, HOUR_US, Span, now_us
from kilocam.core.operations import Finished, NewOperation, NextStep, OperationKind, OperationRun
from kilocam.core.types.api_model import ApiModel, Moment
from kilocam.events import EventQueries
from kilocam.events.cases.store import CaseStore, check_case, name_author
from kilocam.events.public_event import event_title
from kilocam.events.retention.erased_rows.tables import was_erased_since
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import (
    FleetNotFound,
    InvalidField,
    InvalidFleetRequest,
    OptionalName,
    Role,
    SiteCameras,
    random_id,
)
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.documents import change_document, put_document
from kilocam.recording.evidence import Case, CaseEvent, CaseNote, KeptClip, OperationFiles
from kilocam.recording.playback import FootageTimeline, Playback

_KIND = "keep_footage"
_MAX_CLIP_US = HOUR_US
_TOLERANCE_US = 500_000
_ARRIVAL_S = 10
"""Until footage that another process has received can be read here."""


class KeepFootage(ApiModel):
    """Up to an hour of up to nine cameras, for a new or an existing case."""

    cameras: Annotated[tuple[str, ...], Field(min_length=1, max_length=9)]
    start: Annotated[Moment, Field(alias="from")]
    end: Annotated[Moment, Field(alias="to")]
    name: Annotated[OptionalName, Field(description="Name of a new case.")] = ""
    id: Annotated[str, Field(description="An existing case, instead of `name`.")] = ""
    note: Annotated[str, Field(max_length=4000)] = ""
    event: Annotated[UUID | None, Field(description="An event of these cameras to add.")] = None
    masked: Annotated[bool, Field(description="Apply masks and blur, as for viewers.")] = False


class _Order(BaseModel):
    """The input of the operation."""

    case: Case
    """The new case, or the events and notes for an existing one."""
    is_new: bool
    start_us: int
    end_us: int
    masked: bool
    fetch_until_us: int
    """After this time, it no longer waits for a site."""
    lengths_us: dict[str, tuple[int, int]] = {}
    """See `_measure`: what each camera had at the request."""
    at_site: dict[str, int] = {}
    """From when on footage has to be fetched, by camera."""


@dataclass(frozen=True, slots=True)
class KeepSteps:
    """Copies the footage of all cameras into a case, or of none."""

    long: LongCalls
    written: OperationFiles
    playback: Playback
    cameras: CameraLookup
    sites: SiteCameras
    cases: CaseStore
    events: EventQueries

    def __post_init__(self) -> None:
        self.long.add(OperationKind(_KIND, self._step, self._undo))

    async def prepare(
        self, caller: Caller, given: KeepFootage, site_wait_us: int = DAY_US
    ) -> NewOperation:
        """Note which footage exists now, because retention does not wait for the operation."""
        for camera in given.cameras:
            caller.for_camera(camera).need(Role.OPERATOR, "keep_footage", reach=Reach.CAMERA)
        _check_times(given.start, given.end)
        if bool(given.id) == bool(given.name):
            raise InvalidField("name", "give either a name for a new case, or an existing case")
        name = given.name or (await self.cases.get(caller, given.id)).name
        note = CaseNote(text=given.note, author=name_author(caller))
        case = Case(
            id=given.id or random_id(),
            name=name,
            author=name_author(caller),
            events=await self._case_events(caller, given),
            notes=(note,) if given.note.strip() else (),
        )
        order = _Order(
            case=case,
            is_new=not given.id,
            start_us=given.start,
            end_us=min(given.end, now_us()),
            masked=given.masked,
            fetch_until_us=now_us() + site_wait_us,
        )
        for camera in (cameras := [*dict.fromkeys(given.cameras)]):
            found = await self._footage(caller.tenant, camera, order)
            order.lengths_us[camera] = _measure(found)
            if found.at_site:
                order.at_site[camera] = found.at_site[0].start_us
        return NewOperation(_KIND, order.model_dump(mode="json"), name, cameras, Role.OPERATOR)

    async def _case_events(self, caller: Caller, given: KeepFootage) -> tuple[CaseEvent, ...]:
        if given.event is None:
            return ()
        event = await self.events.event(caller.tenant, str(given.event))
        if event.camera not in given.cameras:
            raise InvalidField("event", "the event belongs to another camera: keep that one, too")
        title = event_title(event)
        return (CaseEvent(id=event.id, camera=event.camera, title=title, at_us=event.best_us),)

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        caller, order = await self.long.caller(run), _Order.model_validate(run.input)
        clips = run.checkpoint.get("clips", [])
        # Footage that is here does not wait for a site.
        left = sorted(run.record.cameras, key=lambda each: each in order.at_site)[len(clips) :]
        if not left:
            return await _write_case(run, caller, order)
        problem = await self._fetch(run, order, left[0]) if left[0] in order.at_site else ""
        if isinstance(problem, NextStep):
            return problem
        clip = await self._copy(run, caller, order, left[0], problem)
        return NextStep({"clips": [*clips, clip.model_dump()]})

    async def _fetch(self, run: OperationRun, order: _Order, camera: str) -> NextStep | str:
        """A wait for the camera's site, or why its footage stays incomplete; empty if it is not."""
        try:
            fetched = await self.sites.request_footage(
                run.tenant,
                camera,
                order.at_site[camera],
                order.end_us,
                actor=run.record.actor["subject"],
                id_=_fetch_id(run, camera),
            )
        except (FleetNotFound, InvalidFleetRequest) as error:
            return str(error)
        if fetched.problem:
            return fetched.problem
        if fetched.ended:
            left = (await self._footage(run.tenant, camera, order)).at_site
            if sum(each.end_us - each.start_us for each in left) < _TOLERANCE_US:
                return ""
        waits = run.checkpoint.get("waits", 0) + fetched.ended
        if waits > _ARRIVAL_S or now_us() > order.fetch_until_us:
            return "it has not arrived in time"
        return NextStep({**run.checkpoint, "waits": waits}, delay_s=1)

    async def _undo(self, run: OperationRun) -> None:
        await self.written.undo(run)
        for camera in run.input["at_site"]:
            await self.sites.cancel_request(run.tenant, _fetch_id(run, camera))

    async def _footage(self, tenant: str, camera: str, order: _Order) -> FootageTimeline:
        key = await self.cameras.key(tenant, camera)
        return await self.playback.footage(key, order.start_us, order.end_us)

    async def _copy(
        self, run: OperationRun, caller: Caller, order: _Order, camera: str, site_problem: str
    ) -> KeptClip:
        if order.masked:
            viewer = replace(caller.principal, role=Role.VIEWER, operated=frozenset())
            caller = replace(caller, principal=viewer)
        key, view = await self.cameras.view(caller, camera)
        details = self.cases.users.cameras(run.tenant).get(camera)
        name = (details.name if details else "") or camera
        missing = [f"footage at the site ({site_problem})"] if site_problem else []
        footage = await self._footage(run.tenant, camera, order)
        lost = _find_loss(name, order.lengths_us[camera], footage)
        if not footage.ranges:
            why = "".join(f"; missing is {each}" for each in (*missing, *lost))
            raise InvalidField(
                "from", f"{name} has no footage here at this time{why}: choose another"
            )
        # The stated times must be those of the first and the last picture.
        start_us, end_us = footage.ranges[0].start_us, footage.ranges[-1].end_us
        length_us, done = max(1, end_us - start_us), len(run.checkpoint.get("clips", ()))
        stream = await self.playback.clip(key, start_us, end_us, view)

        def progress(_bytes: int) -> float:
            return (done + min(1, stream.progress.made_s * 1e6 / length_us)) / len(order.lengths_us)

        file = await self.written.write(run, stream.chunks, progress)
        before = max(order.lengths_us[camera], _measure(footage))
        lost = _find_loss(name, before, await self._footage(run.tenant, camera, order))
        return KeptClip(
            **file.model_dump(),
            camera=camera,
            camera_name=name,
            start_us=start_us,
            end_us=end_us,
            recorded=round(_measure(footage)[0] / length_us, 4),
            masked=bool(view.hidden),
            left_out="; ".join((*stream.left_out, *missing, *lost)),
        )


async def _write_case(run: OperationRun, caller: Caller, order: _Order) -> Finished:
    added, clips = order.case, {clip["camera"]: clip for clip in run.checkpoint["clips"]}
    added = added.replace(clips=[clips[camera] for camera in run.record.cameras])

    def extend(case: Case) -> Case:
        return (
            check_case(caller, case)
            .replace(
                clips=(*case.clips, *added.clips),
                events=(*case.events, *added.events),
                notes=(*case.notes, *added.notes),
            )
            .check_size()
        )

    outcome = Finished({"id": added.id, "link": f"#/saved/{added.id}"})
    async with run.transaction(outcome) as transaction:
        span, record = Span(start_us=order.start_us, end_us=order.end_us), run.record
        if await was_erased_since(transaction, run.tenant, record.cameras, span, record.created_us):
            detail = "some of this footage was being erased while it was saved: save the rest again"
            raise Problem(409, "conflict", detail)
        if order.is_new:
            await put_document(transaction, run.tenant, added)
        else:
            await change_document(transaction, run.tenant, Case, added.id, extend)
    return outcome


def _check_times(start_us: int, end_us: int) -> None:
    if end_us == start_us:
        raise InvalidField(
            "to",
            "the end equals the start, as in an event of one picture: add some seconds before "
            "and after it",
        )
    if end_us < start_us:
        raise InvalidField("to", "the end is before the start: choose a later end")
    if start_us >= now_us():
        raise InvalidField("to", "the start is in the future: choose a start in the past")
    if min(end_us, now_us()) - start_us > _MAX_CLIP_US:
        raise InvalidField("to", "a clip lasts up to an hour: keep a longer time in several parts")


def _fetch_id(run: OperationRun, camera: str) -> str:
    return str(uuid5(UUID(run.id), camera))


def _measure(footage: FootageTimeline) -> tuple[int, int]:
    """The length of all footage, and of that which has more than its key frames."""
    length_us = sum(each.end_us - each.start_us for each in footage.ranges)
    return length_us, length_us - sum(e.end_us - e.start_us for e in footage.key_frames_only)


def _find_loss(name: str, before: tuple[int, int], now: FootageTimeline) -> list[str]:
    """A note if there is less footage than before; raises if it is only away."""
    lost_us = max(old - new for old, new in zip(before, _measure(now), strict=True))
    if lost_us < _TOLERANCE_US:
        return []
    if now.away:
        raise Problem(503, "unavailable", f"footage of {name} cannot be read now: try again later")
    return [f"up to {lost_us / 1e6:.1f} s that retention deleted before the clip was complete"]
