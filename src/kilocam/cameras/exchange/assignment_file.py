"""The file with the cameras that a recorder records.

With it a recorder starts without database and queue. The control process writes the file, and
`kilocam up` adds the cameras of the settings file; among several machines the process `machine`
does both. Camera addresses contain passwords, so they are encrypted with the installation's camera
key.
"""

import asyncio
import json
import logging
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kilocam.core import CameraKey, ConfigError
from kilocam.core.background import poll_in_thread
from kilocam.core.files import write_atomic
from kilocam.core.settings import CameraSettings
from kilocam.core.types.camera_address import CameraHosts, connected_hosts
from kilocam.core.types.camera_options import DEFAULT_OPTIONS, CameraOptions, Transport
from kilocam.fleet import AddressCipher, DecryptionFailed
from kilocam.recording.types.sub_streams import sub_stream_key

if TYPE_CHECKING:
    from kilocam.cameras.ingest import CameraSpec
    from kilocam.cameras.ingest.tenant_networks import TenantNetworks

FORMAT = 1
POLL_S = 0.5

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class AssignedCamera:
    """A camera of the recorder, and its retention.

    A declared camera is one of the settings file. If it is missing there at the next start, it is
    removed here without the control process.
    """

    tenant: str
    camera: str
    url: str = field(repr=False)
    detect_url: str = field(default="", repr=False)
    transport: Transport = "auto"
    options: CameraOptions = DEFAULT_OPTIONS
    keep_us: int
    declared: bool = False
    own_keep: bool | None = None
    """Whether `keep_us` is a setting of the camera, not a copy of `storage.keep`. None: unknown,
    because an earlier version wrote the file."""

    paused: bool = False
    """The camera is not recorded now; its footage stays until its retention ends."""
    elsewhere: bool = False
    """It is paused here because another recorder has it."""
    hosts: tuple[str, ...] = ()
    """In place of the addresses of a camera that is `elsewhere`: closed to other tenants."""
    restricted: bool = False
    """A further tenant gave the addresses, so its network rule applies to each connection."""

    @property
    def place(self) -> CameraHosts:
        """Where the camera is."""
        hosts = self.hosts or connected_hosts(self.url, self.detect_url)
        return CameraHosts(self.key, hosts, self.restricted)

    @property
    def key(self) -> CameraKey:
        """The camera's full name."""
        return CameraKey(self.tenant, self.camera)

    def retention_us(self, default_us: int) -> int:
        """The retention of its footage; `default_us` is the present value of `storage.keep`."""
        if self.own_keep is None and not self.declared:
            return max(self.keep_us, default_us)  # until the control process writes the file again
        return self.keep_us if self.own_keep or self.declared else default_us

    @property
    def spec(self) -> CameraSpec:
        """The stream that is the camera's footage, for `kilocam.cameras.ingest`."""
        from kilocam.cameras.ingest import CameraSpec  # the supervisor starts sooner without it

        url = self.detect_url if self.detect_url and self.options.record == "sub" else self.url
        return CameraSpec(
            tenant=self.tenant,
            camera=self.camera,
            url=url,
            transport=self.transport,
            rotation=self.options.rotation,
        )

    @property
    def has_two_streams(self) -> bool:
        """Whether a sub stream is received beside the main stream."""
        return bool(self.detect_url) and self.options.record != "sub"

    @property
    def specs(self) -> tuple[CameraSpec, ...]:
        """All streams to connect."""
        if not self.has_two_streams:
            return (self.spec,)
        name = sub_stream_key(self.key).camera
        return self.spec, replace(self.spec, camera=name, url=self.detect_url)


def share_places(networks: TenantNetworks, cameras: Sequence[AssignedCamera]) -> None:
    """Tell `networks` where the cameras are, if any of them needs a rule."""
    is_needed = any(each.restricted and not each.elsewhere for each in cameras)
    networks.set_cameras([each.place for each in cameras] if is_needed else ())


def declared_camera(camera: CameraSettings, default_keep_us: int) -> AssignedCamera:
    """A camera of the settings file."""
    return AssignedCamera(
        tenant=camera.tenant,
        camera=camera.id,
        url=camera.url,
        detect_url=camera.detect_url,
        transport=camera.transport,
        options=camera.options,
        keep_us=camera.keep or default_keep_us,
        declared=True,
    )


def camera_item(camera: AssignedCamera, seal: AddressCipher) -> dict[str, object]:
    """A camera as JSON values, which `read_camera` reads."""
    return {
        "tenant": camera.tenant,
        "camera": camera.camera,
        "url": seal.seal(camera.url, str(camera.key)),
        "detect_url": camera.detect_url and seal.seal(camera.detect_url, str(camera.key)),
        "transport": camera.transport,
        "options": camera.options.as_json(),
        "keep_us": camera.keep_us,
        "declared": camera.declared,
        "own_keep": camera.own_keep,
        "paused": camera.paused,
        "elsewhere": camera.elsewhere,
        "hosts": camera.hosts,
        "restricted": camera.restricted,
    }


def write_assignment(file: Path, cameras: Iterable[AssignedCamera], seal: AddressCipher) -> None:
    """Write the cameras of a recorder to `file`."""
    items = [camera_item(camera, seal) for camera in cameras]
    write_atomic(file, json.dumps({"format": FORMAT, "cameras": items}, indent=1))


def read_assignment(file: Path, seal: AddressCipher) -> list[AssignedCamera]:
    """Read the cameras of `file`; none if it does not exist yet.

    Raises:
        ConfigError: the file is damaged, or a newer version wrote it.
    """
    try:
        content = json.loads(file.read_text())
        if content["format"] != FORMAT:
            raise ConfigError(
                f"assignment {file} has format {content['format']}, this Kilocam reads {FORMAT}; "
                "upgrade Kilocam"
            )
        return [camera for item in content["cameras"] if (camera := read_camera(item, seal))]
    except FileNotFoundError:
        return []
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise ConfigError(f"assignment {file} is damaged ({error}); remove it") from None


def read_camera(item: Mapping[str, Any], seal: AddressCipher) -> AssignedCamera | None:
    """Parse one camera; None if its address was encrypted with a key that is lost."""
    # `Any`: JSON; `read_assignment` catches the errors of wrong types.
    context = f"{item['tenant']}/{item['camera']}"
    try:
        url = seal.unseal(item["url"], context)
        detect_url = seal.unseal(item["detect_url"], context) if item.get("detect_url") else ""
    except DecryptionFailed as error:
        _log.warning("%s", error)
        return None
    return AssignedCamera(
        tenant=item["tenant"],
        camera=item["camera"],
        url=url,
        detect_url=detect_url,
        transport=item.get("transport", "tcp"),
        options=CameraOptions(**item["options"]) if item.get("options") else DEFAULT_OPTIONS,
        keep_us=item["keep_us"],
        declared=item.get("declared", False),
        own_keep=item.get("own_keep"),
        paused=item.get("paused", False),
        elsewhere=item.get("elsewhere", False),
        hosts=tuple(item.get("hosts", ())),
        restricted=item.get("restricted", False),
    )


async def watch_assignment(file: Path, seal: AddressCipher) -> AsyncIterator[list[AssignedCamera]]:
    """Yield the cameras now, and again after each change of the file."""
    while True:
        seen = await asyncio.to_thread(_state, file)
        yield await asyncio.to_thread(read_assignment, file, seal)
        await poll_in_thread(lambda: _state(file) != seen, POLL_S)  # noqa: B023 - awaited here


def _state(file: Path) -> tuple[int, int]:
    try:
        stat = file.stat()
    except FileNotFoundError:
        return (0, 0)
    return (stat.st_mtime_ns, stat.st_ino)
