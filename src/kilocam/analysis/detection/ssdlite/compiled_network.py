"""Runs the convolutions of the detector's 8-bit network in the compiled module.

It gives the same numbers as ONNX Runtime in less time. ONNX Runtime still turns the
results of the last convolutions into boxes and scores. A network with another structure, and any
network on a CPU without AVX-512 VNNI, runs in ONNX Runtime alone.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from types import ModuleType

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import NodeProto, TensorProto, helper

from kilocam.analysis.detection.ssdlite.compiled_layers import (
    GROUP,
    Bytes,
    ByteTensor,
    LayerWeights,
    Step,
    aligned_zeros,
    convolution_step,
    depthwise_step,
    load_layers,
    sum_step,
)
from kilocam.analysis.detection.ssdlite.network_graph import (
    CHANNELS_FIRST,
    CHANNELS_LAST,
    NetworkGraph,
    attributes_of,
    expect,
)
from kilocam.analysis.detection.ssdlite.network_rewrite import select_columns
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession

_PADDING = 2
"""Pixels after each line and column of the picture. One is padding; one fills a group of bytes."""


def compile_network(model: Model, columns: Sequence[int]) -> "CompiledNetwork | None":
    """A faster network, which scores only these columns; None if it cannot be made."""
    module, _ = load_layers()
    if module is None:
        return None
    try:
        return CompiledNetwork(module, model, columns)
    except Exception:  # noqa: BLE001 - any file may come here; ONNX Runtime reports damage
        return None


class CompiledNetwork:
    """One network with the memory for its tensors; not thread-safe."""

    def __init__(self, module: ModuleType, model: Model, columns: Sequence[int]) -> None:
        network = onnx.load_model_from_string(model.network)
        select_columns(NetworkGraph(network.graph), columns)
        plan = _Plan(module, NetworkGraph(network.graph))
        expect(plan.shape == model.manifest.input)
        self._set_picture, self._steps = plan.set_picture, plan.steps
        self._results = _remove_layers(network.graph, plan.tensors)
        self._rest = OnnxSession(replace(model, network=network.SerializeToString()))

    def run(self, value: Bytes, *outputs: str) -> Sequence[NDArray[np.float32]]:
        """Run the network on pixels of the shape in its manifest, like `OnnxSession.run`."""
        self._set_picture(np.ascontiguousarray(value[0]))
        for step in self._steps:
            step()
        return self._rest.run_inputs(self._results, *outputs)


class _Plan:
    """Turns each layer into a step. A layer ends with the node that rounds its result to bytes."""

    def __init__(self, module: ModuleType, graph: NetworkGraph) -> None:
        self._module, self._graph = module, graph
        first, *others = (node for node in graph.proto.node if node.op_type == "QuantizeLinear")
        self.steps: list[Step] = []
        self.tensors: dict[str, ByteTensor] = {}
        self._readers = Counter(name for node in graph.proto.node for name in node.input)
        self._memory: dict[str, Bytes] = {}
        self._free_memory: list[Bytes] = []
        self._add_picture(first)
        for rounding in others:
            [layer] = graph.chain(rounding.input[0], graph.makers[rounding.input[0]].op_type)
            if layer.op_type == "Add":
                self._add_sum(layer, rounding)
            else:
                self._add_convolution(layer, rounding)

    def set_picture(self, pixels: Bytes) -> None:
        """Do the work of the nodes before the first layer."""
        padded = self._padded
        self._module.scale_picture(pixels, *self._scaling, padded.scale, padded.zero, padded.values)

    def _add_picture(self, rounding: NodeProto) -> None:
        graph = self._graph
        [pixels] = graph.proto.input
        self.shape = tuple(each.dim_value for each in pixels.type.tensor_type.shape.dim)
        _, height, width, _ = self.shape
        transpose, shift, scaling, cast = graph.chain(
            rounding.input[0], "Transpose", "Sub", "Mul", "Cast"
        )
        expect(
            attributes_of(transpose) == {"perm": CHANNELS_FIRST} and cast.input[0] == pixels.name
        )
        expect(pixels.type.tensor_type.elem_type == TensorProto.UINT8)
        expect(self.shape == (1, height, width, 3) and height % 2 == width % 2 == 0)
        self._scaling = [graph.constant(node.input[1]).item() for node in (scaling, shift)]
        scale, zero = self._scale_and_zero(rounding)
        padded = np.full((height + _PADDING, width + _PADDING, 3), zero, np.uint8)
        self.tensors[rounding.output[0]] = self._padded = ByteTensor(padded, scale, zero)

    def _add_convolution(self, layer: NodeProto, rounding: NodeProto) -> None:
        expect(layer.op_type == "Conv")
        source, how = self._source(layer.input[0]), attributes_of(layer)
        weights = self._weights(layer, source)
        is_first = source is self._padded
        height, width, channels = self.shape[1:] if is_first else source.values.shape
        count, _, side, _ = weights.kernel.shape
        stride = 2 if how.pop("strides") == [2, 2] else 1
        expect(attributes_of(layer)["strides"] == [stride, stride])
        groups = channels if side == 3 and not is_first else 1
        expect(how == {"auto_pad": b"SAME_UPPER", "group": groups, "kernel_shape": [side, side]})
        expect(weights.kernel.shape[1:] == (channels // groups, side, side))
        if is_first:
            expect(side == 3 and stride == 2)
        elif groups > 1:
            expect(source.zero == 0 and count == channels)
        else:
            expect(side == stride == 1 and channels % GROUP == 0)
        result = self._result(rounding, (-(-height // stride), -(-width // stride), count))
        # With a larger factor, a scaled sum might not fit into 32 bits.
        expect(np.all(np.abs(source.scale * weights.scales / result.scale) < 1))
        make_step = depthwise_step if groups > 1 else convolution_step
        self.steps.append(make_step(self._module, source, weights, stride, result))
        self._release(layer.input[0])

    def _add_sum(self, layer: NodeProto, rounding: NodeProto) -> None:
        a, b = map(self._source, layer.input)
        expect(a.values.shape == b.values.shape and a is not self._padded)
        self.steps.append(sum_step(self._module, a, b, self._result(rounding, a.values.shape)))
        for name in layer.input:
            self._release(name)

    def _source(self, name: str) -> ByteTensor:
        """The bytes behind a tensor of floats."""
        node = self._graph.makers[name]
        tensor = self.tensors[node.input[0]]
        expect(node.op_type == "DequantizeLinear" and self._readers[node.input[0]] == 1)
        expect(self._scale_and_zero(node) == (tensor.scale, tensor.zero))
        return tensor

    def _weights(self, layer: NodeProto, source: ByteTensor) -> LayerWeights:
        nodes = [self._graph.chain(name, "DequantizeLinear")[0] for name in layer.input[1:]]
        (kernel, scales, zeros), (biases, bias_scales, bias_zeros) = (
            map(self._graph.constant, node.input) for node in nodes
        )
        expect(all(attributes_of(node) == {"axis": 0} for node in nodes))
        expect(kernel.dtype == np.int8 and biases.dtype == np.int32)
        expect(scales.shape == biases.shape == kernel.shape[:1])
        expect(not zeros.any() and not bias_zeros.any())
        expect(np.allclose(bias_scales, source.scale * scales, rtol=1e-3, atol=0))
        return LayerWeights(kernel, scales, biases)

    def _scale_and_zero(self, node: NodeProto) -> tuple[np.float32, int]:
        scale, zero = map(self._graph.constant, node.input[1:])
        expect(scale.dtype == np.float32 and zero.dtype == np.uint8)
        return np.float32(scale.item()), zero.item()

    def _result(self, rounding: NodeProto, shape: tuple[int, ...]) -> ByteTensor:
        """A new tensor, if possible in memory that was just used, which is still in the cache."""
        name, size = rounding.output[0], int(np.prod(shape))
        fitting = [at for at, memory in enumerate(self._free_memory) if len(memory) >= size]
        memory = self._free_memory.pop(fitting[-1]) if fitting else aligned_zeros(size)
        self._memory[name] = memory
        tensor = ByteTensor(memory[:size].reshape(shape), *self._scale_and_zero(rounding))
        self.tensors[name] = tensor
        return tensor

    def _release(self, name: str) -> None:
        """Count a reader of a tensor of floats. After the last one, its memory is free."""
        self._readers[name] -= 1
        rounded = self._graph.makers[name].input[0]
        if not self._readers[name]:
            del self.tensors[rounded]
            if rounded in self._memory:
                self._free_memory.append(self._memory.pop(rounded))


def _remove_layers(graph: onnx.GraphProto, results: dict[str, ByteTensor]) -> dict[str, Bytes]:
    """Leave only the nodes after the layers, whose results become the inputs; returns these.

    The results have their channels last already, so the nodes that transpose them do nothing.
    """
    wanted, kept = {each.name for each in graph.output}, []
    for node in reversed(graph.node):
        if wanted.intersection(node.output) and node.output[0] not in results:
            wanted.update(node.input)
            kept.append(node)
    floats = {node.output[0] for node in kept if node.input[0] in results}
    for node in kept:
        expect(node.op_type == "DequantizeLinear" or results.keys().isdisjoint(node.input))
        if floats.intersection(node.input):
            expect(node.op_type == "Transpose" and attributes_of(node) == {"perm": CHANNELS_LAST})
            node.CopyFrom(helper.make_node("Identity", node.input, node.output))
    values = {name: tensor.values[np.newaxis] for name, tensor in results.items()}
    inputs = [
        helper.make_tensor_value_info(n, TensorProto.UINT8, v.shape) for n, v in values.items()
    ]
    constants = [each for each in graph.initializer if each.name in wanted]
    graph.CopyFrom(helper.make_graph(kept[::-1], graph.name, inputs, graph.output, constants))
    return values
