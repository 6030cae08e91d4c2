"""Google's YAMNet, from TensorFlow Lite with 8 bits to ONNX with 32 bits.

The makers' file begins with the spectrogram, which `enrichments/audio/spectrogram.py` computes
instead. So the network needs no further runtime, and its scores are not rounded.
"""

from collections.abc import Sequence
from pathlib import Path

import numpy as np
import tflite  # type: ignore[import-untyped] # it ships no types

from kilocam.analysis.model_catalogue.conversion.layout import ModelLayout
from kilocam.analysis.model_catalogue.conversion.onnx_graph import OnnxGraph
from kilocam.analysis.model_catalogue.conversion.safetensors_file import Floats

_INPUT = (1, 1, 96, 64)
_KINDS = tflite.BuiltinOperator


def convert(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Write the network, a MobileNet (Howard et al. 2017), into `folder`."""
    model = tflite.Model.GetRootAs(sources[0].read_bytes())
    layers, graph, value = model.Subgraphs(0), OnnxGraph(folder / "network.onnx"), "patch"
    for layer in map(layers.Operators, range(layers.OperatorsLength())):
        kind = model.OperatorCodes(layer.OpcodeIndex()).BuiltinCode()
        if kind in (_KINDS.CONV_2D, _KINDS.DEPTHWISE_CONV_2D):
            value = _convolve(graph, value, model, layer, is_depthwise=kind != _KINDS.CONV_2D)
        elif kind == _KINDS.FULLY_CONNECTED and value != "patch":  # the first has the mel filters
            means = graph.reshape(graph.node("GlobalAveragePool", value), 1, -1)
            value = graph.dense(means, *(_constant(model, layer.Inputs(n)) for n in (1, 2)))
    graph.save("patch", np.float32, _INPUT, {"scores": graph.node("Sigmoid", value)})
    return ModelLayout(file=f"{folder.name}/network.onnx", runtime="yamnet", input=_INPUT)


def _convolve(
    graph: OnnxGraph, value: str, model: tflite.Model, layer: tflite.Operator, *, is_depthwise: bool
) -> str:
    """A convolution with ReLU6. TensorFlow has the channels last, ONNX first."""
    weight, bias = (_constant(model, layer.Inputs(n)) for n in (1, 2))
    before, after = map(model.Subgraphs(0).Tensors, (layer.Inputs(0), layer.Outputs(0)))
    value = graph.node(
        "Conv",
        value,
        weight.transpose((3, 0, 1, 2) if is_depthwise else (0, 3, 1, 2)),
        bias,
        strides=[before.Shape(1) // after.Shape(1)] * 2,
        auto_pad="SAME_UPPER",
        group=len(bias) if is_depthwise else 1,
    )
    return graph.node("Clip", value, np.float32(0), np.float32(6))


def _constant(model: tflite.Model, number: int) -> Floats:
    """Weights or biases. Their zero point is 0, by the specification of 8-bit quantisation."""
    tensor = model.Subgraphs(0).Tensors(number)
    kind = "i1" if tensor.Type() == tflite.TensorType.INT8 else "<i4"
    rounded = model.Buffers(tensor.Buffer()).DataAsNumpy().view(kind).reshape(tensor.ShapeAsNumpy())
    rounding = tensor.Quantization()
    axis = min(rounding.QuantizedDimension(), rounded.ndim - 1)
    scales = rounding.ScaleAsNumpy().reshape(-1, *[1] * (rounded.ndim - axis - 1))
    values: Floats = (rounded * scales).astype(np.float32)
    return values
