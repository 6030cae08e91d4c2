"""Runs a model's network in ONNX Runtime, on one thread, because there is one worker per core."""

from collections.abc import Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.execution_providers import PROVIDERS, ExecutionProvider
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.openvino_session import OpenvinoSession
from kilocam.core.imports import deferred_import
from kilocam.core.machine.heap import return_freed_memory
from kilocam.core.types.accelerators import Accelerator

with deferred_import("onnxruntime"):  # the analyst and the API run no network
    import onnxruntime  # type: ignore[import-untyped] # it ships no types

_ERRORS_ONLY = 3
_WEIGHTS_FOLDER = "session.model_external_initializers_file_folder_path"
_NO_OVERFLOW = "session.x64quantprecision"
"""On x86 without VNNI, sums of 8-bit products can overflow; this chooses slower, exact code there.
The 8-bit detector avoids the overflow by its weights."""


class OnnxSession:
    """One network; not thread-safe.

    Args:
        model: the model to load.
        file: another file of the model; empty: its main network.
        accelerator: where the network runs.

    Raises:
        ModelError: ONNX Runtime cannot load the file or use the accelerator; one line.
    """

    def __init__(self, model: Model, file: str = "", accelerator: Accelerator = "cpu") -> None:
        self._session = _open_session(model, file, accelerator)
        return_freed_memory()  # loading makes several copies of the weights
        self.inputs: Mapping[str, str] = {
            each.name: each.type for each in self._session.get_inputs()
        }
        """Type names of ONNX Runtime, in the order of the network's inputs."""
        self.outputs: Sequence[str] = [each.name for each in self._session.get_outputs()]

    @property
    def takes_any_size(self) -> bool:
        """Whether the last two sizes of the first input can vary."""
        return not any(isinstance(size, int) for size in self._session.get_inputs()[0].shape[-2:])

    def run(self, value: NDArray[np.generic], *outputs: str) -> Sequence[NDArray[np.float32]]:
        """Run a network with one input; see `run_inputs`."""
        return self.run_inputs({next(iter(self.inputs)): value}, *outputs)

    def run_inputs(
        self, values: Mapping[str, NDArray[np.generic]], *outputs: str
    ) -> Sequence[NDArray[np.float32]]:
        """Run the network; returns the named outputs, or all in the network's order."""
        results: Sequence[NDArray[np.float32]] = self._session.run(list(outputs) or None, values)
        return results

    def run_in_place(
        self,
        values: Mapping[str, NDArray[np.generic]],
        states: Mapping[tuple[str, str], NDArray[np.float32]],
    ) -> NDArray[np.float32]:
        """Run the network, and return its first output.

        Each of `states` is both the input and the output of its two names, so it is never copied.
        """
        binding = self._session.io_binding()
        for name, value in values.items():
            binding.bind_cpu_input(name, value)
        binding.bind_output(self._session.get_outputs()[0].name)
        for (before, after), array in states.items():
            shared = onnxruntime.OrtValue.ortvalue_from_numpy(array)
            binding.bind_ortvalue_input(before, shared)
            binding.bind_ortvalue_output(after, shared)
        self._session.run_with_iobinding(binding)
        result: NDArray[np.float32] = binding.get_outputs()[0].numpy().copy()
        return result


def flush_denormals() -> None:
    """Make this thread take denormal floats for zero, as many x86 CPUs are very slow with them.

    Call it before a model is loaded: ONNX Runtime follows only the first session of a process.
    """
    from onnxruntime import datasets

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.add_session_config_entry("session.set_denormal_as_zero", "1")
    _load(Path(datasets.get_example("sigmoid.onnx")), options, PROVIDERS["cpu"])


def open_lean_session(model: Model, file: str) -> onnxruntime.InferenceSession:
    """A session on the CPU for another library. It frees each tensor after its last use."""
    options = _options(model, file)
    options.enable_cpu_mem_arena = options.enable_mem_pattern = options.enable_mem_reuse = False
    session = _load(model.path(file), options, PROVIDERS["cpu"])  # it would keep bytes in memory
    return_freed_memory()
    return session


def _open_session(
    model: Model, file: str, accelerator: Accelerator
) -> onnxruntime.InferenceSession:
    """ONNX Runtime turns to the CPU if an accelerator fails; here that is an error."""
    provider = PROVIDERS[accelerator]
    if provider.openvino_device:
        return _open_in_openvino(model, file, accelerator)
    if not set(provider.names) <= set(onnxruntime.get_available_providers()):
        raise ModelError(
            f"analysis.accelerator is {accelerator}, but the installed ONNX Runtime has no "
            f"{provider.names[0]}; install {provider.package} in its place, or remove the setting"
        )
    try:
        network = model.path(file) if file else model.network
        session = _load(network, _options(model, file), provider)
    except Exception as error:  # ONNX Runtime's errors have no narrower common type
        if accelerator != "cpu":
            raise _start_error(model, accelerator, format_error(error)) from error
        raise ModelError(
            f"model {model.manifest.reference}: ONNX Runtime cannot load "
            f"{file or model.manifest.file} ({format_error(error)}); "
            "delete it and run kilocam setup, or correct it if it is your own"
        ) from error
    if not set(provider.names) <= set(session.get_providers()):
        raise _start_error(model, accelerator, "ONNX Runtime has logged the reason")
    session.disable_fallback()  # older versions ignore `enable_fallback`
    return session


def _open_in_openvino(model: Model, file: str, accelerator: Accelerator) -> OpenvinoSession:
    provider = PROVIDERS[accelerator]
    if find_spec(provider.package) is None:
        raise ModelError(
            f"analysis.accelerator is {accelerator}, but OpenVINO is missing; "
            f"install {provider.package}, or remove the setting"
        )
    try:
        network = model.path(file) if file else model.network
        return OpenvinoSession(network, provider.openvino_device, provider.options)
    except Exception as error:  # OpenVINO's errors have no narrower common type
        raise _start_error(model, accelerator, format_error(error)) from error


def _options(model: Model, file: str) -> onnxruntime.SessionOptions:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.inter_op_num_threads = 1
    options.log_severity_level = _ERRORS_ONLY
    # YOLOX gets inputs of many sizes, for each of which an arena would grow.
    options.enable_cpu_mem_arena = options.enable_mem_pattern = model.manifest.runtime != "yolox"
    # A large network keeps its weights in a file beside it.
    folder = model.path(file or model.manifest.file).parent.resolve()
    options.add_session_config_entry(_WEIGHTS_FOLDER, str(folder))
    if model.manifest.vectors is not None and not _has_vnni():
        options.add_session_config_entry(_NO_OVERFLOW, "1")
    return options


def _has_vnni() -> bool:
    """ONNX Runtime would choose the slower code also on CPUs that do not need it."""
    try:
        with Path("/proc/cpuinfo").open() as lines:
            flags = next((line for line in lines if line.startswith("flags")), "")
    except OSError:
        return False
    return not {"avx512_vnni", "avx_vnni"}.isdisjoint(flags.split())


def _load(
    network: bytes | Path, options: onnxruntime.SessionOptions, provider: ExecutionProvider
) -> onnxruntime.InferenceSession:
    if provider.is_nvidia:
        onnxruntime.preload_dlls()  # finds the libraries of CUDA that pip has installed
    return onnxruntime.InferenceSession(network, options, provider.names, enable_fallback=False)


def _start_error(model: Model, accelerator: Accelerator, reason: str) -> ModelError:
    return ModelError(
        f"analysis.accelerator is {accelerator}, but model {model.manifest.reference} does not "
        f"start on it ({reason}); check the device and its drivers, or remove the setting"
    )
