"""Makes the model for similarity search from the first layers of the detector.

An early layer distinguishes objects of one class best: later layers are trained to treat all people
alike (`docs/design/embeddings.md`). Its values are averaged in four horizontal strips,
then centred and scaled.

Mean and deviation were measured once on real footage (`python -m bench.embeddings --calibrate`) and
are stored in `embedding_scales.json`. So embeddings of all machines can be compared.
"""

import json
from pathlib import Path
from typing import Any

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import TensorProto, helper, numpy_helper

from kilocam.analysis.detection.yolox.network_reshape import needed_nodes

SCALES = Path(__file__).with_name("embedding_scales.json")
LAYER = "FeatureExtractor/MobilenetV2/expanded_conv_3/expand/Relu6"
CHANNELS, STRIDE = 144, 4
SIDE = 128
"""Width and height of the input in pixels; pictures of objects are scaled to this square."""
STRIPS = 4
DIMENSIONS = CHANNELS * STRIPS

Scales = tuple[NDArray[np.float32], NDArray[np.float32]]


def read_scales() -> Scales:
    """Mean and deviation of each dimension."""
    scales = json.loads(SCALES.read_text())
    return np.array(scales["mean"], np.float32), np.array(scales["deviation"], np.float32)


def embedding_network(detector: onnx.ModelProto, scales: Scales | None) -> onnx.ModelProto:
    """Input `pixels`: uint8 [1, 128, 128, 3]; output `vector`: float32 [1, 576].

    Without `scales` the output is neither centred nor scaled.
    """
    nodes = needed_nodes(detector.graph.node, [LAYER])
    used = {name for node in nodes for name in node.input}
    constants = [each for each in detector.graph.initializer if each.name in used]
    side = SIDE // STRIDE
    strip = [side // STRIPS, side]
    more: dict[str, NDArray[Any]] = {"likeness/flat": np.array([1, DIMENSIONS], np.int64)}
    nodes.append(
        helper.make_node(
            "AveragePool", [LAYER], ["likeness/strips"], kernel_shape=strip, strides=strip
        )
    )
    flat = ["likeness/strips", "likeness/flat"]
    if scales is None:
        nodes.append(helper.make_node("Reshape", flat, ["vector"]))
    else:
        more |= dict(zip(("likeness/mean", "likeness/deviation"), scales, strict=True))
        centred = ["likeness/raw", "likeness/mean"]
        nodes.append(helper.make_node("Reshape", flat, ["likeness/raw"]))
        nodes.append(helper.make_node("Sub", centred, ["likeness/centred"]))
        scaled = ["likeness/centred", "likeness/deviation"]
        nodes.append(helper.make_node("Div", scaled, ["vector"]))
    graph = helper.make_graph(
        nodes,
        "likeness_mobilenet_v2",
        [helper.make_tensor_value_info("pixels", TensorProto.UINT8, [1, SIDE, SIDE, 3])],
        [helper.make_tensor_value_info("vector", TensorProto.FLOAT, [1, DIMENSIONS])],
        [*constants, *(numpy_helper.from_array(array, name) for name, array in more.items())],
    )
    opset = helper.make_opsetid("", 17)
    model: onnx.ModelProto = helper.make_model(graph, opset_imports=[opset], ir_version=8)
    onnx.checker.check_model(model, full_check=True)
    return model
