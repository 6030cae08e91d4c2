"""The execution providers of ONNX Runtime that belong to each accelerator."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field

from kilocam.core.types.accelerators import Accelerator


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionProvider:
    """How ONNX Runtime uses one accelerator."""

    names: tuple[str, ...]
    """A later provider runs the nodes that the earlier ones do not support."""
    options: Mapping[str, str] = field(default_factory=dict)
    """Of the first provider."""
    package: str
    """The build of ONNX Runtime that has the providers."""
    optimises_itself: bool = False
    """It wants the graph without the optimisations of ONNX Runtime."""
    is_nvidia: bool = False


_ONE_THREAD = json.dumps(
    {"CPU": {"INFERENCE_NUM_THREADS": "1", "NUM_STREAMS": "1", "ENABLE_CPU_PINNING": "NO"}}
)
"""There is one worker per core. Pinned threads of several workers would share the first core."""

PROVIDERS: Mapping[Accelerator, ExecutionProvider] = {
    "cpu": ExecutionProvider(names=("CPUExecutionProvider",), package="onnxruntime"),
    "openvino-cpu": ExecutionProvider(
        names=("OpenVINOExecutionProvider",),
        options={"device_type": "CPU", "load_config": _ONE_THREAD},
        package="onnxruntime-openvino",
        optimises_itself=True,
    ),
    "openvino-gpu": ExecutionProvider(
        names=("OpenVINOExecutionProvider",),
        options={"device_type": "GPU"},
        package="onnxruntime-openvino",
        optimises_itself=True,
    ),
    "cuda": ExecutionProvider(
        names=("CUDAExecutionProvider",), package="onnxruntime-gpu", is_nvidia=True
    ),
    "tensorrt": ExecutionProvider(
        names=("TensorrtExecutionProvider", "CUDAExecutionProvider"),
        package="onnxruntime-gpu",
        is_nvidia=True,
    ),
}
