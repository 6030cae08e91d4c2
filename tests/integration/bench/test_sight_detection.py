"""`kilocam bench sight` on a small set of its own."""

import json
from pathlib import Path

import numpy as np
from tests.fakes.yolox import install_yolox

from kilocam.cli.bench.sight.run import measure_sight
from kilocam.media.codecs import encode_jpeg


def test_each_set_gets_figures_or_its_own_problem(tmp_path: Path) -> None:
    install_yolox(tmp_path)
    pixels = np.zeros((224, 384, 3), np.uint8)
    pixels[96:104, 96:104, 0] = 255
    objects = [{"label": "person", "box": [x, 84, 16, 32]} for x in (92, 200)]
    picture = {"file": "1.jpg", "width": 384, "height": 224, "objects": objects}
    good = json.dumps({"task": "detect", "kinds": ["person"], "pictures": [picture]})
    for name, text in {"broken": "{", "good": good, "lost": good}.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "labels.json").write_text(text)
    (tmp_path / "good" / "1.jpg").write_bytes(encode_jpeg(pixels, quality=100))

    results = dict(measure_sight(tmp_path, tmp_path))
    assert (results["good"]["recall"], results["good"]["precision"]) == (0.5, 1)
    assert "labels.json" in results["broken"]["problem"]
    assert "1.jpg" in results["lost"]["problem"]
