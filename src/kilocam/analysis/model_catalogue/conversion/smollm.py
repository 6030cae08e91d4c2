"""SmolLM2-1.7B as one network with 7 bits."""

import shutil
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from kilocam.analysis.enrichments.language.types import (
    HEAD_COUNT,
    HEAD_WIDTH,
    LAYER_COUNT,
    MAX_POSITIONS,
)
from kilocam.analysis.model_catalogue.conversion.layout import ModelLayout
from kilocam.analysis.model_catalogue.conversion.llama import LlamaLayers, LlamaShape
from kilocam.analysis.model_catalogue.conversion.onnx_graph import GraphInput, OnnxGraph
from kilocam.analysis.model_catalogue.conversion.safetensors_file import SafetensorsFile
from kilocam.analysis.models.manifest import LANGUAGE_RUNTIME

SHAPE = LlamaShape(
    layer_count=LAYER_COUNT,
    head_count=HEAD_COUNT,
    key_head_count=HEAD_COUNT,
    head_width=HEAD_WIDTH,
    rope_base=130_000.0,
    max_positions=MAX_POSITIONS,
)
_VOCABULARY = "model.embed_tokens.weight"
"""It is the last layer, too."""


def convert(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Write the tokenizer, and a network that scores the token after each position `wanted`."""
    weights, graph = SafetensorsFile(sources[0]), OnnxGraph(folder / "text.onnx")
    layers = LlamaLayers(graph, weights, "model", SHAPE)
    tokens = layers.add(graph.look_up("ids", weights, _VOCABULARY), "wanted")
    outputs = {"scores": graph.score_words(tokens, weights, _VOCABULARY), **layers.outputs()}
    further: list[GraphInput] = [("wanted", np.int64, ("positions",)), *layers.inputs()]
    graph.save("ids", np.int64, (1, "tokens"), outputs, further)
    shutil.copyfile(sources[1], folder / "tokenizer.json")
    return ModelLayout(file=f"{folder.name}/text.onnx", runtime=LANGUAGE_RUNTIME)
