"""Telemetry of libraries is off."""

import os
import subprocess
import sys
from pathlib import Path

from kilocam.analysis import cache_directory

PROGRAM = """
from kilocam.analysis import DETECTOR_MODEL, OCR_MODEL, load_model, models_directory
from kilocam.analysis.enrichments.audio.speech_recognition import Transcriber
from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.analysis.enrichments.ocr.engine import OcrEngine
SsdliteDetector(load_model(DETECTOR_MODEL, models_directory()))
OcrEngine(load_model(OCR_MODEL, models_directory()), None)
Transcriber(SpeechModelChoice(models_directory()))
"""


def test_loading_all_models_leaves_no_file_in_a_new_home(tmp_path):
    home = tmp_path / "home"
    home.mkdir()
    environment = {
        name: value for name, value in os.environ.items() if name != "ORT_DISABLE_TELEMETRY"
    } | {"HOME": str(home), "KILOCAM_CACHE": str(cache_directory())}
    for name in ("XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"):
        environment.pop(name, None)
    subprocess.run([sys.executable, "-c", PROGRAM], env=environment, check=True, timeout=300)

    assert list(Path(home).rglob("*")) == []
