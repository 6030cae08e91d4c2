"""Operations on cases. Clips show masked areas, so a caller must be operator of all cameras."""

import asyncio
import secrets
import unicodedata
from collections.abc import Callable
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from urllib.parse import quote

from kilocam.accounts import UserDirectory, hash_password
from kilocam.api.byte_ranges import SizedBody
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import BinaryAnswer, Caller, Catalogue, Nothing, Operation, Reach
from kilocam.api.input_checks import parse_duration_field
from kilocam.api.link_authors import LinkAuthors
from kilocam.api.operations.case_schemas import (
    AddNote,
    CaseList,
    CaseOut,
    ExportCase,
    KeepFootage,
    NewShareLinkOut,
    OneCase,
    OneKeptClip,
    OneShareLink,
    ShareCase,
    case_out,
)
from kilocam.core import format_time, now_us
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events import EventQueries
from kilocam.events.public_event import event_title
from kilocam.evidence import (
    Case,
    CaseEvent,
    CaseExporter,
    CaseNote,
    ClipFiles,
    Handover,
    KeptClip,
    ShareLink,
    name_zip,
)
from kilocam.fleet import (
    DocumentStore,
    FleetNotFound,
    InvalidField,
    InvalidFleetRequest,
    Role,
    hash_secret,
    missing_document,
    random_id,
)
from kilocam.playback import Playback

_MAX_CLIP_US = HOUR_US
_MAX_LINK_US = 365 * DAY_US
_MAX_PARTS = 200


class CaseOperations:
    """The operations on cases."""

    def __init__(
        self,
        *,
        documents: DocumentStore,
        files: ClipFiles,
        exporter: CaseExporter,
        playback: Playback,
        cameras: CameraLookup,
        events: EventQueries,
        users: UserDirectory,
        authors: LinkAuthors,
    ) -> None:
        self._documents = documents
        self._files = files
        self._exporter = exporter
        self._playback = playback
        self._cameras = cameras
        self._events = events
        self._users = users
        self._authors = authors

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        add = catalogue.add
        add(Operation(
            name="keep_footage", summary="Keep footage in a case, safe from retention.",
            method="POST", path="/v1/cases", needs=Role.OPERATOR, reach=Reach.PERMITTED,
            takes=KeepFootage, gives=CaseOut, call=self.keep, status=201,
        ))  # fmt: skip
        add(Operation(
            name="list_cases", summary="List cases with their kept clips, events and notes.",
            method="GET", path="/v1/cases", needs=Role.OPERATOR, reach=Reach.PERMITTED,
            takes=Nothing, gives=CaseList, call=self.list, tool=True,
        ))  # fmt: skip
        add(Operation(
            name="remove_case", summary="Delete a case with its clips and links, for good.",
            method="DELETE", path="/v1/cases/{id}", needs=Role.OPERATOR, reach=Reach.PERMITTED,
            takes=OneCase, gives=CaseOut, call=self.remove, status=204,
        ))  # fmt: skip
        add(Operation(
            name="add_case_note", summary="Add a note to a case.",
            method="POST", path="/v1/cases/{id}/notes", needs=Role.OPERATOR, reach=Reach.PERMITTED,
            takes=AddNote, gives=CaseOut, call=self.add_note, status=201,
        ))  # fmt: skip
        add(Operation(
            name="get_kept_clip", summary="Get a kept clip as an MP4 file.", media_type="video/mp4",
            method="GET", path="/v1/cases/{id}/clips/{clip}", needs=Role.OPERATOR,
            takes=OneKeptClip, gives=BinaryAnswer, call=self.clip, reach=Reach.PERMITTED,
        ))  # fmt: skip
        add(Operation(
            name="get_kept_picture", summary="Get a picture of a kept clip.", needs=Role.OPERATOR,
            method="GET", path="/v1/cases/{id}/clips/{clip}/picture.jpg", media_type="image/jpeg",
            takes=OneKeptClip, gives=BinaryAnswer, call=self.picture, reach=Reach.PERMITTED,
        ))  # fmt: skip
        add(Operation(
            name="export_case", summary="Get a case as a signed ZIP with a report and a verifier.",
            method="GET", path="/v1/cases/{id}/export", needs=Role.OPERATOR, reach=Reach.PERMITTED,
            takes=ExportCase, gives=BinaryAnswer, call=self.export, media_type="application/zip",
        ))  # fmt: skip
        add(Operation(
            name="share_case", summary="Create a link that shows outsiders the clips of a case.",
            method="POST", path="/v1/cases/{id}/links", needs=Role.OPERATOR, reach=Reach.PERMITTED,
            takes=ShareCase, gives=NewShareLinkOut, call=self.share, status=201,
            subject=lambda link: link.case_name,
        ))  # fmt: skip
        add(Operation(
            name="revoke_share_link", summary="End a link to a case now.",
            method="DELETE", path="/v1/cases/{id}/links/{link}", needs=Role.OPERATOR,
            takes=OneShareLink, gives=CaseOut, call=self.revoke_link, reach=Reach.PERMITTED,
        ))  # fmt: skip

    async def keep(self, caller: Caller, given: KeepFootage) -> CaseOut:
        """Copy the footage of all cameras, or of none."""
        await self._check_request(caller, given)
        events = await self._case_events(caller, given)
        notes = [CaseNote(text=given.note, author=_author(caller))] if given.note.strip() else []
        ids = {camera: random_id() for camera in given.cameras}
        try:
            clips = [await self._copy(caller, given, *each) for each in ids.items()]
        except BaseException:
            await self._files.remove(caller.tenant, ids.values())
            raise

        def extend(case: Case) -> Case:
            return case.replace(
                clips=(*case.clips, *clips),
                events=(*case.events, *events),
                notes=(*case.notes, *notes),
            )

        try:
            if given.id:
                return await self._out(await self._change(caller, given.id, extend))
            case = extend(Case(name=given.name, author=_author(caller)))
            await self._documents.put(caller.tenant, case)
        except (FleetNotFound, InvalidFleetRequest):  # after other errors the case may be stored
            await self._files.remove(caller.tenant, ids.values())
            raise
        return case_out(case)

    async def _check_request(self, caller: Caller, given: KeepFootage) -> None:
        for camera in given.cameras:
            caller.for_camera(camera).need(Role.OPERATOR, "keep_footage", reach=Reach.CAMERA)
        _check_times(given.start, given.end)
        if bool(given.id) == bool(given.name):
            raise InvalidField("name", "give either a name for a new case, or an existing case")
        if given.id:
            await self._get(caller, given.id)

    async def _case_events(self, caller: Caller, given: KeepFootage) -> tuple[CaseEvent, ...]:
        if given.event is None:
            return ()
        event = await self._events.event(caller.tenant, str(given.event))
        if event.camera not in given.cameras:
            raise InvalidField("event", "the event belongs to another camera: keep that one, too")
        title = event_title(event)
        return (CaseEvent(id=event.id, camera=event.camera, title=title, at_us=event.best_us),)

    async def _copy(self, caller: Caller, given: KeepFootage, camera: str, id_: str) -> KeptClip:
        if given.masked:
            viewer = replace(caller.principal, role=Role.VIEWER, operated=frozenset())
            caller = replace(caller, principal=viewer)
        key, view = await self._cameras.view(caller, camera)
        details = self._users.cameras(caller.tenant).get(camera)
        name = (details.name if details else "") or camera
        end_us = min(given.end, now_us())
        footage = await self._playback.footage(key, given.start, end_us)
        if not footage.ranges:
            raise InvalidField("from", f"{name} has no footage here at this time: choose another")
        # The stated times must be those of the first and the last picture.
        start_us, end_us = footage.ranges[0].start_us, footage.ranges[-1].end_us
        recorded = sum(e.end_us - e.start_us for e in footage.ranges) / max(1, end_us - start_us)
        stream = await self._playback.clip(key, start_us, end_us, view)
        async with aclosing(stream.chunks):
            size, sha256 = await self._files.write(caller.tenant, id_, stream.chunks)
        return KeptClip(
            id=id_, camera=camera, camera_name=name, start_us=start_us, end_us=end_us,
            recorded=round(recorded, 4), masked=bool(view.hidden), size=size, sha256=sha256,
            left_out="; ".join(stream.left_out),
        )  # fmt: skip

    async def list(self, caller: Caller, _given: Nothing) -> CaseList:
        """The cases that the caller may see."""
        cases = await self._documents.list(caller.tenant, Case)
        cases.sort(key=lambda case: -case.created_us)
        return CaseList(
            items=[await self._out(e) for e in cases if _may_open(caller, e)],
            fingerprints=self._exporter.list_fingerprints(caller.tenant),
        )

    async def remove(self, caller: Caller, given: OneCase) -> CaseOut:
        """Delete a case; the result is for the audit log."""
        case = await self._get(caller, given.id)
        # First, or a store that is away would keep footage that nobody can find and delete.
        await self._files.remove_copies(caller.tenant, [clip.id for clip in case.clips])
        await self._documents.remove(caller.tenant, Case, case.id)
        await self._files.remove(caller.tenant, [clip.id for clip in case.clips])
        return case_out(case)

    async def add_note(self, caller: Caller, given: AddNote) -> CaseOut:
        """Add a note."""
        note = CaseNote(text=given.text, author=_author(caller))
        return await self._out(
            await self._change(caller, given.id, lambda c: c.replace(notes=(*c.notes, note)))
        )

    async def clip(self, caller: Caller, given: OneKeptClip) -> BinaryAnswer:
        """One file."""
        return clip_answer(
            self._files, caller.tenant, await self._get(caller, given.id), given.clip
        )

    async def picture(self, caller: Caller, given: OneKeptClip) -> BinaryAnswer:
        """A picture from a clip's file."""
        case = await self._get(caller, given.id)
        jpeg = await self._exporter.pictures.take(caller.tenant, case, _find_clip(case, given.clip))
        if jpeg is None:
            raise FleetNotFound(f"clip {given.clip} begins without a picture: play it instead")
        headers = _headers("inline", f"{given.clip}.jpg")
        return BinaryAnswer(content_type="image/jpeg", body=jpeg, headers=headers, name=case.name)

    async def export(self, caller: Caller, given: ExportCase) -> BinaryAnswer:
        """All files."""
        case = await self._get(caller, given.id)
        description = case_out(case).model_dump_json(exclude={"links"}, indent=2)
        handover = Handover(
            tenant=caller.tenant, case=case, description=description, language=given.language,
            zone=self._users.zone(caller.tenant), sender=_author(caller),
        )  # fmt: skip
        return zip_answer(self._exporter, handover)

    async def share(self, caller: Caller, given: ShareCase) -> NewShareLinkOut:
        """A link with the secret in its fragment, which reaches no log of a server."""
        shared = await self._get(caller, given.id)
        lifetime_us = parse_duration_field("expires_in", given.expires_in)
        if not 0 < lifetime_us <= _MAX_LINK_US:
            raise InvalidField("expires_in", "a link lasts between a second and 365 days")
        secret = secrets.token_urlsafe(24)
        link = ShareLink(
            name=given.name,
            clips=tuple(clip.id for clip in shared.clips),
            secret_hash=hash_secret(secret),
            password_hash=given.password and await asyncio.to_thread(hash_password, given.password),
            created_us=now_us(),
            expires_us=now_us() + lifetime_us,
            author=_author(caller),
            author_subject=caller.actor,
            author_tenant=caller.principal.tenant,
        )
        await self._change(caller, given.id, lambda case: case.replace(links=(*case.links, link)))
        return NewShareLinkOut(
            id=link.id,
            case_name=shared.name,
            link=f"/#/shared/{caller.tenant}.{given.id}.{secret}",
            expires=format_time(link.expires_us),
        )

    async def revoke_link(self, caller: Caller, given: OneShareLink) -> CaseOut:
        """Remove a link."""

        def edit(case: Case) -> Case:
            others = [each for each in case.links if each.id != given.link]
            if len(others) == len(case.links):
                raise FleetNotFound(f"case {case.id} has no link {given.link[:100]!r}")
            return case.replace(links=others)

        return await self._out(await self._change(caller, given.id, edit))

    async def _out(self, case: Case) -> CaseOut:
        suspended = [e.id for e in case.links if not await self._authors.may_share(case, e)]
        return case_out(case, suspended)

    async def _get(self, caller: Caller, id_: str) -> Case:
        return _checked(caller, await self._documents.get(caller.tenant, Case, id_))

    async def _change(self, caller: Caller, id_: str, edit: Callable[[Case], Case]) -> Case:
        def checked_edit(case: Case) -> Case:
            case = edit(_checked(caller, case))
            if max(len(case.clips), len(case.notes), len(case.links)) > _MAX_PARTS:
                raise InvalidFleetRequest(
                    f"a case holds {_MAX_PARTS} clips, notes and links each: begin a new one"
                )
            return case

        return await self._documents.change(caller.tenant, Case, id_, checked_edit)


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


def _author(caller: Caller) -> str:
    return caller.principal.name or caller.actor


def _may_open(caller: Caller, case: Case) -> bool:
    return all(caller.operates(clip.camera) for clip in case.clips)


def _checked(caller: Caller, case: Case) -> Case:
    if not _may_open(caller, case):
        raise missing_document(Case, case.id)
    return case


def _find_clip(case: Case, clip_id: str) -> KeptClip:
    clip = next((each for each in case.clips if each.id == clip_id), None)
    if clip is None:
        raise FleetNotFound(f"case {case.id} has no clip {clip_id[:100]!r}")
    return clip


def clip_answer(files: ClipFiles, tenant: str, case: Case, clip_id: str) -> BinaryAnswer:
    """A clip of a case, in which players can seek."""
    clip = _find_clip(case, clip_id)
    body = SizedBody(
        size=clip.size, etag=f'"{clip.sha256}"', read=partial(files.read, tenant, clip)
    )

    async def sized() -> SizedBody:
        return body

    return BinaryAnswer(
        content_type="video/mp4",
        body=body.read(0, clip.size),
        headers=_headers("inline", clip.file_name),
        sized=sized,
        name=case.name,
    )


def zip_answer(exporter: CaseExporter, handover: Handover) -> BinaryAnswer:
    """The clips of a case with their report."""
    return BinaryAnswer(
        content_type="application/zip",
        body=exporter.write_zip(handover),
        headers=_headers("attachment", name_zip(handover)),
        name=handover.case.name,
    )


def _headers(disposition: str, name: str) -> dict[str, str]:
    """Letters outside ASCII need a second form of the name (RFC 6266, section 4.3)."""
    plain = quote(unicodedata.normalize("NFD", name).encode("ascii", "ignore"))
    exact = "" if plain == name else f"; filename*=UTF-8''{quote(name)}"
    return {
        "Content-Disposition": f'{disposition}; filename="{plain}"{exact}',
        "Cache-Control": "private, no-store",
    }
