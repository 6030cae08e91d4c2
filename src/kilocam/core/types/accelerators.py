"""The devices on which analysis can run, and how a worker process learns of one."""

from collections.abc import Sequence
from typing import Literal, get_args

Accelerator = Literal["cpu", "openvino-cpu", "openvino-gpu", "cuda", "tensorrt"]
ACCELERATORS: tuple[Accelerator, ...] = get_args(Accelerator)
GRAPHICS_ACCELERATORS: tuple[Accelerator, ...] = ("openvino-gpu", "cuda", "tensorrt")
"""Their drivers need more memory and time to start than a worker usually gets."""
DecoderDevices = tuple[tuple[str, str], ...]
"""Pairs of a codec and the device that decodes it, by FFmpeg's names."""
DEVICES_FILE = "analysis-devices.json"
"""In `DATA/run`: the accelerator in use, and a text about the decoders."""


def with_accelerator(command: Sequence[str], accelerator: Accelerator) -> tuple[str, ...]:
    """The command of a worker that detects objects, with the option for an accelerator."""
    return tuple(command) if accelerator == "cpu" else (*command, _option(accelerator))


def split_accelerator(command: Sequence[str]) -> tuple[Accelerator, Sequence[str]]:
    """The accelerator that `with_accelerator` added, and the command without it."""
    for accelerator in ACCELERATORS:
        if command and command[-1] == _option(accelerator):
            return accelerator, command[:-1]
    return "cpu", command


def _option(accelerator: Accelerator) -> str:
    return f"--accelerator={accelerator}"
