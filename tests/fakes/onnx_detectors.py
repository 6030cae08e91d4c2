"""Tiny networks with the inputs and outputs of each family's exporters, and fixed results."""

import numpy as np
from onnx import TensorProto, helper, numpy_helper

MAN = (0.32, 0.555, 0.64, 0.87)
"""Middle and size of the person in the known picture."""
SIDE = 96


def constant_network(outputs, *, inputs=None, notes=None, size=(SIDE, SIDE)) -> bytes:
    """A network that also fails without its further `inputs`, which are whole numbers."""
    info = helper.make_tensor_value_info
    tensors = [numpy_helper.from_array(value[np.newaxis], name) for name, value in outputs.items()]
    graph = helper.make_graph(
        [helper.make_node("Constant", [], [each.name], value=each) for each in tensors],
        "constant",
        [
            info("images", TensorProto.FLOAT, (1, 3, *size)),
            *(info(name, TensorProto.INT64, shape) for name, shape in (inputs or {}).items()),
        ],
        [info(each.name, each.data_type, each.dims) for each in tensors],
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    helper.set_model_props(model, notes or {})
    return model.SerializeToString()


def rows(first, count=300, others=0.0) -> np.ndarray:
    """So many rows, of which only the first shows an object."""
    values = np.full((count, len(first)), others, np.float32)
    values[0] = first
    return values


def logits(columns: int, column: int, count: int = 300) -> np.ndarray:
    return rows(np.where(np.arange(columns) == column, 9, -9), count, -9)


def yolo_network(box=MAN, classes=80, **options) -> bytes:
    """YOLOv8 to 11, which sees one object of the class 0."""
    cells = rows([*np.multiply(box, SIDE), 0.9, *[0] * (classes - 1)], 189)
    return constant_network({"output0": cells.T}, **options)
