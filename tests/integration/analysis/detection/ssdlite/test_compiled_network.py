"""The compiled layers give the numbers of ONNX Runtime."""

from dataclasses import replace
from pathlib import Path
from types import ModuleType

import numpy as np
import onnx
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from onnx import TensorProto, helper, numpy_helper
from tests.fakes.candidates import shuffle_classes
from tests.fakes.encoded_footage import pictures_of

from kilocam.analysis.detection.ssdlite.compiled_layers import (
    ByteTensor,
    LayerWeights,
    convolution_step,
    depthwise_step,
    load_layers,
)
from kilocam.analysis.detection.ssdlite.compiled_network import CompiledNetwork, compile_network
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    FLOAT_DETECTOR_MODEL,
    Model,
    load_model,
    models_directory,
)
from kilocam.analysis.models.onnx_session import OnnxSession

GUARD = 64
"""Bytes on both sides of a result that no layer may change."""


@pytest.fixture(scope="module")
def module() -> ModuleType:
    compiled, name = load_layers()
    return compiled or pytest.skip(f"the network runs in {name}")


@pytest.fixture(scope="module")
def model() -> Model:
    return load_model(DETECTOR_MODEL, models_directory())


def test_boxes_and_scores_stay_the_same(module: ModuleType, model: Model, street: Path) -> None:
    columns = [89, 2, 0, 17, 5, 6, 7, 8, 9]
    networks = OnnxSession(model), CompiledNetwork(module, model, columns)
    [frame] = pictures_of(street, 0, 1)
    picture = frame.reformat(300, 300, "rgb24").to_ndarray()
    noise = np.random.default_rng(1).integers(0, 256, picture.shape, np.uint8)

    for pixels in (picture, noise, picture[::-1], np.full_like(noise, 255), np.zeros_like(noise)):
        (boxes, scores), (new_boxes, new_scores) = (
            each.run(pixels[np.newaxis], "boxes", "scores") for each in networks
        )
        np.testing.assert_allclose(new_boxes, boxes, atol=1e-6)
        np.testing.assert_allclose(new_scores[..., : len(columns)], scores[..., columns], atol=1e-6)


@settings(derandomize=True, max_examples=60, deadline=None)
@given(
    seed=st.integers(0, 2**32),
    size=st.tuples(st.integers(1, 9), st.integers(1, 9)),
    channels=st.integers(1, 140),
    depthwise_stride=st.sampled_from([0, 0, 1, 2]),
)
def test_layer_of_any_shape_equals_onnx_runtime(
    module: ModuleType,
    model: Model,
    seed: int,
    size: tuple[int, int],
    channels: int,
    depthwise_stride: int,
) -> None:
    random, stride = np.random.default_rng(seed), depthwise_stride or 1
    inputs = channels if depthwise_stride else 4 * int(random.integers(1, 20))
    kernel_shape = (channels, 1, 3, 3) if depthwise_stride else (channels, inputs, 1, 1)
    zero = 0 if depthwise_stride else int(random.integers(256))
    source = ByteTensor(random.integers(0, 256, (*size, inputs), np.uint8), np.float32(0.02), zero)
    weights = LayerWeights(
        random.integers(-64, 65, kernel_shape, np.int8),
        random.uniform(0.001, 0.03, channels).astype(np.float32),
        random.integers(-9000, 9000, channels, np.int32),
    )
    shape = (-(-size[0] // stride), -(-size[1] // stride), channels)
    memory = np.full(np.prod(shape) + 2 * GUARD, 7, np.uint8)
    values = memory[GUARD:-GUARD].reshape(shape)
    result = ByteTensor(values, np.float32(0.07), int(random.integers(256)))

    make_step = depthwise_step if depthwise_stride else convolution_step
    make_step(module, source, weights, stride, result)()

    reference = OnnxSession(replace(model, network=one_layer(source, weights, stride, result)))
    [expected] = reference.run(source.values.transpose(2, 0, 1)[np.newaxis])
    np.testing.assert_array_equal(values, expected[0].transpose(1, 2, 0))
    assert {*memory[:GUARD], *memory[-GUARD:]} == {7}


def one_layer(source: ByteTensor, weights: LayerWeights, stride: int, result: ByteTensor) -> bytes:
    values = (
        *(source.scale, np.uint8(source.zero)),
        *(weights.kernel, weights.scales, np.int8(0)),
        *(result.scale, np.uint8(result.zero), weights.biases),
    )
    constants = [numpy_helper.from_array(np.array(v), f"c{n}") for n, v in enumerate(values)]
    layer = helper.make_node(
        "QLinearConv",
        ["x", *(each.name for each in constants)],
        ["y"],
        auto_pad="SAME_UPPER",
        strides=[stride, stride],
        group=source.values.shape[2] // weights.kernel.shape[1],
    )
    x, y = (helper.make_tensor_value_info(name, TensorProto.UINT8, None) for name in "xy")
    graph = helper.make_graph([layer], "layer", [x], [y], constants)
    network = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    return bytes(network.SerializeToString())


def test_arrays_that_do_not_fit_are_refused(module: ModuleType) -> None:
    small, large = np.zeros((2, 2, 4), np.uint8), np.zeros((3, 2, 4), np.uint8)
    constants = (np.zeros(64, np.int32), np.zeros(64, np.float32), 0)
    patches, kernel, columns = small[:, :, np.newaxis], bytes(64), bytes(768)
    module.convolve(patches, kernel, *constants, small.copy())
    module.convolve_depthwise(small, 1, columns, *constants, small.copy())

    for function, *arguments in (
        (module.convolve, patches, kernel, *constants, large),
        (module.convolve, patches, kernel[1:], *constants, small),
        (module.convolve, patches[..., ::-1], kernel, *constants, small),
        (module.convolve, patches, kernel, b"", b"", 0, small),
        (module.convolve_depthwise, small, 1, columns, *constants, large),
        (module.convolve_depthwise, small, 0, columns, *constants, small),
        (module.convolve_depthwise, small, 1, columns[1:], *constants, small),
        (module.add, small, 1.0, large, 1.0, 0.0, large),
        (module.scale_picture, large, 1.0, 0.0, 1.0, 0, small),
    ):
        with pytest.raises(ValueError, match="do not fit"):
            function(*arguments)


def test_other_networks_are_not_compiled(model: Model) -> None:
    shuffled, dilated = (onnx.load_model_from_string(model.network) for _ in range(2))
    shuffle_classes(shuffled)
    layer = [node for node in dilated.graph.node if node.op_type == "Conv"][1]
    layer.attribute.append(helper.make_attribute("dilations", [2, 2]))
    floats = load_model(FLOAT_DETECTOR_MODEL, models_directory()).network

    for network in (shuffled.SerializeToString(), dilated.SerializeToString(), floats, b"junk"):
        assert compile_network(replace(model, network=network), [0]) is None
