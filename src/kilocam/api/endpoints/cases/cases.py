"""Endpoints on cases. Clips show masked areas, so a caller must be operator of all cameras."""

from dataclasses import dataclass, replace
from functools import partial

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cases import case_schemas as schemas
from kilocam.api.endpoints.footage.exports import download_headers, stored_answer
from kilocam.core import format_time
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import Nothing
from kilocam.events.cases.exports import EXPORT, ExportAnswer, Exports
from kilocam.events.cases.keep_footage import KeepFootage, KeepSteps
from kilocam.events.cases.store import CaseStore, check_masks_of_link, name_author
from kilocam.fleet import FleetNotFound, Role
from kilocam.fleet.access import BinaryAnswer, Caller, Reach
from kilocam.recording.evidence import (
    Case,
    CaseExporter,
    CaseNote,
    ClipFiles,
    Handover,
    KeptClip,
    name_zip,
)

_SITE_WAIT_US = 90_000_000
"""For a caller that waits for the answer: proxies give up after two minutes."""


@dataclass(eq=False, repr=False)
class CaseEndpoints(EndpointSet):
    """The endpoints on cases."""

    cases: CaseStore
    exporter: CaseExporter
    keeping: KeepSteps
    exports: Exports

    @endpoint(
        name="keep_footage",
        summary="Keep footage in a case, safe from retention.",
        method="POST",
        path="/v1/cases",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        runs="case",
        status=201,
        begin=lambda self: self.keeping.long.starter(self.keeping.prepare),
    )
    async def keep(self, caller: Caller, given: KeepFootage) -> schemas.CaseOut:
        """Copy the footage of all cameras, or of none."""
        prepare = partial(self.keeping.prepare, site_wait_us=_SITE_WAIT_US)
        record = await self.keeping.long.run(caller, given, prepare)
        return await self._out(await self.cases.get(caller, record.result["id"]))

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
    async def list(self, caller: Caller, _given: Nothing) -> schemas.CaseList:
        """The cases that the caller may see."""
        return schemas.CaseList(
            items=[await self._out(e) for e in await self.cases.list_permitted(caller)],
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
    async def remove(self, caller: Caller, given: schemas.OneCase) -> schemas.CaseOut:
        """Delete a case; the result is for the audit log."""
        return schemas.case_out(await self.cases.remove(caller, given.id))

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
    async def add_note(self, caller: Caller, given: schemas.AddNote) -> schemas.CaseOut:
        """Add a note."""
        note = CaseNote(text=given.text, author=name_author(caller))
        return await self._out(
            await self.cases.change(caller, given.id, lambda c: c.replace(notes=(*c.notes, note)))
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
    async def clip(self, caller: Caller, given: schemas.OneKeptClip) -> BinaryAnswer:
        """One file."""
        return clip_answer(
            self.cases.files, caller.tenant, await self.cases.get(caller, given.id), given.clip
        )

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
    async def picture(self, caller: Caller, given: schemas.OneKeptClip) -> BinaryAnswer:
        """A picture from a clip's file."""
        case = await self.cases.get(caller, given.id)
        jpeg = await self.exporter.pictures.take(caller.tenant, case, _find_clip(case, given.clip))
        if jpeg is None:
            raise FleetNotFound(f"clip {given.clip} begins without a picture: play it instead")
        headers = download_headers("inline", f"{given.clip}.jpg")
        return BinaryAnswer(content_type="image/jpeg", body=jpeg, headers=headers, name=case.name)

    async def _prepare_export(self, caller: Caller, given: schemas.ExportCase) -> NewOperation:
        case = await self.cases.get(caller, given.id)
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
            "case", schemas.ExportCase, self.export, self._prepare_export
        ),
    )
    async def export(self, caller: Caller, given: schemas.ExportCase) -> ExportAnswer:
        """All files."""
        case = await self.cases.get(caller, given.id)
        description = schemas.case_out(case).model_dump_json(exclude={"links"}, indent=2)
        handover = Handover(
            tenant=caller.tenant,
            case=case,
            description=description,
            language=given.language,
            zone=self.cases.users.zone(caller.tenant),
            sender=name_author(caller),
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
    async def share(self, caller: Caller, given: schemas.ShareCase) -> schemas.NewShareLinkOut:
        """A link with the secret in its fragment, which reaches no log of a server."""
        shared = await self.cases.get(caller, given.id)
        await check_masks_of_link(caller, shared, self.keeping.cameras)
        link, secret = await self.cases.add_link(
            caller, shared, name=given.name, expires_in=given.expires_in, password=given.password
        )
        return schemas.NewShareLinkOut(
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
    async def revoke_link(self, caller: Caller, given: schemas.OneShareLink) -> schemas.CaseOut:
        """Remove a link."""
        return await self._out(await self.cases.revoke_link(caller, given.id, given.link))

    async def _out(self, case: Case) -> schemas.CaseOut:
        suspended = [e.id for e in case.links if not await self.cases.may_share(case, e)]
        return schemas.case_out(case, suspended)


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
