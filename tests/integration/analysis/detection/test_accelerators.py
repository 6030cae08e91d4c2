"""An accelerator reaches ONNX Runtime, which may not replace it by the CPU in silence."""

import asyncio
from importlib.util import find_spec
from pathlib import Path
from unittest.mock import create_autospec

import onnxruntime
import pytest

from kilocam.analysis import DETECTOR_MODEL, ModelError, load_model, models_directory
from kilocam.analysis.detection.plugins import make_detector
from kilocam.analysis.models.execution_providers import PROVIDERS
from kilocam.analysis.models.manifest import FLOAT_DETECTOR_MODEL
from kilocam.analysis.workers.worker_pool import AnalysisPool, PoolOptions, worker_command
from kilocam.core.types.accelerators import (
    ACCELERATORS,
    Accelerator,
    split_accelerator,
    with_accelerator,
)
from kilocam.run.roles.analyst.worker import analysis_worker_command

needs_plain_runtime = pytest.mark.skipif(
    bool(find_spec("openvino")), reason="OpenVINO is installed"
)


@pytest.mark.parametrize("accelerator", ACCELERATORS)
def test_command_carries_the_accelerator(accelerator: Accelerator) -> None:
    command = ("python", "worker")
    assert split_accelerator(with_accelerator(command, accelerator)) == (accelerator, command)
    assert accelerator in PROVIDERS


def test_only_workers_with_a_graphics_card_get_wider_limits() -> None:
    usual = PoolOptions()
    wide = AnalysisPool(with_accelerator(["worker"], "cuda"), usual).options
    assert wide.start_s > usual.start_s
    assert wide.max_rss_bytes > usual.max_rss_bytes
    assert AnalysisPool(with_accelerator(["worker"], "openvino-cpu"), usual).options == usual


@needs_plain_runtime
@pytest.mark.parametrize("kind", ["look", pytest.param("compare", marks=pytest.mark.full)])
def test_worker_reports_a_missing_provider(kind: str, tmp_path: Path) -> None:
    models = models_directory()
    command = {
        "look": analysis_worker_command(models, [tmp_path], [tmp_path], DETECTOR_MODEL),
        "compare": worker_command(models, "compare", DETECTOR_MODEL, DETECTOR_MODEL),
    }[kind]
    pool = AnalysisPool(with_accelerator(command, "openvino-gpu"), PoolOptions(workers=1))

    with pytest.raises(ModelError, match="install openvino") as caught:
        asyncio.run(pool.__aenter__())
    assert "\n" not in str(caught.value)


def test_provider_that_does_not_start_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without its libraries, ONNX Runtime lists a provider but makes a session without it."""
    session = create_autospec(onnxruntime.InferenceSession)
    session.return_value.get_providers.return_value = ["CPUExecutionProvider"]
    monkeypatch.setattr(onnxruntime, "InferenceSession", session)
    monkeypatch.setattr(onnxruntime, "get_available_providers", lambda: PROVIDERS["cuda"].names)
    monkeypatch.setattr(onnxruntime, "preload_dlls", lambda: None, raising=False)

    with pytest.raises(ModelError, match="does not start"):
        make_detector(load_model(FLOAT_DETECTOR_MODEL, models_directory()), "cuda")


def test_nvidia_refuses_the_8_bit_model() -> None:
    with pytest.raises(ModelError, match=f'detector = "{FLOAT_DETECTOR_MODEL}"'):
        make_detector(load_model(DETECTOR_MODEL, models_directory()), "tensorrt")
