"""Finds and changes the nodes of the detector's ONNX graph."""

from collections import Counter
from collections.abc import Sequence
from typing import Any

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import NodeProto, helper, numpy_helper

CHANNELS_FIRST, CHANNELS_LAST = [0, 3, 1, 2], [0, 2, 3, 1]


class OtherStructureError(Exception):
    """The network is not built like the one that `kilocam setup` makes."""


class NetworkGraph:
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
            expect(node.op_type == operation and self._uses[name] == 1)
            nodes.append(node)
            name = node.input[0]
        return nodes

    def constant(self, name: str) -> NDArray[Any]:
        """The value of a constant; `Any`: constants have several types."""
        return numpy_helper.to_array(self._constants[name])

    def replace_constant(self, name: str, value: NDArray[Any]) -> None:
        """Give a constant another value."""
        expect(self._uses[name] == 1)
        self._constants[name].CopyFrom(numpy_helper.from_array(value, name))

    def add_constant(self, name: str, values: Sequence[int]) -> str:
        """Add a list of integers; returns its name."""
        self.proto.initializer.append(numpy_helper.from_array(np.array(values, np.int64), name))
        return name

    def weights(self, convolution: NodeProto) -> str:
        """Name of the constant with the 8-bit weights of a convolution."""
        return str(self.chain(convolution.input[1], "DequantizeLinear")[0].input[0])

    def select_channels(self, convolution: NodeProto, channels: NDArray[np.intp]) -> None:
        """Let a convolution compute these output channels: select weights, biases and scales."""
        expect(attributes_of(convolution).get("group", 1) == 1)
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


def attributes_of(node: NodeProto) -> dict[str, object]:
    """The attributes of a node by name."""
    return {each.name: helper.get_attribute_value(each) for each in node.attribute}


def expect(condition: object) -> None:
    """Raise `OtherStructureError` unless the condition holds."""
    if not condition:
        raise OtherStructureError
