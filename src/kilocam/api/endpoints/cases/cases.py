"""Endpoints on cases. Clips show masked areas, so a caller must be operator of all cameras."""

import asyncio
import secrets
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cases.case_schemas import (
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
from kilocam.api.endpoints.footage.exports import EXPORT, ExportAnswer, ExportEndpoints
from kilocam.api.endpoints.footage.keep_footage import KeepOrder, KeepSteps
from kilocam.api.endpoints.footage.stored_files import (
    check_case,
    download_headers,
    may_open,
    stored_answer,
)
from kilocam.api.link_authors import LinkAuthors
from kilocam.core import format_time, now_us
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import Nothing
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events import EventQueries
from kilocam.events.public_event import event_title
from kilocam.fleet import (
    DocumentStore,
    FleetNotFound,
    InvalidField,
    Role,
    hash_secret,
    parse_duration_field,
    random_id,
)
from kilocam.fleet.access.binary_answer import BinaryAnswer
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.accounts import UserDirectory, hash_password
from kilocam.recording.evidence import (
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

_MAX_CLIP_US = HOUR_US
_MAX_LINK_US = 365 * DAY_US
_SITE_WAIT_US = 90_000_000
"""For a caller that waits for the answer: proxies give up after two minutes."""


@dataclass(eq=False, repr=False, kw_only=True)
class CaseEndpoints(EndpointSet):
    """The endpoints on cases."""

    documents: DocumentStore
    files: ClipFiles
    exporter: CaseExporter
    keeping: KeepSteps
    exports: ExportEndpoints
    events: EventQueries
    users: UserDirectory
    authors: LinkAuthors

    @endpoint(
        name="keep_footage",
        summary="Keep footage in a case, safe from retention.",
        method="POST",
        path="/v1/cases",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        status=201,
        begin=lambda self: self.keeping.long.starter(self._prepare_keep),
    )
    async def keep(self, caller: Caller, given: KeepFootage) -> CaseOut:
        """Copy the footage of all cameras, or of none."""
        prepare = partial(self._prepare_keep, site_wait_us=_SITE_WAIT_US)
        record = await self.keeping.long.run(caller, given, prepare)
        return await self._out(await self._get(caller, record.result["id"]))

    async def _prepare_keep(
        self, caller: Caller, given: KeepFootage, site_wait_us: int = DAY_US
    ) -> NewOperation:
        for camera in given.cameras:
            caller.for_camera(camera).need(Role.OPERATOR, "keep_footage", reach=Reach.CAMERA)
        _check_times(given.start, given.end)
        if bool(given.id) == bool(given.name):
            raise InvalidField("name", "give either a name for a new case, or an existing case")
        name = given.name or (await self._get(caller, given.id)).name
        note = CaseNote(text=given.note, author=_author(caller))
        case = Case(
            id=given.id or random_id(),
            name=name,
            author=_author(caller),
            events=await self._case_events(caller, given),
            notes=(note,) if given.note.strip() else (),
        )
        order = KeepOrder(
            case=case,
            is_new=not given.id,
            start_us=given.start,
            end_us=min(given.end, now_us()),
            masked=given.masked,
            fetch_until_us=now_us() + site_wait_us,
        )
        return await self.keeping.plan(caller.tenant, [*dict.fromkeys(given.cameras)], order)

    async def _case_events(self, caller: Caller, given: KeepFootage) -> tuple[CaseEvent, ...]:
        if given.event is None:
            return ()
        event = await self.events.event(caller.tenant, str(given.event))
        if event.camera not in given.cameras:
            raise InvalidField("event", "the event belongs to another camera: keep that one, too")
        title = event_title(event)
        return (CaseEvent(id=event.id, camera=event.camera, title=title, at_us=event.best_us),)

    @endpoint(
        name="list_cases",
        summary="List cases with their kept clips, events and notes.",
        method="GET",
        path="/v1/cases",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case_list",
        tool=True,
    )
    async def list(self, caller: Caller, _given: Nothing) -> CaseList:
        """The cases that the caller may see."""
        cases = await self.documents.list(caller.tenant, Case)
        cases.sort(key=lambda case: -case.created_us)
        return CaseList(
            items=[await self._out(e) for e in cases if may_open(caller, e)],
            fingerprints=self.exporter.list_fingerprints(caller.tenant),
        )

    @endpoint(
        name="remove_case",
        summary="Delete a case with its clips and links, for good.",
        method="DELETE",
        path="/v1/cases/{id}",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        status=204,
    )
    async def remove(self, caller: Caller, given: OneCase) -> CaseOut:
        """Delete a case; the result is for the audit log."""
        case = await self._get(caller, given.id)
        # First, or a store that is away would keep footage that nobody can find and delete.
        await self.files.remove_copies(caller.tenant, [clip.id for clip in case.clips])
        await self.documents.remove(caller.tenant, Case, case.id)
        for clip in case.clips:
            await self.files.remove(caller.tenant, clip.id)
        return case_out(case)

    @endpoint(
        name="add_case_note",
        summary="Add a note to a case.",
        method="POST",
        path="/v1/cases/{id}/notes",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        status=201,
    )
    async def add_note(self, caller: Caller, given: AddNote) -> CaseOut:
        """Add a note."""
        note = CaseNote(text=given.text, author=_author(caller))
        return await self._out(
            await self._change(caller, given.id, lambda c: c.replace(notes=(*c.notes, note)))
        )

    @endpoint(
        name="get_kept_clip",
        summary="Get a kept clip as an MP4 file.",
        method="GET",
        path="/v1/cases/{id}/clips/{clip}",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        media_type="video/mp4",
    )
    async def clip(self, caller: Caller, given: OneKeptClip) -> BinaryAnswer:
        """One file."""
        return clip_answer(self.files, caller.tenant, await self._get(caller, given.id), given.clip)

    @endpoint(
        name="get_kept_picture",
        summary="Get a picture of a kept clip.",
        method="GET",
        path="/v1/cases/{id}/clips/{clip}/picture.jpg",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        media_type="image/jpeg",
    )
    async def picture(self, caller: Caller, given: OneKeptClip) -> BinaryAnswer:
        """A picture from a clip's file."""
        case = await self._get(caller, given.id)
        jpeg = await self.exporter.pictures.take(caller.tenant, case, _find_clip(case, given.clip))
        if jpeg is None:
            raise FleetNotFound(f"clip {given.clip} begins without a picture: play it instead")
        headers = download_headers("inline", f"{given.clip}.jpg")
        return BinaryAnswer(content_type="image/jpeg", body=jpeg, headers=headers, name=case.name)

    async def _prepare_export(self, caller: Caller, given: ExportCase) -> NewOperation:
        case = await self._get(caller, given.id)
        cameras = sorted({clip.camera for clip in case.clips})
        return NewOperation(EXPORT, title=case.name, cameras=cameras, role=Role.OPERATOR)

    @endpoint(
        name="export_case",
        summary="Get a case as a signed ZIP with a report and a verifier.",
        method="GET",
        path="/v1/cases/{id}/export",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        gives=BinaryAnswer,
        media_type="application/zip",
        begin=lambda self: self.exports.starter(
            "case", ExportCase, self.export, self._prepare_export
        ),
    )
    async def export(self, caller: Caller, given: ExportCase) -> ExportAnswer:
        """All files."""
        case = await self._get(caller, given.id)
        description = case_out(case).model_dump_json(exclude={"links"}, indent=2)
        handover = Handover(
            tenant=caller.tenant,
            case=case,
            description=description,
            language=given.language,
            zone=self.users.zone(caller.tenant),
            sender=_author(caller),
        )
        return zip_answer(self.exporter, handover)

    @endpoint(
        name="share_case",
        summary="Create a link that shows outsiders the clips of a case.",
        method="POST",
        path="/v1/cases/{id}/links",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        status=201,
        subject=lambda link: link.case_name,
    )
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

    @endpoint(
        name="revoke_share_link",
        summary="End a link to a case now.",
        method="DELETE",
        path="/v1/cases/{id}/links/{link}",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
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
        suspended = [e.id for e in case.links if not await self.authors.may_share(case, e)]
        return case_out(case, suspended)

    async def _get(self, caller: Caller, id_: str) -> Case:
        return check_case(caller, await self.documents.get(caller.tenant, Case, id_))

    async def _change(self, caller: Caller, id_: str, edit: Callable[[Case], Case]) -> Case:
        def checked_edit(case: Case) -> Case:
            return edit(check_case(caller, case)).check_size()

        return await self.documents.change(caller.tenant, Case, id_, checked_edit)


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


def _find_clip(case: Case, clip_id: str) -> KeptClip:
    clip = next((each for each in case.clips if each.id == clip_id), None)
    if clip is None:
        raise FleetNotFound(f"case {case.id} has no clip {clip_id[:100]!r}")
    return clip


def clip_answer(files: ClipFiles, tenant: str, case: Case, clip_id: str) -> BinaryAnswer:
    """A clip of a case, in which players can seek."""
    clip = _find_clip(case, clip_id)
    headers = download_headers("inline", clip.file_name)
    return replace(stored_answer(clip, partial(files.read, tenant, clip), headers), name=case.name)


def zip_answer(exporter: CaseExporter, handover: Handover) -> ExportAnswer:
    """The clips of a case with their report."""
    case, name = handover.case, name_zip(handover)
    size = max(1, sum(clip.size for clip in case.clips))
    return ExportAnswer(
        content_type="application/zip",
        body=exporter.write_zip(handover),
        name=case.name,
        headers=download_headers("attachment", name),
        file_name=name,
        case=case.id,
        progress=lambda written: written / size,
    )
