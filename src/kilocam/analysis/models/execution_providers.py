"""What runs a network on each accelerator: providers of ONNX Runtime, or OpenVINO."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from kilocam.core.types.accelerators import Accelerator


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionProvider:
    """How one accelerator is used."""

    names: tuple[str, ...] = ()
    """Of ONNX Runtime. A later provider runs the nodes that the earlier ones do not support."""
    openvino_device: str = ""
    """If set, OpenVINO runs the network."""
    options: Mapping[str, str] = field(default_factory=dict)
    """Of that device."""
    package: str
    """What must be installed."""
    is_nvidia: bool = False


_ONE_THREAD = {"INFERENCE_NUM_THREADS": "1", "NUM_STREAMS": "1", "ENABLE_CPU_PINNING": "NO"}
"""There is one worker per core. Pinned threads of several workers would share the first core."""

PROVIDERS: Mapping[Accelerator, ExecutionProvider] = {
    "cpu": ExecutionProvider(names=("CPUExecutionProvider",), package="onnxruntime"),
    "openvino-cpu": ExecutionProvider(
        openvino_device="CPU",
        options=_ONE_THREAD | {"INFERENCE_PRECISION_HINT": "f32"},  # newer CPUs would get 16 bits
        package="openvino",
    ),
    "openvino-gpu": ExecutionProvider(openvino_device="GPU", package="openvino"),
    "cuda": ExecutionProvider(
        names=("CUDAExecutionProvider",), package="onnxruntime-gpu", is_nvidia=True
    ),
    "tensorrt": ExecutionProvider(
        names=("TensorrtExecutionProvider", "CUDAExecutionProvider"),
        package="onnxruntime-gpu",
        is_nvidia=True,
    ),
}
