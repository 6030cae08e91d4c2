"""The cameras in the settings files of several machines, as one list.

A camera is declared as long as any file has it. It is removed only when a machine says that its
file had the camera and has it no more. If a file is gone with its machine, its cameras stay, and
can be changed in the page from then on.
"""

import base64
import json
import logging
import zlib
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal
from urllib.parse import urlsplit

from kilocam.core import LOCAL_SCHEMES, CameraKey, is_loopback, url_scheme
from kilocam.core.settings import CameraSettings
from kilocam.fleet import AddressCipher, DecryptionFailed
from kilocam.fleet.machines import Declaration, MachinesView

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclaredCameras:
    """What all settings files declare, by `tenant/id`."""

    cameras: dict[str, CameraSettings] = field(default_factory=dict, repr=False)
    only_on: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """For devices, files and loopback addresses: the machines that declare them."""
    dropped: frozenset[str] = frozenset()
    unreadable: frozenset[str] = frozenset()

    def fate_of(self, key: CameraKey) -> Literal["keep", "remove", "release"]:
        """What happens to a camera that was declared, and is not among `cameras`."""
        if str(key) in self.unreadable:
            return "keep"
        return "remove" if str(key) in self.dropped else "release"


def key_of(camera: CameraSettings) -> str:
    """`tenant/id`."""
    return f"{camera.tenant}/{camera.id}"


def make_declaration(
    machine: str, cameras: Sequence[CameraSettings], ever: set[str], cipher: AddressCipher
) -> Declaration:
    """The declaration of a machine; `ever` are all cameras that it has ever declared."""
    keys = tuple(map(key_of, cameras))
    # Without defaults, an older version reads it unless a newer setting is used.
    values = [camera.model_dump(mode="json", exclude_defaults=True) for camera in cameras]
    packed = base64.b85encode(zlib.compress(json.dumps(values).encode())).decode()
    return Declaration(
        cameras=keys,
        sealed=cipher.seal(packed, f"declared by {machine}"),
        dropped=tuple(sorted(ever.difference(keys))),
    )


def merge_declarations(view: MachinesView, cipher: AddressCipher) -> DeclaredCameras:
    """All declarations; of two for one camera, that of a running machine counts, then by name."""
    cameras: dict[str, CameraSettings] = {}
    machines: dict[str, list[str]] = defaultdict(list)
    dropped: set[str] = set()
    unreadable: set[str] = set()
    for name in sorted(view.declarations, key=lambda name: (view.is_away(name), name)):
        declaration = view.declarations[name]
        try:
            declared = _unseal(name, declaration, cipher) if declaration.cameras else []
        except DecryptionFailed, ValueError, zlib.error:
            _log.warning(
                "the cameras in the settings file of machine %s are not applied: give it the same "
                "key file and the same version of Kilocam as the others",
                name,
            )
            unreadable.update(declaration.cameras)
            continue
        dropped.update(declaration.dropped)
        for camera in declared:
            key = key_of(camera)
            if cameras.setdefault(key, camera) == camera:
                machines[key].append(name)
            else:
                _log.warning(
                    "camera %s differs in the settings files of machines %s and %s, and the first "
                    "one counts: declare it once, or alike",
                    key,
                    machines[key][0],
                    name,
                )
    return DeclaredCameras(
        cameras=cameras,
        only_on={key: tuple(sorted(machines[key])) for key in cameras if _is_local(cameras[key])},
        dropped=frozenset(dropped),
        unreadable=frozenset(unreadable),
    )


def _unseal(machine: str, declaration: Declaration, cipher: AddressCipher) -> list[CameraSettings]:
    packed = base64.b85decode(cipher.unseal(declaration.sealed, f"declared by {machine}"))
    return [CameraSettings.model_validate(each) for each in json.loads(zlib.decompress(packed))]


def _is_local(camera: CameraSettings) -> bool:
    return url_scheme(camera.url) in LOCAL_SCHEMES or is_loopback(
        urlsplit(camera.url).hostname or ""
    )
