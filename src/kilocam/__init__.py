"""Kilocam records and analyses fleets of RTSP cameras. The map of packages is in docs/design/."""

import os

__version__ = "0.6.0.dev0"

# ONNX Runtime reports to its makers unless this is set before it is loaded. Every process of
# Kilocam imports this package first, and its children inherit the variable.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
