"""Rewrites the detector's 8-bit network in memory, so that it gives the same numbers sooner.

ONNX Runtime has a fast routine for 8-bit convolutions. It needs input channels in multiples of 4
and output channels in multiples of 8. The first layer and the layers that score classes have other
numbers. The latter also score 91 classes, of which few are reported.

The model's file stays as it is. A network with another structure is not rewritten.
"""

from collections import Counter
from collections.abc import Sequence
from typing import Any

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import NodeProto, helper, numpy_helper

_OUTPUT_ALIGNMENT = 8
_GROUP = 4
"""Neighbouring pixels of a row that the rewritten first layer takes as one, with 12 channels."""
_CHANNELS_FIRST, _CHANNELS_LAST = [0, 3, 1, 2], [0, 2, 3, 1]


class _OtherStructureError(Exception):
    """The network is not built like the one that `kilocam setup` makes."""


def rewrite_network(network: bytes, columns: Sequence[int]) -> bytes | None:
    """A faster network, whose scores begin with these columns; None if it has another structure."""
    try:
        model = onnx.load_model_from_string(network)
        graph = _Graph(model.graph)
        _select_columns(graph, columns)
        _group_pixels(graph)
    except Exception:  # noqa: BLE001 - any file may come here; ONNX Runtime reports damage
        return None
    del model.graph.value_info[:]  # the shapes have changed
    rewritten: bytes = model.SerializeToString()
    return rewritten


class _Graph:
    """Finds and changes nodes and constants. It refuses those that have a second user."""

    def __init__(self, graph: onnx.GraphProto) -> None:
        self.proto = graph
        self._makers = {name: node for node in graph.node for name in node.output}
        self._constants = {tensor.name: tensor for tensor in graph.initializer}
        self._uses = Counter(name for node in graph.node for name in node.input)
        self._uses.update(each.name for each in graph.output)

    def chain(self, name: str, *operations: str) -> list[NodeProto]:
        """The nodes before a tensor, backwards along their first inputs."""
        nodes = []
        for operation in operations:
            node = self._makers[name]
            _expect(node.op_type == operation and self._uses[name] == 1)
            nodes.append(node)
            name = node.input[0]
        return nodes

    def constant(self, name: str) -> NDArray[Any]:
        """The value of a constant; `Any`: constants have several types."""
        return numpy_helper.to_array(self._constants[name])

    def replace_constant(self, name: str, value: NDArray[Any]) -> None:
        _expect(self._uses[name] == 1)
        self._constants[name].CopyFrom(numpy_helper.from_array(value, name))

    def add_constant(self, name: str, values: Sequence[int]) -> str:
        self.proto.initializer.append(numpy_helper.from_array(np.array(values, np.int64), name))
        return name

    def weights(self, convolution: NodeProto) -> str:
        """Name of the constant with the 8-bit weights of a convolution."""
        return str(self.chain(convolution.input[1], "DequantizeLinear")[0].input[0])

    def select_channels(self, convolution: NodeProto, channels: NDArray[np.intp]) -> None:
        """Let a convolution compute these output channels: select weights, biases and scales."""
        _expect(_attributes(convolution).get("group", 1) == 1)
        for parameter in convolution.input[1:]:
            for name in self.chain(parameter, "DequantizeLinear")[0].input:
                self.replace_constant(name, self.constant(name)[channels])

    def append_step(self, node: NodeProto, operation: str, *inputs: str, **how: Any) -> NodeProto:
        """Pass a node's result through a new node. ONNX Runtime sorts the nodes itself."""
        result, before = node.output[0], f"{node.output[0]}/{len(self.proto.node)}"
        node.output[0] = before
        step: NodeProto = self.proto.node.add()
        step.CopyFrom(helper.make_node(operation, [before, *inputs], [result], **how))
        return step


def _select_columns(graph: _Graph, columns: Sequence[int]) -> None:
    """Score only these classes. Some are repeated, to fill a multiple of `_OUTPUT_ALIGNMENT`."""
    cut, _, joined = graph.chain("scores", "Slice", "Sigmoid", "Concat")
    (first,), (end,), (axis,) = map(graph.constant, cut.input[1:])
    _expect(axis == 2 and first >= 0 and _attributes(joined) == {"axis": 1})
    _expect(min(columns) >= 0 and first + max(columns) < end)
    count = len(columns) + -len(columns) % _OUTPUT_ALIGNMENT
    kept = first + np.resize(columns, count)
    for scores in joined.input:
        reshape, transpose, _, _, layer = graph.chain(
            scores, "Reshape", "Transpose", "DequantizeLinear", "QuantizeLinear", "Conv"
        )
        _expect(_attributes(transpose) == {"perm": _CHANNELS_LAST})
        _expect(graph.constant(reshape.input[1]).tolist() == [1, -1, end])
        by_anchor = np.arange(len(graph.constant(graph.weights(layer)))).reshape(-1, end)
        graph.select_channels(layer, by_anchor[:, kept].ravel())
        graph.replace_constant(reshape.input[1], np.array([1, -1, count], np.int64))
    cut.op_type = "Identity"
    del cut.input[1:]
    (output,) = (each for each in graph.proto.output if each.name == "scores")
    output.type.tensor_type.shape.dim[2].dim_value = count


def _group_pixels(graph: _Graph) -> None:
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
    _expect(_attributes(layer) == usual and rounding.op_type == "QuantizeLinear")
    _expect(_attributes(transpose) == {"perm": _CHANNELS_FIRST})
    _expect(cast.input[0] == picture.name and width > 0 and width % _GROUP == height % 2 == 0)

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
    step = graph.append_step(rounding, "Transpose", perm=_CHANNELS_LAST)
    step = graph.append_step(step, "Reshape", pixels)
    graph.append_step(step, "Transpose", perm=_CHANNELS_FIRST)


def _grouped_weights(weights: NDArray[np.int8]) -> NDArray[np.int8]:
    """Weights n x 3 x 3 x 3 for one pixel as 2n x 12 x 3 x 2 for two pixels."""
    count = len(weights)
    wide = np.zeros((2, count, 3, 3, 2 * _GROUP), weights.dtype)
    wide[0, ..., 0:3] = wide[1, ..., 2:5] = weights
    # From (output, colour, row, group, pixel) to (output, pixel, colour, row, group).
    by_group = wide.reshape(2 * count, 3, 3, 2, _GROUP).transpose(0, 4, 1, 2, 3)
    return by_group.reshape(2 * count, 3 * _GROUP, 3, 2)


def _attributes(node: NodeProto) -> dict[str, object]:
    return {each.name: helper.get_attribute_value(each) for each in node.attribute}


def _expect(condition: object) -> None:
    if not condition:
        raise _OtherStructureError
