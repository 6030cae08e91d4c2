"""Converts the makers' files to ONNX with numpy and `onnx` alone; one module for each model."""
