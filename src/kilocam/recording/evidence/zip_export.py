"""A case as one ZIP file, which is written while it is sent."""

import hashlib
import io
import time
import unicodedata
import zipfile
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from importlib.resources import files

from typing_extensions import override

from kilocam.core.languages import use_language
from kilocam.fleet import Keyring
from kilocam.recording.evidence.clip_files import ClipFiles
from kilocam.recording.evidence.clip_pictures import ClipPictures
from kilocam.recording.evidence.report import Handover, write_readme, write_report
from kilocam.recording.evidence.signing import derive_signing_keys


class _Pipe(io.BytesIO):
    """Has no position, so `zipfile` never seeks back in it."""

    @override
    def tell(self) -> int:
        raise io.UnsupportedOperation

    def take(self) -> bytes:
        data = self.getvalue()
        self.truncate(self.seek(0))
        return data


class CaseExporter:
    """Writes signed ZIP files; `language` is for requests that name none."""

    def __init__(self, clips: ClipFiles, keyring: Keyring, language: str) -> None:
        self.pictures = ClipPictures(clips)
        self._clips = clips
        self._keyring = keyring
        self._language = language

    def list_fingerprints(self, tenant: str) -> list[str]:
        """Of the key that signs now, then of earlier keys."""
        return [key.fingerprint for key in derive_signing_keys(self._keyring, tenant)]

    async def write_zip(self, handover: Handover) -> AsyncGenerator[bytes, None]:
        """The clips, a report, their signed hashes, and a program that checks them."""
        tenant, pipe, pictures = handover.tenant, _Pipe(), {}
        with zipfile.ZipFile(pipe, "w") as archive:
            for clip in handover.case.clips:
                member = zipfile.ZipInfo(clip.file_name, time.localtime()[:6])
                member.file_size = clip.size  # decides whether it needs ZIP64
                with archive.open(member, "w") as target:
                    async with aclosing(self._clips.read(tenant, clip, 0, clip.size)) as chunks:
                        async for chunk in chunks:
                            target.write(chunk)
                            yield pipe.take()
                pictures[clip.id] = await self.pictures.take(tenant, handover.case, clip)
            for name, content in self._write_documents(handover, pictures).items():
                archive.writestr(name, content)
        yield pipe.take()

    def _write_documents(
        self, handover: Handover, pictures: Mapping[str, bytes | None]
    ) -> dict[str, bytes]:
        key = derive_signing_keys(self._keyring, handover.tenant)[0]
        with use_language(handover.language or self._language):
            documents = {
                "README.txt": write_readme(key.fingerprint).encode(),
                "report.html": write_report(handover, pictures, key.fingerprint).encode(),
                "case.json": handover.description.encode(),
                "verify.py": files("kilocam.recording.evidence")
                .joinpath("verifier.py")
                .read_bytes(),
                "public-key.pem": key.public_key(),
            }
        hashes = {clip.file_name: clip.sha256 for clip in handover.case.clips}
        hashes |= {name: hashlib.sha256(each).hexdigest() for name, each in documents.items()}
        sums = "".join(f"{digest}  {name}\n" for name, digest in hashes.items()).encode()
        return documents | {"SHA256SUMS": sums, "SHA256SUMS.sig": key.sign(sums)}


def name_zip(handover: Handover) -> str:
    """`2026-03-01-Theft-at-the-gate.zip`, with the day of the footage; for every file system."""
    case = handover.case
    start_us = min((clip.start_us for clip in case.clips), default=case.created_us)
    words = "".join(e if unicodedata.category(e)[0] in "LMN" else " " for e in case.name[:60])
    return "-".join([handover.format_time(start_us)[:10], *words.split()]) + ".zip"
