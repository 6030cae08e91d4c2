"""Models whose published files are stored unchanged."""

import shutil
from collections.abc import Sequence
from pathlib import Path

from kilocam.analysis.model_catalogue.conversion.layout import ModelLayout
from kilocam.analysis.models.coco import COCO
from kilocam.analysis.models.manifest import YOLOX_RUNTIME


def copy_yolox(sources: Sequence[Path], folder: Path, side: int = 416) -> ModelLayout:
    """Copy the network into `folder`."""
    [network] = sources
    shutil.copyfile(network, folder / "network.onnx")
    return ModelLayout(
        file=f"{folder.name}/network.onnx",
        runtime=YOLOX_RUNTIME,
        input=(1, 3, side, side),
        classes=dict(enumerate(COCO.values())),
    )


def copy_large_yolox(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """The same for the networks from YOLOX-s on."""
    return copy_yolox(sources, folder, 640)


def copy_ocr(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Copy the networks that recognise and detect lines of text."""
    for source, name in zip(sources, ("rec.onnx", "det.onnx"), strict=True):
        shutil.copyfile(source, folder / name)
    return ModelLayout(file=f"{folder.name}/rec.onnx", runtime="rapidocr")
