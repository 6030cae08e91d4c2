"""A case as one ZIP file, which is written while it is sent."""

import asyncio
import hashlib
import hmac
import io
import time
import unicodedata
import zipfile
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from importlib.resources import files
from typing import override

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from kilocam.core.cache import Cache
from kilocam.core.languages import use_language
from kilocam.fleet import Keyring, KeyUse
from kilocam.media.codecs.clip_picture import take_clip_picture
from kilocam.recording.evidence.cases import Case, KeptClip
from kilocam.recording.evidence.clip_files import ClipFiles
from kilocam.recording.evidence.report import Handover, write_readme, write_report

_HEAD_BYTES = 16 << 20
_WIDTH = 640
_MAX_CACHED = 256


class SigningKey:
    """A tenant's key. It is derived from the key file, so all machines have the same one.

    It signs with ECDSA (P-256, SHA-256), which OpenSSL and LibreSSL can check.
    """

    def __init__(self, secret: bytes, tenant: str) -> None:
        seed = hmac.digest(secret, f"signature of cases/{tenant}".encode(), "sha256")
        # One bit less keeps the number below the order of the curve.
        self._key = ec.derive_private_key((int.from_bytes(seed) >> 1) + 1, ec.SECP256R1())

    def public_key(self, encoding: Encoding = Encoding.PEM) -> bytes:
        """The key that checks its signatures."""
        return self._key.public_key().public_bytes(encoding, PublicFormat.SubjectPublicKeyInfo)

    @property
    def fingerprint(self) -> str:
        """SHA-256 of the public key, in groups that one can read out."""
        return hashlib.sha256(self.public_key(Encoding.DER)).digest().hex(" ", 2)

    def sign(self, data: bytes) -> bytes:
        """The signature in DER."""
        return self._key.sign(data, ec.ECDSA(SHA256()))


def derive_signing_keys(keyring: Keyring, tenant: str) -> list[SigningKey]:
    """The present key, then earlier ones. Camera keys stay in the file when a new one is added."""
    return [SigningKey(key.secret, tenant) for key in reversed(keyring.keys_for(KeyUse.CAMERA))]


class ClipPictures:
    """Decodes two pictures at a time, and remembers the newest ones.

    They come from the clip, so they have its masks and outlast retention.
    """

    def __init__(self, files: ClipFiles) -> None:
        self._files = files
        self._cache = Cache[tuple[str, str], bytes](_MAX_CACHED)
        self._decoding = asyncio.Semaphore(2)

    async def take(self, tenant: str, case: Case, clip: KeptClip) -> bytes | None:
        """A JPEG of the clip's event, or else of its middle; None if nothing can be decoded."""
        if picture := self._cache.get((tenant, clip.id)):
            return picture
        times = (e.at_us - clip.start_us for e in case.events if e.camera == clip.camera)
        length_us = clip.end_us - clip.start_us
        at_us = next((each for each in times if 0 <= each <= length_us), length_us // 2)
        async with self._decoding:
            chunks = self._files.read(tenant, clip, 0, min(clip.size, _HEAD_BYTES))
            head = b"".join([chunk async for chunk in chunks])
            picture = await asyncio.to_thread(take_clip_picture, head, at_us / 1e6, _WIDTH)
        if picture:
            self._cache.put((tenant, clip.id), picture)
        return picture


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

    async def write_zip(self, handover: Handover) -> AsyncGenerator[bytes]:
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
