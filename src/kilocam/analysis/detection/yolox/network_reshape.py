"""Rewrites a YOLOX network for another input size, in memory.

Convolutions work at any size, but an export also writes its size into constants. Exports differ in
the names and the number of their nodes, so this module finds its way by the tensors' shapes.
"""

from collections.abc import Iterable, Sequence

import numpy as np
import onnx
from onnx import helper, numpy_helper

STRIDES = (8, 16, 32)
"""Pixels for each cell of the three heads."""
_ANY_INPUT = (1, 3, 640, 640)
_TO_THE_END = np.iinfo(np.int64).max

Shapes = dict[str, tuple[int, ...]]


def reshape_network(network: bytes, width: int | None, height: int | None) -> bytes:
    """A network with the input 1 x 3 x height x width, both multiples of the largest stride.

    Its outputs are the heads, each 1 x columns x (height / stride) x (width / stride). The nodes
    that join them into one list are dropped, and with them most sizes. None allows any size.

    Raises:
        ValueError: the network has another structure.
    """
    model = onnx.shape_inference.infer_shapes(_with_fixed_size(network), data_prop=True)
    graph = model.graph
    shapes = tensor_shapes((*graph.input, *graph.value_info, *graph.output))
    weights = {each.name for each in graph.initializer}
    (picture,) = (each for each in graph.input if each.name not in weights)
    heads = _find_heads(graph, shapes, shapes[picture.name], shapes[graph.output[0].name][-1])
    constants = _constants(graph)
    for node in graph.node:
        if node.op_type == "Resize":
            _resize_by_factor(graph, node, shapes)
        elif node.op_type == "Slice":
            _slice_to_the_end(graph, node, shapes, constants)
    nodes = needed_nodes(graph.node, heads)
    used = {name for node in nodes for name in node.input}
    reshaped = helper.make_graph(
        nodes,
        graph.name,
        [
            helper.make_tensor_value_info(
                picture.name, onnx.TensorProto.FLOAT, (1, 3, height or "height", width or "width")
            )
        ],
        [helper.make_tensor_value_info(name, onnx.TensorProto.FLOAT, None) for name in heads],
        [each for each in graph.initializer if each.name in used],
    )
    # Before IR version 4, each weight had to be an input too.
    versions = {"opset_imports": model.opset_import, "ir_version": max(model.ir_version, 4)}
    return bytes(helper.make_model(reshaped, **versions).SerializeToString())


def _with_fixed_size(network: bytes) -> onnx.ModelProto:
    """The heads are found by their sizes, so an export with a free size gets one."""
    model = onnx.load_model_from_string(network)
    for each in model.graph.input:
        sizes = each.type.tensor_type.shape.dim
        if len(sizes) == len(_ANY_INPUT) and not all(size.dim_value for size in sizes):
            for size, value in zip(sizes, _ANY_INPUT, strict=True):
                size.dim_value = size.dim_value or value
            del model.graph.value_info[:]
    return model


def tensor_shapes(tensors: Iterable[onnx.ValueInfoProto]) -> Shapes:
    """The declared shapes by name; a size that can vary is 0."""
    return {
        each.name: tuple(dim.dim_value for dim in each.type.tensor_type.shape.dim)
        for each in tensors
    }


def _constants(graph: onnx.GraphProto) -> dict[str, onnx.TensorProto]:
    nodes = {n.output[0]: n.attribute[0].t for n in graph.node if n.op_type == "Constant"}
    return nodes | {each.name: each for each in graph.initializer}


def _find_heads(
    graph: onnx.GraphProto, shapes: Shapes, picture: Sequence[int], columns: int
) -> list[str]:
    """For each stride, the last tensor with all columns of the output for each cell."""
    last = {shapes.get(name): name for node in graph.node for name in node.output}
    wanted = [(1, columns, picture[2] // stride, picture[3] // stride) for stride in STRIDES]
    if missing := [shape for shape in wanted if shape not in last]:
        raise ValueError(f"it has no tensor of the shape {list(missing[0])}")
    return [last[shape] for shape in wanted]


def _resize_by_factor(graph: onnx.GraphProto, node: onnx.NodeProto, shapes: Shapes) -> None:
    """The inputs of `Resize` are the tensor, a region, and either factors or sizes."""
    if len(node.input) == 4 and node.input[3]:
        factors = np.divide(shapes[node.output[0]], shapes[node.input[0]]).astype(np.float32)
        node.input[2] = f"{node.output[0]}/factors"
        graph.initializer.append(numpy_helper.from_array(factors, node.input[2]))
        del node.input[3]


def _slice_to_the_end(
    graph: onnx.GraphProto,
    node: onnx.NodeProto,
    shapes: Shapes,
    constants: dict[str, onnx.TensorProto],
) -> None:
    """The inputs of `Slice` are the tensor, starts, ends, and optionally axes and steps."""
    shape = shapes.get(node.input[0], ())
    if len(shape) != 4 or len(node.input) < 3 or not set(node.input[2:4]) <= constants.keys():
        return
    ends, *given = (numpy_helper.to_array(constants[name]) for name in node.input[2:4])
    axes = given[0] if given else np.arange(len(ends))
    is_whole = (axes % 4 >= 2) & (ends >= np.take(shape, axes))
    if ends.dtype == np.int64:
        node.input[2] = f"{node.output[0]}/ends"
        graph.initializer.append(
            numpy_helper.from_array(np.where(is_whole, _TO_THE_END, ends), node.input[2])
        )


def needed_nodes(nodes: Sequence[onnx.NodeProto], outputs: Sequence[str]) -> list[onnx.NodeProto]:
    """The nodes from which these tensors are computed, in their order."""
    needed, kept = set(outputs), []
    for node in reversed(nodes):
        if needed.intersection(node.output):
            needed.update(node.input)
            kept.append(node)
    return kept[::-1]
