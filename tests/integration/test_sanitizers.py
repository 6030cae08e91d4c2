"""The tests of the compiled modules pass under AddressSanitizer and UBSan.

The modules are built in a copy of the package, so that no other process loads them.
"""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from kilocam.core.compiled import COMPILED_VARIABLE

pytestmark = [pytest.mark.full, pytest.mark.timeout(1200)]

ROOT = Path(__file__).parents[2]
TESTS = {
    "_code_products": ["property/events/visual_search/test_coded_vectors.py"],
    "_grey": ["property/media/codecs/test_grey.py"],
    "_key_frame": ["property/analysis/test_key_frame.py"],
    "_luma": ["property/media/codecs/test_luma.py", "fuzz/media/codecs/test_damaged_key_frames.py"],
    "_packet_loop": [
        "property/cameras/ingest/test_compiled_loop.py",
        "property/cameras/ingest/test_ingest.py",
        "property/cameras/ingest/test_packet_filter.py",
        "unit/cameras/ingest/test_compiled_loop.py",
        "unit/cameras/ingest/test_packet_scanner.py",
    ],
    "_picture_measures": ["property/analysis/test_picture_measures.py"],
    "_piece_records": ["property/recording/log/test_compiled_records.py"],
    "_piece_stamps": ["property/cameras/ingest/test_compiled_stamps.py"],
    "_pixel_loops": ["property/analysis/detection/test_pixel_loops.py"],
    "_plain_sender": ["property/cameras/simulate/test_compiled_player.py"],
}
FLAGS = "-g -fsanitize=address,undefined -fno-sanitize-recover=all"
PLANTED = """
#include "../core/compiled.h"
static PyObject *read_at(PyObject *module, PyObject *index) {
    return PyLong_FromLong(PyBytes_AsString(PyBytes_FromString("12345678"))[PyLong_AsLong(index)]);
}
static PyObject *shift(PyObject *module, PyObject *bits) {
    return PyLong_FromLong(1 << PyLong_AsLong(bits));
}
static PyMethodDef functions[] = {{"read_at", read_at, METH_O}, {"shift", shift, METH_O}, {0}};
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, "_planted", NULL, -1, functions};
PyMODINIT_FUNC PyInit__planted(void) { return new_module(&definition); }
"""
RUN_TESTS = """
import sys, pytest
from kilocam.core.compiled import load_compiled
status = pytest.main(sys.argv[1:])
for name, module in list(sys.modules.items()):
    if name.startswith("kilocam.") and module.__file__.endswith(".so"):
        print("loaded", module.__file__, load_compiled(name).name)
sys.exit(status)
"""


@pytest.fixture(scope="module")
def copy(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A project with sanitized modules, and one more that has faults."""
    folder = tmp_path_factory.mktemp("sanitized")
    left_out = shutil.ignore_patterns("node_modules", "*.so")
    shutil.copytree(ROOT / "src", folder / "src", ignore=left_out)
    shutil.copy(ROOT / "hatch_build.py", folder)
    (folder / "src/kilocam/core/_planted.c").write_text(PLANTED)
    build = [sys.executable, str(folder / "hatch_build.py")]
    subprocess.run(build, env=os.environ | {"CFLAGS": FLAGS}, check=True)
    return folder


def run_python(copy: Path, program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Python itself is not sanitized, so the runtime is preloaded.

    It needs the C++ library at once, to pass on the exceptions of ONNX Runtime.
    """
    compiler = shlex.split(os.environ.get("CC") or "cc")
    libraries = [
        subprocess.check_output([*compiler, f"-print-file-name={name}"], text=True).strip()
        for name in ("libasan.so", "libstdc++.so.6")
    ]
    env = os.environ | {
        "LD_PRELOAD": " ".join(libraries),
        "ASAN_OPTIONS": "detect_leaks=0:malloc_context_size=0",
        "PYTHONMALLOC": "malloc",  # Python's own allocator hides the ends of objects
        "PYTHONPATH": str(copy / "src"),
        COMPILED_VARIABLE: "",
    }
    argv = [sys.executable, "-c", program, *arguments]
    return subprocess.run(argv, cwd=ROOT, env=env, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("call", "report"),
    [("read_at(9)", "heap-buffer-overflow"), ("shift(40)", "shift exponent 40 is too large")],
)
def test_planted_fault_ends_the_process(copy: Path, call: str, report: str) -> None:
    program = "from kilocam.core._planted import *; read_at(7); shift(3); print('ok', flush=True)"
    done = run_python(copy, f"{program}; {call}")

    assert done.stdout == "ok\n"
    assert done.returncode != 0
    assert report in done.stderr


def test_sanitized_modules_pass_their_tests(copy: Path) -> None:
    modules = [each for each in copy.rglob("_*.abi3.so") if each.name != "_planted.abi3.so"]
    assert {each.name.partition(".")[0] for each in modules} == TESTS.keys()
    files, results = [f"tests/{file}" for some in TESTS.values() for file in some], copy / "out.xml"

    # A sanitizer writes its report to descriptor 2 and exits, so pytest must not capture that.
    options = ["-q", "--capture=sys", "-p", "no:cacheprovider", f"--junitxml={results}"]
    done = run_python(copy, RUN_TESTS, *options, f"--basetemp={copy / 'tmp'}", *files)

    assert done.returncode == 0, done.stdout + done.stderr
    for module in modules:
        assert b"__asan_init" in module.read_bytes()
        assert f"loaded {module} compiled" in done.stdout
    skipped = ElementTree.parse(results).iter("skipped")
    assert not [each.attrib for each in skipped]
