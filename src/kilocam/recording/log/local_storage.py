"""The footage of this machine, for the services that maintain it."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.recording.log import RecordCipher
from kilocam.recording.types.erasures import ErasureList


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalStorage:
    """Its folders, keys and erasures; `recorders` names those that run."""

    data: DataDir
    settings: Settings
    paths: Sequence[Path]
    cipher: RecordCipher
    erasures: ErasureList
    recorders: Callable[[], Sequence[str]]
