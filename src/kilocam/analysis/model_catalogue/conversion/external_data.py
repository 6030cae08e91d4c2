"""Joins an ONNX file with the files beside it that hold its weights, as PyTorch exports them."""

import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any

import onnx
from onnx.external_data_helper import ExternalDataInfo, load_external_data_for_model

from kilocam.analysis.errors import SetupError
from kilocam.events.kinds.model_states import MAX_DETECTOR_BYTES


def external_tensors(message: Any) -> Iterator[onnx.TensorProto]:
    """Tensors also lie in attributes, subgraphs and functions. `Any`: each message of ONNX."""
    if isinstance(message, onnx.TensorProto):
        if message.data_location == onnx.TensorProto.EXTERNAL:
            yield message
        return
    for part in (value for field, value in message.ListFields() if field.message_type):
        for each in part if isinstance(part, Sequence) else [part]:
            yield from external_tensors(each)


@contextmanager
def open_with_weights(file: Path) -> Iterator[IO[bytes]]:
    """The file, or a temporary one that also has its external data; raises `SetupError`."""
    model = onnx.ModelProto()
    if file.stat().st_size <= MAX_DETECTOR_BYTES:
        with suppress(Exception):  # `add_detector` says what is wrong with it
            model = onnx.load_model_from_string(file.read_bytes())
    if not (tensors := list(external_tensors(model))):
        with file.open("rb") as content:
            yield content
        return
    try:
        if sum(_size_bytes(each, file.parent) for each in tensors) > MAX_DETECTOR_BYTES:
            raise SetupError(f"the weights of {file.name!r} are too large; export a smaller model")
        load_external_data_for_model(model, str(file.parent))  # refuses paths outside the folder
    except OSError, ValueError, onnx.checker.ValidationError:
        names = {e.value for each in tensors for e in each.external_data if e.key == "location"}
        raise SetupError(
            f"{file.name!r} has its weights in {min(names, default='')!r:.100}, which cannot be "
            "read; put that file, whole and not as a link, into the same folder"
        ) from None
    with tempfile.TemporaryFile() as joined:
        joined.write(model.SerializeToString())
        joined.seek(0)
        yield joined


def _size_bytes(tensor: onnx.TensorProto, folder: Path) -> int:
    place = ExternalDataInfo(tensor)
    return place.length or (folder / place.location).stat().st_size
