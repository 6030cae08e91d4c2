"""Address of a language model."""

from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from kilocam.core import is_loopback
from kilocam.core.settings import LlmSettings

_COMPOSE_SERVICE = "ollama"
"""Of `deploy/compose.yaml`. Its network stays inside the machine."""
_CONTAINER_MARKS = (Path("/.dockerenv"), Path("/run/.containerenv"))


@dataclass(frozen=True, slots=True, kw_only=True)
class LlmEndpoint:
    """An OpenAI-compatible endpoint; the settings check `base_url`."""

    base_url: str
    """The part before `/chat/completions`."""
    model: str
    api_key: str = field(default="", repr=False)
    """Empty if the endpoint needs no key."""
    proxy: str = field(default="", repr=False)

    @property
    def label(self) -> str:
        """Model and host for logs, without the key."""
        return f"{self.model} at {urlsplit(self.base_url).netloc}"

    @property
    def is_unencrypted(self) -> bool:
        """Whether pictures, answers and the key cross a network without TLS."""
        parts = urlsplit(self.base_url)
        if parts.hostname == _COMPOSE_SERVICE and any(each.exists() for each in _CONTAINER_MARKS):
            return False
        return parts.scheme != "https" and not is_loopback(parts.hostname or "")


def llm_endpoint(settings: LlmSettings) -> LlmEndpoint:
    """Return the configured endpoint."""
    return LlmEndpoint(
        base_url=settings.base_url,
        model=settings.model,
        api_key=settings.api_key,
        proxy=settings.proxy,
    )
