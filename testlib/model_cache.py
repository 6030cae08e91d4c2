"""Lets the Kilocam of a benchmark see some large models beside the usual ones."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from testlib.large_models import link_model

from kilocam.analysis import models_directory


@contextmanager
def added_models(*names: str) -> Iterator[None]:
    """Point `KILOCAM_CACHE` to a folder with the installed models and these large ones."""
    with tempfile.TemporaryDirectory() as cache:
        models = Path(cache) / "models"
        models.mkdir()
        for name in names:
            link_model(name, models)
        for each in models_directory().iterdir():
            if not (models / each.name).exists():
                (models / each.name).symlink_to(each)
        with patch.dict(os.environ, KILOCAM_CACHE=cache):
            yield
