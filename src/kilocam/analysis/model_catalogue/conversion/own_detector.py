"""Recognises the family, the input and the classes of a user's ONNX file, which stays unchanged."""

import ast
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np
import onnx
import onnxruntime  # type: ignore[import-untyped] # it ships no types

from kilocam.analysis.detection.yolox.network_reshape import STRIDES, Shapes, tensor_shapes
from kilocam.analysis.errors import SetupError
from kilocam.analysis.model_catalogue.conversion.external_data import external_tensors
from kilocam.analysis.model_catalogue.entries import OWN_SOURCE
from kilocam.analysis.models.coco import COCO
from kilocam.analysis.models.manifest import YOLOX_RUNTIME, ModelManifest, file_digest
from kilocam.core.types.object_classes import DETECTOR_LABELS

_NO_DETECTOR = "use a file of YOLOX, YOLOv8 to 11, DETR, RT-DETR, D-FINE or RF-DETR"
_FAMILY_BY_COLUMNS = {80: "rt-detr", 91: "rf-detr", 92: "detr"}
"""Hugging Face gives them the same outputs; their weights for COCO differ in the classes' count."""
_SMALL_YOLOX_SIDE, _YOLOX_SIDE, _SMALL_YOLOX_BYTES = 416, 640, 28_000_000
"""The makers train Nano and Tiny (20 MB) on smaller pictures than S (36 MB) and the others."""


def describe_detector(file: Path, origin: str, family: str, classes: str) -> ModelManifest:
    """The manifest of the network `NAME/FILE`.

    Args:
        file: the network.
        origin: the name that the user's file had.
        family: empty if it is to be recognised.
        classes: their names between commas, from number 0 on; empty if they are to be recognised.

    Raises:
        SetupError: it is no detector, or the user has to name its family or its classes.
    """
    inputs, outputs, notes = _read_interface(file)
    picture = next(iter(inputs.values()), ())
    if len(picture) != 4 or picture[0] > 1 or picture[1] not in (0, 3):
        raise SetupError(f"its input is not one picture, 1 x 3 x height x width; {_NO_DETECTOR}")
    if notes.get("task", "detect") != "detect":
        raise SetupError(f"its task is {notes['task']!r:.40}; export a model for detection")
    if _may_be_free_yolox(picture, outputs, notes):  # only a run tells its number of cells
        side = _SMALL_YOLOX_SIDE if file.stat().st_size < _SMALL_YOLOX_BYTES else _YOLOX_SIDE
        tried = (1, 3, picture[2] or side, picture[3] or side)
        shapes = _try_size(file, next(iter(inputs)), tried[2:])
        if [shape[1:2] for shape in shapes.values()] == [(_cell_count(tried),)]:
            picture, outputs = tried, shapes
    found, count = _recognise(outputs, picture, notes)
    if not (family := family or found):
        raise SetupError("its outputs fit several families; name one: detr, rt-detr or rf-detr")
    usual = json.loads(notes.get("imgsz", "[800, 800]" if family == "detr" else "[640, 640]"))
    sha256 = file_digest(file)
    return ModelManifest(
        name=file.parent.name,
        version=sha256[:8],
        file=f"{file.parent.name}/{file.name}",
        sha256=sha256,
        licence=notes.get("license", "").partition(" License")[0][:40] or "not stated",
        source=f"{OWN_SOURCE}{origin!r}",
        input=(1, 3, picture[2] or usual[0], picture[3] or usual[1]),
        classes=_find_classes(classes, count, notes),
        runtime=YOLOX_RUNTIME if family == "yolox" else f"onnx-{family}",
    )


def _read_interface(file: Path) -> tuple[Shapes, Shapes, dict[str, str]]:
    """The inputs, the outputs and the exporter's notes. A size that can vary is 0."""
    try:
        model = onnx.load_model_from_string(file.read_bytes())
    except MemoryError:
        raise
    except Exception:  # noqa: BLE001 - the error's type depends on protobuf's implementation
        model = onnx.ModelProto()
    if not model.graph.output:
        raise SetupError("it is not a whole ONNX file; export the model as ONNX")
    if next(external_tensors(model), None):
        raise SetupError(
            "its weights are in another file (external data); put both into one folder of the "
            "server, and run `kilocam models add-detector` with the ONNX file"
        )
    graph, notes = model.graph, {each.key: each.value for each in model.metadata_props}
    weights = {each.name for each in graph.initializer}
    inputs = tensor_shapes(each for each in graph.input if each.name not in weights)
    return inputs, tensor_shapes(graph.output), notes


def _may_be_free_yolox(picture: Sequence[int], outputs: Shapes, notes: Mapping[str, str]) -> bool:
    """A free size, and one table with a free number of rows. Ultralytics notes its size."""
    tables = [len(shape) == 3 and not shape[1] for shape in outputs.values()]
    return not all(picture[2:]) and tables == [True] and "imgsz" not in notes


def _cell_count(picture: Sequence[int]) -> int:
    return sum((picture[2] // stride) * (picture[3] // stride) for stride in STRIDES)


def _try_size(file: Path, name: str, size: Sequence[int]) -> Shapes:
    """The outputs for a black picture of this height and width; empty if the network fails."""
    with suppress(Exception):  # those of ONNX Runtime have no narrower common type
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1  # each thread takes some of the limited memory
        session = onnxruntime.InferenceSession(file, options, providers=["CPUExecutionProvider"])
        results = session.run(None, {name: np.zeros((1, 3, *size), np.float32)})
        return {e.name: np.shape(r) for e, r in zip(session.get_outputs(), results, strict=True)}
    return {}


def _recognise(
    outputs: Shapes, picture: Sequence[int], notes: Mapping[str, str]
) -> tuple[str, int]:
    """The family and the number of columns for classes; empty and 0 if the file does not tell."""
    ranks = {name: len(shape) for name, shape in outputs.items()}
    if ranks == {"labels": 2, "boxes": 3, "scores": 2}:
        return "rt-detr", 0
    if ranks.get("dets") == ranks.get("labels") == 3:
        return "rf-detr", outputs["labels"][2]
    if ranks.get("logits") == ranks.get("pred_boxes") == 3:
        return _FAMILY_BY_COLUMNS.get(outputs["logits"][2], ""), outputs["logits"][2]
    if list(ranks.values()) == [3]:
        [(_, rows, columns)] = outputs.values()
        cells = _cell_count(picture)
        if rows == cells > 0 and columns > 5:
            return "yolox", columns - 5
        if columns == 6:
            return "rt-detr" if notes.get("head") == "RTDETRDecoder" else "yolo", 0
        if rows == 300 and columns > 4:  # its queries
            return "rt-detr", columns - 4
        if rows > 4 and columns >= cells:
            return "yolo", rows - 4
    raise SetupError(f"its outputs are those of no known detector; {_NO_DETECTOR}")


def _find_classes(given: str, count: int, notes: Mapping[str, str]) -> dict[int, str]:
    """Networks of the DETR families may have one column more than they have classes."""
    if given:
        names = dict(enumerate(given.split(",")))
        if count and len(names) not in (count, count - 1):
            raise SetupError(f"it has {count} classes, not {len(names)}; name them all")
    elif "names" in notes:
        names = ast.literal_eval(notes["names"])
    elif "rfdetr_inference" in notes:
        names = json.loads(notes["rfdetr_inference"])["class_id_to_name"]
    elif count in (0, 80, 91, 92):
        names = COCO if count > 80 else dict(enumerate(COCO.values()))
    else:
        raise SetupError(f"it does not name its {count} classes; name them in their order")
    classes = {int(number): name.strip().lower() for number, name in names.items()}
    if set(classes.values()).isdisjoint(DETECTOR_LABELS):
        raise SetupError(
            f"Kilocam reports none of its classes; name them with {', '.join(DETECTOR_LABELS)}"
        )
    return classes
