"""Any `.npmrc` gives an address, never an error."""

import random

from kilocam.analysis.model_catalogue.download.npm_registry import npm_tarball

KEYS = [
    "registry",
    "cafile",
    "proxy",
    "noproxy",
    "globalconfig",
    "prefix",
    "//a/:username",
    "//a/:_password",
]
PARTS = [*"=;#\"'\\/~[ \r\0é", "${", "}", "${HOME}", "https://a", "~nobody-here"]


def test_any_file_is_read(tmp_path, monkeypatch):
    chance = random.Random(1)
    monkeypatch.setenv("npm_config_userconfig", str(tmp_path / "npmrc"))
    for _ in range(500):
        keys = chance.choices(KEYS, k=5)
        lines = (f"{key}={''.join(chance.choices(PARTS, k=chance.randrange(4)))}" for key in keys)
        (tmp_path / "npmrc").write_text("\n".join(lines))
        assert npm_tarball("a", "1")[0].endswith("/a/-/a-1.tgz")
