"""What a conversion tells about the files that it has written."""

from dataclasses import dataclass, field

from kilocam.analysis.models.manifest import EmbeddingFormat


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelLayout:
    """The part of a manifest that depends on the conversion; see `ModelManifest`."""

    file: str
    """The main network, as `NAME/FILE` or `NAME.onnx`."""
    runtime: str
    input: tuple[int, ...] = ()
    classes: dict[int, str] = field(default_factory=dict)
    vectors: EmbeddingFormat | None = None
