"""Converts the detector from 32-bit to 8-bit weights, with the same result on every machine.

The ranges of activations were measured once (`python -m bench.quantisation --calibrate`) and are
stored in `quantisation_ranges.json`, because measurements differ slightly between machines.
Activations are unsigned. Weights are signed, with a scale for each channel.

On CPUs without VNNI, ONNX Runtime adds pairs of products in 16 bits. That would overflow with
8-bit weights, so they have 7 bits. Depthwise convolutions cannot overflow and have 8.
"""

import json
import math
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import numpy_helper
from onnxruntime.quantization import (  # type: ignore[import-untyped] # it ships no types
    CalibrationMethod,
    QDQQuantizer,
    QuantType,
    TensorsData,
)

Range = tuple[float, float]
Floats = NDArray[np.floating[Any]]
RANGES = Path(__file__).with_name("quantisation_ranges.json")
OPERATIONS = ("Conv", "Add", "Clip")
EIGHT_BITS, SEVEN_BITS = 127, 64
"""The largest weight."""


def read_ranges() -> dict[str, Range]:
    """Lowest and highest value of each activation, by name of the tensor."""
    return {name: (low, high) for name, (low, high) in json.loads(RANGES.read_text()).items()}


def quantise_model(model: onnx.ModelProto, ranges: Mapping[str, Range]) -> onnx.ModelProto:
    """The model with 8-bit weights; layers without a range (boxes and scores) keep 32 bits."""
    model = simplify_model(model)
    depthwise = _round_weights(model)
    known = dict(ranges) | {
        name: ranges[limited] for name, limited in _limits(model).items() if limited in ranges
    }
    full = {"quant_type": QuantType.QInt8, "axis": 0, "symmetric": True, "reduce_range": False}
    low_high = {name: tuple(map(np.float32, each)) for name, each in known.items()}
    quantizer = QDQQuantizer(
        model,
        per_channel=True,
        reduce_range=True,
        weight_qType=QuantType.QInt8,
        activation_qType=QuantType.QUInt8,
        tensors_range=TensorsData(CalibrationMethod.MinMax, low_high),
        nodes_to_quantize=[node.name for node in model.graph.node if node.output[0] in known],
        nodes_to_exclude=[],
        op_types_to_quantize=list(OPERATIONS),
        extra_options={"TensorQuantOverrides": {name: [dict(full)] for name in depthwise}},
    )
    quantizer.quantize_model()
    quantizer.model.topological_sort()
    small: onnx.ModelProto = quantizer.model.model
    onnx.checker.check_model(small)
    return small


def activations(model: onnx.ModelProto) -> list[str]:
    """Names of the tensors in a simplified model whose ranges must be measured."""
    convolutions = [node for node in model.graph.node if node.op_type == "Conv"]
    ends = {name for node in convolutions for name in (node.input[0], node.output[0])}
    return sorted(ends - _limits(model).keys())


def simplify_model(model: onnx.ModelProto) -> onnx.ModelProto:
    """Move constants added after a residual sum into the convolution before it: less rounding."""
    copy = onnx.ModelProto()
    copy.CopyFrom(model)
    graph = copy.graph
    constants = {tensor.name: tensor for tensor in graph.initializer}
    makers = {node.output[0]: node for node in graph.node}
    for shift in [node for node in graph.node if node.op_type == "Add"]:
        total = makers.get(shift.input[0])
        if total is None or total.op_type != "Sum" or shift.input[1] not in constants:
            continue
        bias, more = constants[makers[total.input[0]].input[2]], constants[shift.input[1]]
        moved = numpy_helper.to_array(bias) + numpy_helper.to_array(more).reshape(-1)
        bias.CopyFrom(numpy_helper.from_array(moved, bias.name))
        total.op_type, total.name = "Add", shift.name
        total.output[0] = shift.output[0]
        graph.node.remove(shift)
        graph.initializer.remove(more)
    return copy


def _limits(model: onnx.ModelProto) -> dict[str, str]:
    """The output of each `Clip` by its input, which needs no larger range than the output."""
    return {n.input[0]: n.output[0] for n in model.graph.node if n.op_type == "Clip"}


def _round_weights(model: onnx.ModelProto) -> list[str]:
    """Round all weights in place; returns the names of those of depthwise convolutions."""
    constants = {tensor.name: tensor for tensor in model.graph.initializer}
    depthwise = []
    for node in model.graph.node:
        if node.op_type != "Conv":
            continue
        tensor = constants[node.input[1]]
        alone = any(each.name == "group" and each.i > 1 for each in node.attribute)
        if alone:
            depthwise.append(tensor.name)
        weights = round_weights(numpy_helper.to_array(tensor), EIGHT_BITS if alone else SEVEN_BITS)
        tensor.CopyFrom(numpy_helper.from_array(weights, tensor.name))
    return depthwise


def round_weights(weights: Floats, most: int) -> Floats:
    """Round weights to multiples of a step for each output channel, at most `most` steps.

    The sum of a channel changes by half a step at most. Rounding each weight to the nearest step
    would shift the channel's mean, because most inputs have the same sign.
    """
    flat = weights.reshape(weights.shape[0], -1).astype(np.float64)
    steps = (np.abs(flat).max(axis=1, keepdims=True) / most).astype(np.float32).astype(np.float64)
    exact = flat / np.where(steps == 0, 1, steps)
    whole = np.round(exact)
    for row, wanted in zip(whole, exact, strict=True):
        errors = wanted - row
        off = round(math.fsum(errors.tolist()))  # `fsum` does not depend on the order
        sign = int(np.sign(off))
        row[np.argsort(-sign * errors, kind="stable")[: abs(off)]] += sign
    scaled: Floats = (whole * steps).astype(np.float32)
    return scaled.reshape(weights.shape)
