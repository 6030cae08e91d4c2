"""Chooses the speech model among the installed ones. It loads no library for models."""

from dataclasses import dataclass
from pathlib import Path

from kilocam.analysis.models.manifest import (
    SPEECH_MODEL,
    SPEECH_MODELS,
    Model,
    is_installed,
    load_model,
)


@dataclass(frozen=True, slots=True)
class SpeechModelChoice:
    """The speech model of a folder of models; it follows what is added and removed."""

    directory: Path
    configured: str = ""
    """The setting `analysis.speech_model`."""

    @property
    def name(self) -> str:
        """The configured model, or else the best installed one, or else the missing default."""
        installed = (name for name in SPEECH_MODELS if is_installed(name, self.directory))
        return self.configured or next(installed, SPEECH_MODEL)

    def load(self) -> Model:
        """Load it.

        Raises:
            ModelError: it is missing or damaged.
        """
        return load_model(self.name, self.directory)
