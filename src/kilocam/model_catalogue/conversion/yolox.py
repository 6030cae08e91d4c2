"""YOLOX: its makers publish ONNX, which is stored unchanged."""

import shutil
from collections.abc import Sequence
from pathlib import Path

from kilocam.analysis.models.coco import COCO
from kilocam.analysis.models.manifest import YOLOX_RUNTIME
from kilocam.model_catalogue.conversion.layout import ModelLayout


def convert(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Copy the network into `folder`."""
    [network] = sources
    shutil.copyfile(network, folder / "network.onnx")
    return ModelLayout(
        file=f"{folder.name}/network.onnx",
        runtime=YOLOX_RUNTIME,
        input=(1, 3, 416, 416),
        classes=dict(enumerate(COCO.values())),
    )
