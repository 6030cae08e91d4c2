"""The checks of `tools.wheels`; the build itself needs the package registry."""

import zipfile
from pathlib import Path

import pytest
from tools.wheels import ReleaseError, check_contents

PAGE = "kilocam/api/web/static/index.html"
SOURCE, MODULE = "kilocam/log/a.pxd", "kilocam/_compiled/0123abcd/log/a.so"
COMPILED, PURE = "k-1-cp314-cp314-manylinux_2_28_aarch64.whl", "k-1-py3-none-any.whl"


def make_wheel(path: Path, *names: str) -> Path:
    with zipfile.ZipFile(path, "w") as wheel:
        for name in names:
            wheel.writestr(name, "")
    return path


def test_complete_wheels_pass(tmp_path: Path) -> None:
    check_contents(make_wheel(tmp_path / COMPILED, PAGE, SOURCE, MODULE))
    check_contents(make_wheel(tmp_path / PURE, PAGE, SOURCE))


@pytest.mark.parametrize(
    ("wheel", "names", "keyword"),
    [
        (COMPILED, [PAGE, SOURCE], "lacks kilocam/log/a.so"),
        (COMPILED, [SOURCE, MODULE], "lacks kilocam/api/web"),
        (PURE, [PAGE, SOURCE, MODULE], "must not"),
    ],
)
def test_wrong_wheel_is_refused(tmp_path: Path, wheel: str, names: list[str], keyword: str) -> None:
    with pytest.raises(ReleaseError, match=keyword):
        check_contents(make_wheel(tmp_path / wheel, *names))
