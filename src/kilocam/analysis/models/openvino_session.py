"""Runs an ONNX network in OpenVINO, behind the methods of a session of ONNX Runtime.

ONNX Runtime's own build with OpenVINO needs an older Python, and its plug-in refuses AMD's CPUs.
"""

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

_ONNX_TYPES = {"float32": "float", "float64": "double"}


class Port(NamedTuple):
    """An input or output of a network."""

    name: str
    type: str
    shape: list[int | None]


class OpenvinoSession:
    """One network, compiled for a device such as `CPU` or `GPU`."""

    def __init__(self, network: bytes | Path, device: str, options: Mapping[str, str]) -> None:
        # If it can load this package, OpenVINO reports each import to Intel.
        sys.modules["openvino_telemetry"] = None  # type: ignore[assignment]
        core = import_module("openvino").Core()
        self._compiled = core.compile_model(core.read_model(network), device, dict(options))

    def get_inputs(self) -> list[Port]:
        """In the network's order."""
        return [_describe(each) for each in self._compiled.inputs]

    def get_outputs(self) -> list[Port]:
        """In the network's order."""
        return [_describe(each) for each in self._compiled.outputs]

    def run(
        self, outputs: Sequence[str] | None, values: Mapping[str, NDArray[np.generic]]
    ) -> list[NDArray[np.float32]]:
        """Returns the named outputs, or all."""
        results = self._compiled(dict(values))
        return [results[each] for each in outputs or self._compiled.outputs]


def _describe(port: Any) -> Port:
    kind = port.element_type.to_dtype().name
    shape = [size.get_length() if size.is_static else None for size in port.partial_shape]
    return Port(port.any_name, f"tensor({_ONNX_TYPES.get(kind, kind)})", shape)
