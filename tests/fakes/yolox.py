"""A tiny network with the inputs and outputs of YOLOX, which finds bright red spots.

A cell of the finest head that is all red shows a person of 16 x 32 pixels.
"""

import hashlib
from pathlib import Path

import numpy as np
import onnx
from onnx import helper, numpy_helper

from kilocam.analysis import ModelManifest
from kilocam.analysis.models.manifest import YOLOX_MODEL, YOLOX_RUNTIME

SIZE = 416
_COLUMNS = 85


def yolox_network(*, is_rigid: bool = False) -> bytes:
    """The network. Its `Slice`, `Resize` and `Reshape` nodes name the input's size.

    Args:
        is_rigid: also add a constant of that size, so that it cannot be reshaped.
    """
    weights, bias = np.zeros((_COLUMNS, 3, 1, 1), np.float32), np.zeros(_COLUMNS, np.float32)
    weights[4, :, 0, 0] = -0.01, -0.01, 0.0035  # blue, green, red
    bias[:6] = 0.5, 0.5, np.log(2), np.log(4), 0, 1
    values = {
        "weights": weights,
        "bias": bias,
        "none": weights * 0,
        "starts": np.array([0, 0]),
        "ends": np.array([SIZE, SIZE]),
        "axes": np.array([2, 3]),
        "steps": np.array([2, 2]),
        "empty": np.zeros(0, np.float32),
        "sizes": np.array([1, 3, SIZE // 16, SIZE // 16]),
        "zeros": np.zeros((1, 1, SIZE, SIZE) if is_rigid else (1,), np.float32),
    }
    node = helper.make_node
    nodes = [
        node("Add", ["in", "zeros"], ["added"]),
        node("Slice", ["added", "starts", "ends", "axes", "steps"], ["2"]),
        node("AveragePool", ["2"], ["8"], kernel_shape=[4, 4], strides=[4, 4]),
        node("AveragePool", ["8"], ["32"], kernel_shape=[4, 4], strides=[4, 4]),
        node("Resize", ["32", "empty", "empty", "sizes"], ["16"]),
    ]
    for stride in (8, 16, 32):
        values[f"shape{stride}"] = np.array([1, _COLUMNS, (SIZE // stride) ** 2])
        used = "weights" if stride == 8 else "none"
        nodes.append(node("Conv", [str(stride), used, "bias"], [f"head{stride}"]))
        nodes.append(node("Reshape", [f"head{stride}", f"shape{stride}"], [f"list{stride}"]))
    nodes.append(node("Concat", ["list8", "list16", "list32"], ["all"], axis=2))
    nodes.append(node("Transpose", ["all"], ["out"], perm=[0, 2, 1]))
    cells = sum((SIZE // stride) ** 2 for stride in (8, 16, 32))
    graph = helper.make_graph(
        nodes,
        "spots",
        [helper.make_tensor_value_info("in", onnx.TensorProto.FLOAT, (1, 3, SIZE, SIZE))],
        [helper.make_tensor_value_info("out", onnx.TensorProto.FLOAT, (1, cells, _COLUMNS))],
        [numpy_helper.from_array(value, name) for name, value in values.items()],
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 11)], ir_version=7)
    return model.SerializeToString()


def install_yolox(directory: Path, network: bytes | None = None) -> ModelManifest:
    """Install the network under the name of the default detector."""
    network = network or yolox_network()
    manifest = ModelManifest(
        name=YOLOX_MODEL,
        version="spots",
        file="spots.onnx",
        licence="MIT",
        source="the tests",
        sha256=hashlib.sha256(network).hexdigest(),
        input=(1, 3, SIZE, SIZE),
        classes={0: "person", 2: "car"},
        runtime=YOLOX_RUNTIME,
    )
    (directory / manifest.file).write_bytes(network)
    (directory / f"{YOLOX_MODEL}.json").write_text(manifest.to_json())
    return manifest
