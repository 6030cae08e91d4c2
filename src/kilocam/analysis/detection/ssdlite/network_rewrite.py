"""Rewrites the detector's 8-bit network in memory, so that it gives the same numbers sooner.

ONNX Runtime has a fast routine for 8-bit convolutions. It needs input channels in multiples of 4
and output channels in multiples of 8. The first layer and the layers that score classes have other
numbers. The latter also score 91 classes, of which few are reported.

The model's file stays as it is. A network with another structure is not rewritten.
"""

from collections.abc import Sequence

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import helper

from kilocam.analysis.detection.ssdlite.network_graph import (
    CHANNELS_FIRST,
    CHANNELS_LAST,
    NetworkGraph,
    attributes_of,
    expect,
)

_OUTPUT_ALIGNMENT = 8
_GROUP = 4
"""Neighbouring pixels of a row that the rewritten first layer takes as one, with 12 channels."""


def rewrite_network(network: bytes, columns: Sequence[int]) -> bytes | None:
    """A faster network, whose scores begin with these columns; None if it has another structure."""
    try:
        model = onnx.load_model_from_string(network)
        graph = NetworkGraph(model.graph)
        filling = [columns[0]] * (-len(columns) % _OUTPUT_ALIGNMENT)
        _select_columns(graph, [*columns, *filling])
        _group_pixels(graph)
    except Exception:  # noqa: BLE001 - any file may come here; ONNX Runtime reports damage
        return None
    del model.graph.value_info[:]  # the shapes have changed
    rewritten: bytes = model.SerializeToString()
    return rewritten


def _select_columns(graph: NetworkGraph, columns: Sequence[int]) -> None:
    """Score only these classes."""
    cut, _, joined = graph.chain("scores", "Slice", "Sigmoid", "Concat")
    (first,), (end,), (axis,) = map(graph.constant, cut.input[1:])
    expect(axis == 2 and first >= 0 and attributes_of(joined) == {"axis": 1})
    expect(min(columns) >= 0 and first + max(columns) < end)
    count, kept = len(columns), first + np.array(columns)
    for scores in joined.input:
        reshape, transpose, _, _, layer = graph.chain(
            scores, "Reshape", "Transpose", "DequantizeLinear", "QuantizeLinear", "Conv"
        )
        expect(attributes_of(transpose) == {"perm": CHANNELS_LAST})
        expect(graph.constant(reshape.input[1]).tolist() == [1, -1, end])
        by_anchor = np.arange(len(graph.constant(graph.weights(layer)))).reshape(-1, end)
        graph.select_channels(layer, by_anchor[:, kept].ravel())
        graph.replace_constant(reshape.input[1], np.array([1, -1, count], np.int64))
    cut.op_type = "Identity"
    del cut.input[1:]
    (output,) = (each for each in graph.proto.output if each.name == "scores")
    output.type.tensor_type.shape.dim[2].dim_value = count


def _group_pixels(graph: NetworkGraph) -> None:
    """Let the first layer compute two pixels at once from groups of four.

    In memory, a row of 300 pixels with 3 channels is also a row of 75 with 12. So nothing is moved.
    """
    (picture,) = graph.proto.input
    _, height, width, _ = (each.dim_value for each in picture.type.tensor_type.shape.dim)
    layer = next(node for node in graph.proto.node if node.op_type == "Conv")
    (rounding,) = (node for node in graph.proto.node if layer.output[0] in node.input)
    *_, transpose, centring, _, cast = graph.chain(
        rounding.input[0],
        *("Conv", "DequantizeLinear", "QuantizeLinear", "Transpose", "Sub", "Mul", "Cast"),
    )
    usual = {"auto_pad": b"SAME_UPPER", "group": 1, "kernel_shape": [3, 3], "strides": [2, 2]}
    expect(attributes_of(layer) == usual and rounding.op_type == "QuantizeLinear")
    expect(attributes_of(transpose) == {"perm": CHANNELS_FIRST})
    expect(cast.input[0] == picture.name and width > 0 and width % _GROUP == height % 2 == 0)

    weights = graph.constant(graph.weights(layer))
    count = len(weights)
    graph.select_channels(layer, np.tile(np.arange(count), 2))
    graph.replace_constant(graph.weights(layer), _grouped_weights(weights))
    del layer.attribute[:]
    grouped = usual | {"kernel_shape": [3, 2], "strides": [2, 1]}
    layer.attribute.extend(helper.make_attribute(*each) for each in grouped.items())

    groups = graph.add_constant("groups/shape", [1, height, width // _GROUP, 3 * _GROUP])
    graph.append_step(centring, "Reshape", groups)
    pixels = graph.add_constant("ungrouped/shape", [1, height // 2, width // 2, count])
    step = graph.append_step(rounding, "Transpose", perm=CHANNELS_LAST)
    step = graph.append_step(step, "Reshape", pixels)
    graph.append_step(step, "Transpose", perm=CHANNELS_FIRST)


def _grouped_weights(weights: NDArray[np.int8]) -> NDArray[np.int8]:
    """Weights n x 3 x 3 x 3 for one pixel as 2n x 12 x 3 x 2 for two pixels."""
    count = len(weights)
    wide = np.zeros((2, count, 3, 3, 2 * _GROUP), weights.dtype)
    wide[0, ..., 0:3] = wide[1, ..., 2:5] = weights
    # From (output, colour, row, group, pixel) to (output, pixel, colour, row, group).
    by_group = wide.reshape(2 * count, 3, 3, 2, _GROUP).transpose(0, 4, 1, 2, 3)
    return by_group.reshape(2 * count, 3 * _GROUP, 3, 2)
