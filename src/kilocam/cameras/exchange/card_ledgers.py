"""The files in which each camera with `fill_gaps` has its ledger of fills.

A file exists only while its camera is to be recorded on this machine. So a ledger never spans time
in which the camera was paused or removed, and such time is never fetched from its card.
"""

import logging
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from pathlib import Path

from pydantic import TypeAdapter

from kilocam.cameras.exchange.assignment_file import AssignedCamera
from kilocam.cameras.types.card_fills import CardLedger
from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.files import write_atomic

_log = logging.getLogger(__name__)


@cache
def _codec() -> TypeAdapter[CardLedger]:
    return TypeAdapter(CardLedger)


def fills_gaps(camera: AssignedCamera) -> bool:
    """Whether this machine fills the camera's gaps."""
    return camera.options.fill_gaps and bool(camera.options.onvif_url) and not camera.paused


def ledger_file(data: DataDir, key: CameraKey) -> Path:
    """The file of a camera."""
    return data.root / "cards" / key.tenant / f"{key.camera}.json"


def load_ledger(file: Path) -> CardLedger | None:
    """Read a ledger; None if there is none. A damaged one is made again from the log."""
    try:
        return _codec().validate_json(file.read_bytes())
    except FileNotFoundError:
        return None
    except ValueError:
        _log.warning("%s is damaged; the gaps of its camera are looked at again", file)
        return None


def save_ledger(file: Path, ledger: CardLedger) -> None:
    """Replace a ledger."""
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    write_atomic(file, _codec().dump_json(ledger))


def delete_other_ledgers(data: DataDir, cameras: Iterable[AssignedCamera]) -> None:
    """Delete all ledgers but those of the cameras whose gaps are filled."""
    with suppress(OSError):
        if files := set((data.root / "cards").glob("*/*.json")):
            wanted = {ledger_file(data, camera.key) for camera in cameras if fills_gaps(camera)}
            for file in files - wanted:
                file.unlink(missing_ok=True)
