"""llama.cpp's server on loopback, with the weights of a built-in model."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from testlib.gguf_files import write_picture_model, write_text_model
from testlib.http_calls import urlopen
from testlib.large_models import large_models_directory
from testlib.ports import free_port
from testlib.process_tree import with_own_cpu_share
from testlib.recorder_harness import wait_until
from testlib.requirements import find_program, require

from kilocam.analysis.model_catalogue.conversion.safetensors_file import SafetensorsFile
from kilocam.analysis.model_catalogue.download.http_download import PATIENCE_S
from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.model_catalogue.sources import download_sources
from kilocam.events.kinds.model_states import VISION_MODEL


@contextmanager
def llama_server(model: str = VISION_MODEL) -> Iterator[str]:
    """Run the server; yields its `base_url`."""
    require("llama.cpp")
    program = find_program("llama-server")
    folder, port = _converted_model(model), free_port()
    command = [
        program,
        "--model", "text.gguf", *(["--mmproj", "picture.gguf"] if model == VISION_MODEL else []),
        "--host", "127.0.0.1", "--port", str(port), "--ctx-size", "4096", "--parallel", "1",
        "--threads", "1", "--no-warmup", "--offline",
    ]  # fmt: skip
    with subprocess.Popen(with_own_cpu_share(command), cwd=folder) as server:

        def is_ready() -> bool:
            assert server.poll() is None, "llama-server has ended"
            with suppress(OSError), urlopen(f"http://127.0.0.1:{port}/health"):
                return True
            return False

        try:
            wait_until(is_ready, 120, "llama-server")
            yield f"http://127.0.0.1:{port}/v1"
        finally:
            server.kill()


def _converted_model(model: str) -> Path:
    """The folder with its files; the first call downloads the model and writes twice as much."""
    entry = CATALOGUE[model]
    folder = large_models_directory().parent / f"{entry.name}-{entry.version}-gguf"
    if not folder.exists():
        work = folder.with_suffix(".new")
        weights, tokenizer = download_sources(entry, work / "sources", lambda _: None, PATIENCE_S)
        write_text_model(SafetensorsFile(weights), tokenizer, work / "text.gguf")
        if model == VISION_MODEL:
            write_picture_model(SafetensorsFile(weights), work / "picture.gguf")
        shutil.rmtree(work / "sources")
        work.rename(folder)
    return folder
