"""The checks of `tools.wheels`; the build itself needs the package registry."""

import zipfile
from pathlib import Path

import pytest
from tools.wheels import ROOT, ReleaseError, check_contents, check_sources

PAGE, SOURCE, MODULE = "kilocam/api/web/static/index.html", "kilocam/_a.c", "kilocam/_a.abi3.so"
COMPILED, PURE = "k-1-cp314-abi3-manylinux_2_28_aarch64.whl", "k-1-py3-none-any.whl"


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
        (COMPILED, [PAGE, SOURCE], "lacks kilocam/_a.abi3.so"),
        (COMPILED, [SOURCE, MODULE], "lacks kilocam/api/web"),
        (PURE, [PAGE, SOURCE, MODULE], "must not"),
    ],
)
def test_wrong_wheel_is_refused(tmp_path: Path, wheel: str, names: list[str], keyword: str) -> None:
    with pytest.raises(ReleaseError, match=keyword):
        check_contents(make_wheel(tmp_path / wheel, *names))


def test_sources_need_nothing_that_zig_lacks(tmp_path: Path) -> None:
    check_sources(ROOT)
    (tmp_path / "src").mkdir()
    (tmp_path / "src" / "_a.c").write_text(
        'int has(void) { return __builtin_cpu_supports("avx2"); }'
    )
    with pytest.raises(ReleaseError, match="cpuid"):
        check_sources(tmp_path)
