import subprocess
from importlib.util import find_spec

import pytest

from kilocam.media.codecs.gstreamer_process import SYSTEM_PYTHON

MISSING_CLASSES = """
import runpy, sys
types = runpy.run_path(sys.argv[1], run_name="child")["GObject"].GType
print([name for name in sys.argv[2:] if types.from_name(name).pytype is None])
"""


@pytest.mark.needs("gstreamer")
def test_classes_exist_before_the_threads_of_a_pipeline_need_them():
    """If video and sound each made `Gst.Event` at the same moment, it would have no fields."""
    child = find_spec("kilocam.media.codecs.gstreamer_child").origin
    names = ["GstEvent", "GstBuffer", "GstMessage", "GstStructure"]
    command = [SYSTEM_PYTHON, "-I", "-c", MISSING_CLASSES, child, *names]
    assert subprocess.check_output(command, text=True) == "[]\n"
