"""Connects imports to the disks: those of this machine, or among several those of a recorder."""

import asyncio
import json
import sys
from contextlib import AsyncExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING

from kilocam.cameras.importing.client import ImportClient
from kilocam.cameras.importing.errors import ImportUnavailable
from kilocam.cameras.importing.free_space import ImportSpace
from kilocam.cameras.importing.host import ImportHost
from kilocam.cameras.importing.messages import HostAnswer, HostRequest
from kilocam.cameras.importing.uploads import UploadFolder
from kilocam.cameras.importing.workers import ImportWorkers
from kilocam.core import ConfigError
from kilocam.core.background import cancel_tasks
from kilocam.core.tasks import supervise
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.fleet import KeyUse
from kilocam.recording.log import DiskIdentities
from kilocam.run.installation.archives import watch_machines
from kilocam.run.installation.installation import Installation

if TYPE_CHECKING:
    from kilocam.recording.footage_server.network import RemoteMachine

_WORKER = (sys.executable, "-P", "-m", "kilocam.run.installation.import_worker")


def open_import_client(installation: Installation, stack: AsyncExitStack) -> ImportClient:
    """For an API process, until `stack` closes."""
    if installation.is_shared and (watcher := watch_machines(installation)):
        return ImportClient(lambda: {e.name: partial(_ask_machine, e) for e in watcher.known})
    host = open_import_host(installation, stack)
    return ImportClient(lambda: {"": host.answer})


def open_import_host(installation: Installation, stack: AsyncExitStack) -> ImportHost:
    """Imports into the log of this machine, until `stack` closes."""
    workers = ImportWorkers(_WORKER, lambda: json.dumps(installation.to_json()))
    host = ImportHost(upload_folder(installation), import_space(installation), workers)
    expiring = asyncio.create_task(supervise("deleting expired uploads", host.run))
    stack.push_async_callback(cancel_tasks, [expiring])
    return host


def upload_folder(installation: Installation) -> UploadFolder:
    """The uploads on this machine."""
    secret = installation.keyring.newest(KeyUse.CAMERA).secret
    encrypts = installation.settings.storage.encrypt
    rules = RetentionRuleFile(installation.data, installation.settings)
    return UploadFolder(installation.footage, secret, encrypts=encrypts, is_erased=rules.is_erased)


def import_space(installation: Installation) -> ImportSpace:
    """The room on this machine."""
    file = RetentionRuleFile(installation.data, installation.settings)

    def max_size() -> int | None:
        with suppress(ConfigError):  # the recorder reports it
            if rules := file.rules():
                return rules.max_size
        return installation.settings.storage.max_size

    marks = DiskIdentities(installation.data.storage_marks)
    return ImportSpace(installation.footage, max_size, marks)


async def _ask_machine(machine: RemoteMachine, request: HostRequest, body: bytes) -> HostAnswer:
    frame = machine.request("import", body, request=request.model_dump(mode="json"))
    if (answer := await asyncio.to_thread(machine.ask, frame)) is None:
        raise ImportUnavailable(
            f"machine {machine.name}, which stores the import, does not answer: try again later"
        )
    return HostAnswer.model_validate_json(answer.body)
