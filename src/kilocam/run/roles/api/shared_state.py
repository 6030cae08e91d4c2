"""Makes several API servers behave as one. docs/design/api.md lists all state and where it is."""

import asyncio
import logging
from contextlib import suppress
from functools import partial

from kilocam.analysis.machine_models.model_manager import model_group
from kilocam.analysis.machine_models.shared_models import SharedModelStatus
from kilocam.core import CameraKey
from kilocam.core.bus import Bus
from kilocam.core.tasks import Tasks, Work
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.accounts.shared_revocations import SharedRevocations
from kilocam.fleet.accounts.token_revocations import forget_revoked_token
from kilocam.recording.evidence import ClipFiles
from kilocam.run.installation.first_token import copy_first_token
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.application import ApiApplication
from kilocam.run.roles.api.server import ApiServer, copy_remaining_clips
from kilocam.run.roles.api.stores import ApiStores

_START_S = 5.0
_log = logging.getLogger(__name__)


class SharedApiState:
    """The connection of this server with the others; make it before entering `bus`."""

    def __init__(self, bus: Bus, *, is_first: bool = True) -> None:
        self._group = bus.peers("api")
        self._revocations = SharedRevocations(bus)
        self._models = SharedModelStatus(bus)
        self.server = ApiServer(
            peers=ApiPeers(self._group),
            models=self._models.read,
            model_group=model_group(bus),
            is_first=is_first,
        )

    def attach(
        self, installation: Installation, stores: ApiStores, application: ApiApplication
    ) -> Tasks:
        """Share the state of `stores`; returns the tasks that have to run for it."""
        peers, users, masks = self.server.peers, stores.users, stores.masks
        self._users = users
        users.share = peers.topic("users", str, users.reload).announce
        masks.share = peers.topic("masks", CameraKey, masks.reload).announce
        peers.after_missed_change(users.reload_all)
        peers.after_missed_change(masks.reload_all)
        self._revocations.attach(
            stores.sessions.revocations,
            peers,
            stores.fleet.documents,
            partial(forget_revoked_token, stores.fleet.tokens),
        )
        tasks: dict[str, Work] = {
            "reporting the state of an API server": application.servers.run,
            "talking to other API servers": self._group.run,
            "catching up with other API servers": peers.run,
            "sharing ended sessions": self._revocations.run,
            "reading ended sessions": self._revocations.follow_database,
            "receiving the models of analysts": self._models.group.run,
            "sharing the counts of requests": application.limit.run,
        }
        if installation.is_shared and self.server.is_first:
            tokens, clips = stores.fleet.tokens, application.clips
            tasks["copying the first token"] = partial(copy_first_token, installation, tokens)
            tasks["copying kept clips"] = partial(self._move_earlier_clips, installation, clips)
        return tasks

    async def _move_earlier_clips(self, installation: Installation, clips: ClipFiles) -> None:
        """Clips on this machine do not fill the database until another server needs them."""
        while not (installation.settings.storage.cold or self._group.others()):  # noqa: ASYNC110 - rare
            await asyncio.sleep(1)
        await copy_remaining_clips(clips)

    async def wait_current(self) -> None:
        """Wait until this server knows the users and ended sessions, but not for dead engines."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_START_S):
                await self._group.joined.wait()
                await self._revocations.wait_loaded()
                await self._users.loaded.wait()
                return
        _log.warning(
            "queue or database does not answer: this API server starts with the users and ended "
            "sessions that it knew last"
        )

    async def leave(self) -> None:
        """Tell the others that this server stops."""
        await self._group.leave()
