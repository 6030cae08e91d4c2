"""The models that `kilocam models` knows. A further model needs an entry, a converter and a trial.

This module loads no library for models, so API servers can list the entries.
"""

import os
from collections.abc import Mapping
from dataclasses import dataclass, replace

from kilocam.analysis.models.manifest import DESCRIPTION_MODEL, STRONG_MODEL, YOLOX_MODEL
from kilocam.analysis.models.setup.http_download import RemoteFile

HUGGING_FACE = "https://huggingface.co"


@dataclass(frozen=True, slots=True, kw_only=True)
class CatalogueEntry:
    """A model, and where its makers publish it."""

    name: str
    version: str
    """It changes with the makers' files, and with a conversion that gives other numbers."""
    purpose: str
    licence: str
    source: str
    files: tuple[RemoteFile, ...]
    """The weights come first."""
    installed_bytes: int
    converter: str
    """Module of `conversion`, with a function `convert`."""
    trial: str
    """Function of `trial.py`."""
    is_default: bool = False
    """`kilocam setup` adds it."""
    accepts_other_exports: bool = False
    """A user's file with another hash is tried instead of refused. Only for files that are stored
    unchanged: converters trust their input."""

    @property
    def download_bytes(self) -> int:
        """The size of the makers' files."""
        return sum(file.size_bytes for file in self.files)

    def remote_files(self) -> list[RemoteFile]:
        """The makers' files, on the mirror of Hugging Face that `HF_ENDPOINT` names, if any."""
        mirror = os.environ.get("HF_ENDPOINT", "").strip().rstrip("/") or HUGGING_FACE
        return [replace(f, url=f.url.replace(HUGGING_FACE, mirror, 1)) for f in self.files]


_DETR = f"{HUGGING_FACE}/facebook/detr-resnet-50/resolve/1d5f47bd3bdd2c4bbfa585418ffe6da5028b4c0b"
_SIGLIP = (
    f"{HUGGING_FACE}/google/siglip2-base-patch16-224/resolve/"
    "75de2d55ec2d0b4efc50b3e9ad70dba96a7b2fa2"
)
_ENTRIES = (
    CatalogueEntry(
        name=YOLOX_MODEL,
        version="0.1.1rc0",
        purpose="Finds people, vehicles and animals; better than the built-in detector.",
        licence="Apache-2.0",
        source="GitHub Megvii-BaseDetection/YOLOX, release 0.1.1rc0",
        files=(
            RemoteFile(
                url="https://github.com/Megvii-BaseDetection/YOLOX/releases/download/0.1.1rc0/"
                "yolox_nano.onnx",
                sha256="c789161ed43c8269fcd4e67c67eeeb4e80c622da2eb296a20bc6007bd18a0b7d",
                size_bytes=3_659_407,
            ),
        ),
        installed_bytes=3_659_407,
        converter="yolox",
        trial="try_detector",
        is_default=True,
        accepts_other_exports=True,
    ),
    CatalogueEntry(
        name=STRONG_MODEL,
        version="1d5f47bd-1",
        purpose="Takes a second look at motion without an object; finds more people at night.",
        licence="Apache-2.0",
        source="Hugging Face facebook/detr-resnet-50, revision 1d5f47bd",
        files=(
            RemoteFile(
                url=f"{_DETR}/model.safetensors",
                sha256="830f5e2eeaada8c8c8281779dcc8ab12833972eb8514ed0a35be6c1d4420ad81",
                size_bytes=166_587_896,
            ),
        ),
        installed_bytes=166_400_000,
        converter="detr",
        trial="try_strong_detector",
    ),
    CatalogueEntry(
        name=DESCRIPTION_MODEL,
        version="75de2d55-1",
        purpose="Searches by description, and finds the same person on other cameras.",
        licence="Apache-2.0",
        source="Hugging Face google/siglip2-base-patch16-224, revision 75de2d55",
        files=(
            RemoteFile(
                url=f"{_SIGLIP}/model.safetensors",
                sha256="612923381c76ec5a9bed335d1c48827e3f2e506ac31b044b63b2031fadee6a0b",
                size_bytes=1_500_800_904,
            ),
            RemoteFile(
                url=f"{_SIGLIP}/tokenizer.json",
                sha256="cb9140fae3ac5122c972d37adf83e1248471a38147ad76f8215c8872c6fd8322",
                size_bytes=34_363_039,
            ),
        ),
        installed_bytes=420_000_000,
        converter="siglip",
        trial="try_joint_model",
    ),
)
CATALOGUE: Mapping[str, CatalogueEntry] = {entry.name: entry for entry in _ENTRIES}
