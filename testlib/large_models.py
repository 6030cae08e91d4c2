"""The large models for tests and benchmarks, in a cache of their own.

`./test --all` adds them once. A Kilocam under test sees one only after `link_model`, because it
would otherwise spend CPU time on it in every test.
"""

import shutil
from pathlib import Path

from testlib.requirements import cache_of_tests, require


def large_models_directory() -> Path:
    """The folder of models that holds SigLIP2, DETR and SmolVLM."""
    return cache_of_tests() / "large" / "models"


def link_model(name: str, models_folder: Path) -> None:
    """Install a large model in another folder of models, without copying its weights."""
    require(name)
    source = large_models_directory()
    models_folder.mkdir(parents=True, exist_ok=True)
    (models_folder / name).symlink_to(source / name, target_is_directory=True)
    unfinished = shutil.copyfile(source / f"{name}.json", models_folder / f"{name}.new")
    unfinished.replace(models_folder / f"{name}.json")
