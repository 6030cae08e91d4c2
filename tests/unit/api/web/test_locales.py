"""Each catalogue of the page has exactly the texts that the page uses."""

import json
import re
from pathlib import Path

import pytest

SOURCE = Path(__file__).parents[4] / "src/kilocam/api/web/page/src"


@pytest.mark.parametrize("file", sorted(SOURCE.glob("locales/*.json")), ids=lambda file: file.stem)
def test_catalogue_has_all_texts_with_their_placeholders(file):
    code = "".join(each.read_text() for each in SOURCE.rglob("*.ts*"))
    used = {json.loads(text) for text in re.findall(r'\bt\(\s*("(?:[^"\\]|\\.)*")', code)}
    catalogue = json.loads(file.read_text())
    assert catalogue.keys() == used
    for english, translated in catalogue.items():
        assert sorted(re.findall(r"\{\d\}", translated)) == sorted(re.findall(r"\{\d\}", english))
