"""Kilocam records and analyses fleets of RTSP cameras. The map of packages is in docs/design/."""

import os
import sys

from kilocam.released_names import ReleasedNames

__version__ = "0.6.0.dev0"

# ONNX Runtime reports to its makers unless this is set before it is loaded. Every process of
# Kilocam imports this package first, and its children inherit the variable.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"

sys.meta_path.insert(0, ReleasedNames())
