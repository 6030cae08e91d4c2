"""The speaker of a site's camera. The site decides whose turn it is."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass

from kilocam.core.background import cancel_tasks
from kilocam.fleet.access import Caller
from kilocam.sites.calls.camera_ids import site_camera_id
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.forwarding.site_answers import parse_problem
from kilocam.sites.forwarding.site_calls import SiteCalls, site_deadline

_READY_S = 20.0
_BYTES_PER_S = 32_000
_AHEAD_S = 0.5
"""Sound that waits at the site. More would go on playing after the caller's access has ended."""


@dataclass(slots=True)
class SiteSpeaker:
    """Like `CameraSpeaker`. After its first message, the site sends only a problem."""

    _site: LinkedSite
    _send: Callable[[bytes], Awaitable[None]]
    _problem: asyncio.Task[str | bytes]
    _played_s: float = 0.0
    """When all that was sent has been played, by the clock of the loop."""

    async def play(self, sound: bytes) -> None:
        """Send samples as fast as they play; raises if the site has ended the talk."""
        if self._problem.done():
            raise parse_problem(self._site, self._problem.result())
        await self._send(sound)
        now_s = asyncio.get_running_loop().time()
        self._played_s = max(now_s, self._played_s) + len(sound) / _BYTES_PER_S
        await asyncio.sleep(self._played_s - now_s - _AHEAD_S)

    async def finish(self) -> None:
        """Let the site play the rest."""
        await asyncio.sleep(self._played_s - asyncio.get_running_loop().time())


@asynccontextmanager
async def open_site_speaker(
    calls: SiteCalls, caller: Caller, site: LinkedSite, camera: str
) -> AsyncIterator[SiteSpeaker]:
    """The speaker, once the camera listens; raises the site's problem."""
    path = f"/v1/cameras/{site_camera_id(camera, site)}/talk"
    async with calls.websocket(caller, site, path) as socket:
        async with site_deadline(site, _READY_S):
            first = await socket.recv()
        if not isinstance(first, str) or not first.startswith('{"max_s"'):
            raise parse_problem(site, first)
        problem = asyncio.create_task(socket.recv())
        try:
            yield SiteSpeaker(site, socket.send, problem)
        finally:
            await cancel_tasks([problem])
