"""Requests to an S3-compatible store, with deadlines and with errors that name a remedy."""

import hashlib
import os
import re
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import timedelta
from functools import cached_property
from typing import TYPE_CHECKING, override

import obstore
from obstore.exceptions import AlreadyExistsError, BaseError, PreconditionError
from obstore.store import S3Store

from kilocam.core.settings import StorageSettings
from kilocam.core.types.store_url import StoreUrl
from kilocam.recording.object_store.bucket import Bucket, ObjectInfo
from kilocam.recording.object_store.causes import (
    CHANGED,
    KEYS,
    TOO_MANY,
    UNAVAILABLE,
    UNSUPPORTED,
    describe_error,
)
from kilocam.recording.object_store.errors import ObjectChanged, ObjectMissing, ObjectStoreError

if TYPE_CHECKING:
    from obstore import GetOptions, PutMode, PutResult
    from obstore.store import S3Config

_CONNECT = timedelta(seconds=5)
_COALESCE_BYTES = 64 << 10
"""Ranges this close are fetched in one request."""
_LARGE_BYTES = 1 << 20
"""Larger objects are checked by their MD5 alone. A second hash would cost a quarter more."""
_PARALLEL_DELETES = 8
_NO_CONDITIONS = rf"{UNSUPPORTED}|<Code>(InvalidArgument|InvalidRequest|Unsupported\w*)<"
REPLACE_PAUSE_S = 1.1
"""Cloudflare R2 and Google Cloud Storage take one write a second to a key, and answer 429."""
_REPLACE_ATTEMPTS = 4


class S3Bucket(Bucket):
    """The objects below the prefix of `storage.cold`.

    Not all stores check the SHA-256 of an upload, so `put` and `replace` compare what the store has
    received. Where a store differs from Amazon S3, the first refusal shows it, and later requests
    use the form that has worked. Missing credentials fail each request.
    """

    url: StoreUrl

    def __init__(
        self, url: StoreUrl, storage: StorageSettings, timeout_s: float, retries: int
    ) -> None:
        self.url = url
        self._credentials = _credentials(storage, url)
        self._timeout = timedelta(seconds=timeout_s)
        self._retries = retries
        self._has_conditions = self._has_bulk_delete = True
        self._wants_bare_tags = self._limits_writes = False
        self._replaced_s: dict[str, float] = {}
        """When each key was last replaced, by the monotonic clock."""

    @cached_property
    def _store(self) -> S3Store:
        return self._client({})  # the signature has the SHA-256; some stores refuse x-amz-checksum

    @cached_property
    def _store_without_bulk(self) -> S3Store:
        return self._client({"disable_bulk_delete": True})

    @cached_property
    def _store_without_sha(self) -> S3Store:
        return self._client({"unsigned_payload": True})

    def _client(self, options: S3Config) -> S3Store:
        url = self.url
        if self._credentials is None:
            raise ObjectStoreError(
                f"object store {url}: there are no credentials; set {KEYS}, "
                "or add credentials=cloud to storage.cold to use the role of this machine"
            )
        config: S3Config = {**self._credentials, **options}
        if url.endpoint:
            config["endpoint"] = config["aws_endpoint_url_s3"] = url.endpoint
        if url.region:
            config["region"] = url.region
        try:
            return S3Store(
                url.bucket,
                prefix=url.prefix or None,
                config=config,
                client_options={
                    "allow_http": url.endpoint.startswith("http://"),
                    "timeout": self._timeout,
                    "connect_timeout": min(self._timeout, _CONNECT),
                },
                retry_config={"max_retries": self._retries, "retry_timeout": self._timeout},
            )
        except (BaseError, ValueError) as error:
            reason = str(error).partition("\n")[0]
            raise ObjectStoreError(
                f"object store {url}: {reason}; check the variables that begin with AWS_"
            ) from None

    @override
    def put(self, key: str, data: bytes | memoryview) -> str:
        with self._translated(key):
            answer = self._put(key, data, "overwrite")
        if not self._has_bytes(key, data, answer["e_tag"] or ""):
            self.delete([key])
            raise ObjectStoreError(f"object store {self.url}: {CHANGED}")
        return "" if answer["version"] == "null" else answer["version"] or ""

    @override
    def has_object(self, key: str, data: bytes | memoryview) -> bool:
        with suppress(ObjectMissing):
            with self._translated(key):
                meta = obstore.head(self._store, key)
            return meta["size"] == len(data) and self._has_bytes(key, data, meta["e_tag"] or "")
        return False

    def _has_bytes(self, key: str, data: bytes | memoryview, etag: str) -> bool:
        """The tag is the MD5 of what the store received; where it is not, the object is read."""
        digest = hashlib.md5(data, usedforsecurity=False).hexdigest()
        return _bare(etag).lower() == digest or self.get(key) == bytes(data)

    def _put(self, key: str, data: bytes | memoryview, mode: PutMode) -> PutResult:
        store = self._store if len(data) < _LARGE_BYTES else self._store_without_sha
        return obstore.put(store, key, data, mode=mode, use_multipart=False)

    @override
    def replace(self, key: str, data: bytes, etag: str | None) -> str:
        for _ in range(2):
            with self._translated(key):
                etag = self._put_if(key, data, etag)["e_tag"] or ""
            if self._has_bytes(key, data, etag):
                return etag
        raise ObjectStoreError(f"object store {self.url}: {CHANGED}")

    def _put_if(self, key: str, data: bytes, etag: str | None) -> PutResult:
        if self._has_conditions:
            try:
                if etag is None:
                    return self._put_paced(key, data, "create")
                return self._put_if_match(key, data, _bare(etag))
            except BaseError as error:
                if not re.search(_NO_CONDITIONS, str(error)):
                    raise
        answer = self._put_paced(key, data, "overwrite")
        self._has_conditions = False
        return answer

    def _put_if_match(self, key: str, data: bytes, tag: str) -> PutResult:
        """Ceph compares the header with a tag that has no quotes, against RFC 9110."""
        for is_bare in (self._wants_bare_tags, not self._wants_bare_tags):
            try:
                answer = self._put_paced(key, data, {"e_tag": tag if is_bare else f'"{tag}"'})
            except PreconditionError:
                if self._stored_tag(key) != tag:
                    raise
            else:
                self._wants_bare_tags = is_bare
                return answer
        raise ObjectStoreError(
            f"object store {self.url}: it refuses to replace an object that is unchanged "
            "(If-Match, 412); update it, and switch off caches before it"
        )

    def _stored_tag(self, key: str) -> str | None:
        try:
            return _bare(obstore.head(self._store, key)["e_tag"] or "")
        except FileNotFoundError:
            return None

    def _put_paced(self, key: str, data: bytes, mode: PutMode) -> PutResult:
        attempts = 0
        while True:
            if self._limits_writes and key in self._replaced_s:
                time.sleep(max(self._replaced_s[key] + REPLACE_PAUSE_S - time.monotonic(), 0))
            try:
                return self._put(key, data, mode)
            except BaseError as error:
                attempts += 1
                if attempts == _REPLACE_ATTEMPTS or not re.search(TOO_MANY, str(error)):
                    raise
                self._limits_writes = True
            finally:
                self._replaced_s[key] = time.monotonic()

    @override
    def get_tagged(self, key: str, version: str = "") -> tuple[bytes, str]:
        options: GetOptions = {"version": version} if version else {}
        with self._translated(key):
            answer = obstore.get(self._store, key, options=options)
            etag = answer.meta["e_tag"] or ""
            return bytes(answer.bytes()), etag

    @override
    def get_ranges(self, key: str, ranges: Sequence[tuple[int, int]]) -> list[bytes]:
        starts, ends = [start for start, _ in ranges], [end for _, end in ranges]
        with self._translated(key):
            parts = obstore.get_ranges(
                self._store, key, starts=starts, ends=ends, coalesce=_COALESCE_BYTES
            )
        return [bytes(part) for part in parts]

    @override
    def size(self, key: str) -> int | None:
        with suppress(ObjectMissing), self._translated(key):
            return obstore.head(self._store, key)["size"]
        return None

    @override
    def delete(self, keys: Sequence[str]) -> None:
        if not keys:
            return
        if self._has_bulk_delete:
            with self._translated(keys[0]):
                try:
                    obstore.delete(self._store, keys)
                except (BaseError, OSError) as error:
                    if re.search(UNAVAILABLE, str(error)):
                        raise
                else:
                    return
        # Some stores have no bulk delete. Garage has, but reports missing keys as errors, and the
        # client shows only the first error of an answer.
        with ThreadPoolExecutor(_PARALLEL_DELETES, "store-delete") as threads:
            list(threads.map(self._delete_one, keys))  # an error cancels the rest
        self._has_bulk_delete = False

    def _delete_one(self, key: str) -> None:
        with suppress(ObjectMissing), self._translated(key):
            obstore.delete(self._store_without_bulk, key)

    @override
    def folders(self, prefix: str) -> set[str]:
        with self._translated(prefix):
            found = obstore.list_with_delimiter(self._store, prefix)["common_prefixes"]
        return {folder.rstrip("/").rpartition("/")[2] for folder in found}

    @override
    def list(self, prefix: str, after: str | None = None) -> list[ObjectInfo]:
        with self._translated(prefix):
            found = obstore.list(
                self._store, prefix or None, offset=after, chunk_size=1000
            ).collect()
        return [
            ObjectInfo(key=meta["path"], size=meta["size"], etag=meta["e_tag"] or "")
            for meta in found
            if after is None or meta["path"] > after  # not all stores know start-after
        ]

    @contextmanager
    def _translated(self, key: str) -> Iterator[None]:
        """Replace the client's errors, which have many lines and may quote signed headers."""
        try:
            yield
        except AlreadyExistsError, PreconditionError:
            raise ObjectChanged(
                f"object store {self.url}: another process has changed {key}; it is read again"
            ) from None
        except (BaseError, OSError) as error:
            text = str(error)
            if isinstance(error, FileNotFoundError) and "NoSuchBucket" not in text:
                raise ObjectMissing(f"object store {self.url}: {key} is missing") from None
            cause = describe_error(text, map(str, (self._credentials or {}).values()))
            raise ObjectStoreError(f"object store {self.url}: {cause}") from None


def _bare(etag: str) -> str:
    """A tag without quotes. A proxy that compresses answers also marks their tags as weak."""
    return etag.removeprefix("W/").strip('"')


def _credentials(storage: StorageSettings, url: StoreUrl) -> S3Config | None:
    """Without keys the client asks the cloud's metadata address, so that needs a permission."""
    access, secret = storage.cold_access_key, storage.cold_secret_key
    if not (access and secret):
        access, secret = (os.getenv(e, "") for e in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
    if access and secret:
        return {"access_key_id": access, "secret_access_key": secret}
    return {} if url.uses_cloud_role else None
