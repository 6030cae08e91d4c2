"""Decides who may read which camera, also while the database does not answer."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Hashable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.cameras.restream.addresses import StreamAddress
from kilocam.core import HOUR_US, SECOND_US, SITE_SCHEME, CameraKey, SystemClock, now_us, url_scheme
from kilocam.core.background import cancel_tasks
from kilocam.core.cache import Cache
from kilocam.core.token_bucket import TokenBucket
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.reported_status import IMPORTED_REASON, ReportedCameraStatus
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import (
    AuditLog,
    Fleet,
    FleetNotFound,
    FleetUnavailable,
    Role,
    Token,
    Unauthenticated,
    hash_secret,
)
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.rate_limit import RateLimit

MAX_GUESSES = 10
"""Wrong tokens of one address at once; it gets a further one after each `_GUESS_US`."""
_GUESS_US = 10 * SECOND_US
_DATABASE_S = 1.0
"""After this time the last known tokens and masks count."""
_MAX_CACHED = 10_000


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamGrant:
    """The permission of a token for a camera; clients with equal ones are checked together."""

    bearer: str = field(repr=False)
    key: CameraKey
    caller: Caller = field(compare=False)


class _SharedLookups[Key: Hashable, Value]:
    """One query at a time for each key. It goes on when its callers stop waiting."""

    def __init__(self, look_up: Callable[[Key], Coroutine[object, object, Value]]) -> None:
        self._look_up = look_up
        self.tasks: dict[Key, asyncio.Task[Value]] = {}

    async def get(self, key: Key) -> Value:
        """Raises the query's error, or TimeoutError."""
        if (task := self.tasks.get(key)) is None:
            task = self.tasks[key] = asyncio.create_task(self._look_up(key))
            task.add_done_callback(lambda _: self._forget(key))
        if not (await asyncio.wait([task], timeout=_DATABASE_S))[0]:
            raise TimeoutError
        return task.result()

    def _forget(self, key: Key) -> None:
        if not (task := self.tasks.pop(key)).cancelled():
            task.exception()  # or asyncio would log an error that came too late


class RestreamAccess:
    """Checks tokens, masks and cameras. Refusals are errors that the API has, too.

    Args:
        fleet: tokens, masks and cameras.
        audit_log: of the callers.
        statuses: reads what the recorders report.
        masks_file: in which the API process of this machine keeps all masks.
    """

    def __init__(
        self,
        fleet: Fleet,
        audit_log: AuditLog,
        statuses: Callable[[], Awaitable[Mapping[CameraKey, ReportedCameraStatus]]],
        masks_file: Path,
    ) -> None:
        self._fleet = fleet
        self._audit_log = audit_log
        self._statuses = statuses
        self._masks_file = masks_file
        self._requests = RateLimit()
        self._guesses = Cache[str, TokenBucket](_MAX_CACHED)
        self._tried_tokens = Cache[str, None](_MAX_CACHED)
        self._masked = Cache[CameraKey, bool](_MAX_CACHED)
        self._tokens = _SharedLookups[str, Token](
            lambda bearer: fleet.tokens.find_token(bearer, max_age_us=0)
        )
        self._masks = _SharedLookups(self._read_is_masked)

    async def close(self) -> None:
        """End the running queries."""
        await cancel_tasks([*self._tokens.tasks.values(), *self._masks.tasks.values()])

    async def grant(self, bearer: str, wanted: StreamAddress, address: str) -> StreamGrant:
        """Admit the client at an IP address, or raise."""
        token = await self._authenticate(bearer, address)
        caller = Caller(
            tenant=token.principal.tenant_for(wanted.tenant),
            principal=token.principal,
            until_us=token.expires_us,
            address=address,
            audit_log=self._audit_log,
        ).for_camera(wanted.camera)
        caller.need(Role.VIEWER, "watch_live", reach=Reach.CAMERA)
        key = CameraKey(caller.tenant, wanted.camera)
        await self._check_masks(caller, key)
        return StreamGrant(bearer=bearer, key=key, caller=caller)

    async def check(self, grant: StreamGrant) -> None:
        """Raise if the token has ended, or masks apply now."""
        if grant.caller.until_us is not None and grant.caller.until_us <= now_us():
            raise Unauthenticated("the token has expired: make a new one")
        with suppress(FleetUnavailable, TimeoutError):
            async with asyncio.timeout(1.5 * _DATABASE_S):
                await self._find_token(grant.bearer)
        await self._check_masks(grant.caller, grant.key)

    async def is_recording(self, key: CameraKey, *, is_sub: bool) -> bool:
        """Whether a stream is connected; raises if no recorder has it."""
        name = f"camera {key.camera!r}"
        if (status := (await self._statuses()).get(key)) is None:
            camera = await self._fleet.camera(key.tenant, key.camera)
            if url_scheme(camera.url) == SITE_SCHEME:
                text = f"{name} belongs to a site: set rtsp.listen there, and read it from the site"
                raise Problem(404, "at-site", text)
            if not camera.has_address:
                raise Problem(404, "not-found", f"{name} has no live stream: {IMPORTED_REASON}")
            cause = "has no recorder now: try again" if camera.enabled else "is switched off"
            raise Problem(503, "no-pictures", f"{name} {cause}")
        if is_sub and not status.sub_state:
            text = f"{name} has no sub stream beside its main stream: ask for /{key.camera}"
            raise Problem(404, "not-found", text)
        return (status.sub_state if is_sub else status.state) == "recording"

    async def _authenticate(self, bearer: str, address: str) -> Token:
        """A repeated token is no guess, so a program with an old one locks no other out."""
        self._requests.take(address)
        digest = hash_secret(bearer)
        guesses = self._guesses.get_or_make(
            address, lambda: TokenBucket(1 / _GUESS_US, MAX_GUESSES, SystemClock())
        )
        is_new = digest not in self._tried_tokens
        if is_new and guesses.left < 1:
            text = "too many wrong tokens from this address: wait a minute and try again"
            raise Problem(429, "too-many-requests", text)
        self._tried_tokens.put(digest, None)
        try:
            return await self._find_token(bearer)
        except Unauthenticated:
            if is_new:
                guesses.spend(1)
            raise

    async def _find_token(self, bearer: str) -> Token:
        try:
            return await self._tokens.get(bearer)
        except TimeoutError:
            return await self._fleet.tokens.find_token(bearer, max_age_us=HOUR_US)

    async def _check_masks(self, caller: Caller, key: CameraKey) -> None:
        if not caller.operates(key.camera) and await self._is_masked(key):
            text = (
                f"camera {key.camera!r} has privacy masks, which the restream cannot apply: "
                "use a token with the role operator, or the web UI"
            )
            raise Problem(403, "masked", text)

    async def _is_masked(self, key: CameraKey) -> bool:
        try:
            return await self._masks.get(key)
        except FleetNotFound:  # the tenant has no rules
            return False
        except FleetUnavailable, TimeoutError:
            stored = await asyncio.to_thread(MaskAccess, _without_database, self._masks_file)
            return bool(self._masked.get(key) or await stored.masks(key))

    async def _read_is_masked(self, key: CameraKey) -> bool:
        return self._masked.put(key, bool(await self._fleet.rules.masks(key.tenant, key.camera)))


async def _without_database(_tenant: str, _camera: str) -> Redactions:
    raise FleetUnavailable("the database does not answer")
