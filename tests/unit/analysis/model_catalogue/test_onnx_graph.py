"""The layers that conversions build, against the same sums in numpy."""

import json

import numpy as np
import onnxruntime
import pytest

from kilocam.analysis.model_catalogue.conversion.onnx_graph import OnnxGraph
from kilocam.analysis.model_catalogue.conversion.safetensors_file import SafetensorsFile


def numbers(*shape):
    return np.random.default_rng(shape).standard_normal(shape, np.float32)


def run(tmp_path, given, build):
    graph = OnnxGraph(tmp_path / "network.onnx")
    graph.save("in", np.float32, given.shape, {"out": build(graph)})
    options = onnxruntime.SessionOptions()
    options.add_session_config_entry("session.x64quantprecision", "1")
    session = onnxruntime.InferenceSession(tmp_path / "network.onnx", options)
    return session.run(None, {"in": given})[0]


@pytest.mark.parametrize(
    ("layer", "most"),
    [("dense", 1e-5), ("dense_int8", 0.02), ("dense_blocks", 0.02), ("dense_rotated", 0.02)],
)
def test_linear_layer_stays_near_its_weights(tmp_path, layer, most):
    given, weight, bias = numbers(1, 5, 256), numbers(96, 256), numbers(96)
    result = run(tmp_path, given, lambda graph: getattr(graph, layer)("in", weight, bias))
    exact = given @ weight.T + bias
    assert np.linalg.norm(result - exact) < most * np.linalg.norm(exact)
    assert (tmp_path / "network.onnx").stat().st_size < weight.size


def test_attention_mixes_each_head_by_itself(tmp_path):
    given = numbers(1, 5, 8)
    result = run(tmp_path, given, lambda graph: graph.attention("in", "in", "in", heads=2, width=8))
    for head, mixed in zip(np.split(given[0], 2, 1), np.split(result[0], 2, 1), strict=True):
        shares = np.exp(head @ head.T / 2)
        assert mixed == pytest.approx(shares / shares.sum(1, keepdims=True) @ head, abs=1e-5)


def test_safetensors_file_gives_whole_arrays_and_rows(tmp_path):
    first, table = numbers(3), numbers(5, 2, 2)
    header = json.dumps(
        {
            "first": {"dtype": "F32", "shape": [3], "data_offsets": [0, 12]},
            "table": {"dtype": "F32", "shape": [5, 2, 2], "data_offsets": [12, 92]},
        }
    ).encode()
    content = len(header).to_bytes(8, "little") + header + first.tobytes() + table.tobytes()
    (tmp_path / "file").write_bytes(content)
    file = SafetensorsFile(tmp_path / "file")
    assert np.array_equal(file["first"], first)
    assert np.array_equal(file.rows("table", 3, 10), table[3:])
