"""Converts dlib's face ResNet to ONNX and its five landmarks to arrays, and copies YuNet.

dlib's file has the weights of the layers in order. How they are connected is published in its
example `dnn_face_recognition_ex.cpp`.
"""

import bz2
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from kilocam.analysis.enrichments.faces.types import CHIP_SIDE, DETECTOR_FILE, LANDMARKS_FILE
from kilocam.analysis.model_catalogue.conversion.dlib_file import DlibFile
from kilocam.analysis.model_catalogue.conversion.layout import ModelLayout
from kilocam.analysis.model_catalogue.conversion.onnx_graph import OnnxGraph

_BLOCK_COUNT = 14
_INPUT = (1, CHIP_SIDE, CHIP_SIDE, 3)


class _Planes(NamedTuple):
    """The square output of a layer."""

    name: str
    depth: int
    side: int


def convert(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Write the three models into `folder`."""
    network, landmarks, detector = sources
    _convert_network(_open(network), OnnxGraph(folder / "network.onnx"))
    _convert_landmarks(_open(landmarks), folder / LANDMARKS_FILE)
    shutil.copyfile(detector, folder / DETECTOR_FILE)
    return ModelLayout(file=f"{folder.name}/network.onnx", runtime="faces", input=_INPUT)


def _open(file: Path) -> DlibFile:
    data = file.read_bytes()
    return DlibFile(bz2.decompress(data) if data.startswith(b"BZh") else data)


def _convert_network(file: DlibFile, graph: OnnxGraph) -> None:
    file.skip_to("input_rgb_image_sized")
    mean = np.array([file.read_float() for _ in "rgb"], np.float32)
    scaled = graph.node("Div", graph.node("Sub", "rgb", mean), np.float32(256))
    picture = _Planes(graph.node("Transpose", scaled, perm=[0, 3, 1, 2]), 3, CHIP_SIDE)
    planes = _pool(graph, "MaxPool", _relu(graph, _convolve(file, graph, picture)), 3)
    for _ in range(_BLOCK_COUNT):
        branch = _convolve(file, graph, _relu(graph, _convolve(file, graph, planes)))
        if branch.side < planes.side:
            planes = _pool(graph, "AveragePool", planes, 2)
        planes = _relu(graph, _add(graph, planes, branch))
    file.skip_to("fc_2")
    outputs, inputs = file.read_integer(), file.read_integer()
    means = graph.node("Flatten", graph.node("GlobalAveragePool", planes.name))
    vector = graph.node("MatMul", means, file.read_tensor().reshape(inputs, outputs))
    graph.save("rgb", np.float32, _INPUT, {"vector": vector})


def _convolve(file: DlibFile, graph: OnnxGraph, planes: _Planes) -> _Planes:
    """The next convolution, with the scale and shift that follow it."""
    file.skip_to("con_4")
    numbers = file.read_tensor()
    count, size, _, stride, _, padding, _ = (file.read_integer() for _ in range(7))
    file.skip_to("affine_")
    scale, shift = file.read_tensor().reshape(2, count)
    weights = numbers[:-count].reshape(count, -1, size, size) * scale.reshape(-1, 1, 1, 1)
    bias = numbers[-count:] * scale + shift
    name = graph.node("Conv", planes.name, weights, bias, strides=[stride] * 2, pads=[padding] * 4)
    return _Planes(name, count, (planes.side + 2 * padding - size) // stride + 1)


def _relu(graph: OnnxGraph, planes: _Planes) -> _Planes:
    return planes._replace(name=graph.node("Relu", planes.name))


def _pool(graph: OnnxGraph, operator: str, planes: _Planes, size: int) -> _Planes:
    name = graph.node(operator, planes.name, kernel_shape=[size] * 2, strides=[2, 2])
    return _Planes(name, planes.depth, (planes.side - size) // 2 + 1)


def _add(graph: OnnxGraph, *terms: _Planes) -> _Planes:
    """Terms of different shapes are filled up with zeros, as dlib does."""
    count, side = max(each.depth for each in terms), max(each.side for each in terms)
    names = []
    for each in terms:
        ends = np.array([0] * 5 + [count - each.depth] + [side - each.side] * 2, np.int64)
        names.append(graph.node("Pad", each.name, ends) if ends.any() else each.name)
    return _Planes(graph.node("Add", *names), count, side)


def _convert_landmarks(file: DlibFile, target: Path) -> None:
    """See `LandmarkModel` for the arrays."""
    integer, number = file.read_integer, file.read_float

    def items() -> range:
        return range(integer())

    integer()  # the version
    start, splits, leaves = file.read_matrix(), [], []
    for _ in (stages := items()):
        for _ in items():
            splits.append(np.array([(integer(), integer(), number()) for _ in items()], np.float32))
            leaves.append(np.array([file.read_matrix() for _ in items()], np.float32))
    anchors = [[integer() for _ in items()] for _ in items()]
    offsets = [[(number(), number()) for _ in items()] for _ in items()]
    by_stage = np.reshape(splits, (len(stages), -1, *splits[0].shape))
    np.savez(
        target,
        start=np.array(start, np.float32).view(np.complex64),
        anchors=np.array(anchors, np.int16),
        offsets=np.array(offsets, np.float32).view(np.complex64)[..., 0],
        pairs=by_stage[..., :2].astype(np.int16),
        thresholds=by_stage[..., 2],
        leaves=np.reshape(leaves, (len(stages), -1, *leaves[0].shape)).view(np.complex64),
    )
