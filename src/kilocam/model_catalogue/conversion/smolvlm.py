"""SmolVLM-256M as two networks with 7 bits: one for a picture, one for the text around it.

The first is a SigLIP transformer for one tile, whose 1024 patches become 64 tokens. The second is a
Llama transformer. Of its last layer only the rows for "yes" and "no" are kept.
"""

import shutil
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import tokenizers

from kilocam.analysis.models.manifest import VISION_RUNTIME
from kilocam.enrichments.vision_language.types import (
    HEAD_WIDTH,
    KEY_HEAD_COUNT,
    MAX_POSITIONS,
    PICTURE_SIDE,
    TEXT_LAYER_COUNT,
    TEXT_WIDTH,
)
from kilocam.model_catalogue.conversion.layout import ModelLayout
from kilocam.model_catalogue.conversion.onnx_graph import ORT_DOMAIN, GraphInput, OnnxGraph
from kilocam.model_catalogue.conversion.safetensors_file import SafetensorsFile
from kilocam.model_catalogue.conversion.siglip import HEAD_COUNT, LAYER_COUNT, PATCH_SIDE, WIDTH

INPUT = (1, 3, PICTURE_SIDE, PICTURE_SIDE)
MERGED_SIDE = 4
"""So many patches in each direction become one token."""
ROPE_BASE = 100_000.0
_ANSWERS = (" Yes", " yes", " No", " no")


def convert(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Write both networks and the tokenizer into `folder`."""
    weights, tokenizer = (
        SafetensorsFile(sources[0]),
        tokenizers.Tokenizer.from_file(str(sources[1])),
    )
    answers = [tokenizer.encode(each, add_special_tokens=False).ids[0] for each in _ANSWERS]
    _PictureNetwork(weights, folder / "picture.onnx").write()
    _TextNetwork(weights, folder / "text.onnx").write(answers)
    shutil.copyfile(sources[1], folder / "tokenizer.json")
    return ModelLayout(file=f"{folder.name}/picture.onnx", runtime=VISION_RUNTIME, input=INPUT)


class _PictureNetwork:
    """A `name` is the common beginning of a layer's arrays."""

    def __init__(self, weights: SafetensorsFile, file: Path) -> None:
        self._weights = weights
        self._graph = OnnxGraph(file)

    def write(self) -> None:
        graph, name = self._graph, "model.vision_model"
        kernel = self._weights.layer(f"{name}.embeddings.patch_embedding")
        patches = graph.node("Conv", "pixels", *kernel, strides=[PATCH_SIDE, PATCH_SIDE])
        tokens = graph.node("Transpose", graph.reshape(patches, 1, WIDTH, -1), perm=[0, 2, 1])
        positions = self._weights[f"{name}.embeddings.position_embedding.weight"]
        tokens = graph.node("Add", tokens, positions)
        for number in range(LAYER_COUNT):
            tokens = self._add_layer(tokens, f"{name}.encoder.layers.{number}")
        side = PICTURE_SIDE // PATCH_SIDE // MERGED_SIDE
        normed = self._norm(tokens, f"{name}.post_layernorm")
        rows = graph.reshape(normed, side, MERGED_SIDE, side, -1)
        merged = graph.reshape(graph.node("Transpose", rows, perm=[0, 2, 1, 3]), 1, side**2, -1)
        projection = self._weights["model.connector.modality_projection.proj.weight"]
        graph.save("pixels", np.float32, INPUT, {"tokens": graph.dense_rotated(merged, projection)})

    def _add_layer(self, tokens: str, name: str) -> str:
        graph, normed = self._graph, self._norm(tokens, f"{name}.layer_norm1")
        parts = [self._dense(normed, f"{name}.self_attn.{each}_proj") for each in "qkv"]
        # Unlike `OnnxGraph.attention`, it never holds the scores of all pairs of patches (50 MB).
        mixed = graph.node("MultiHeadAttention", *parts, domain=ORT_DOMAIN, num_heads=HEAD_COUNT)
        tokens = graph.node("Add", tokens, self._dense(mixed, f"{name}.self_attn.out_proj"))
        wide = self._dense(self._norm(tokens, f"{name}.layer_norm2"), f"{name}.mlp.fc1")
        active = graph.node("FastGelu", wide, domain=ORT_DOMAIN)
        return graph.node("Add", tokens, self._dense(active, f"{name}.mlp.fc2"))

    def _dense(self, tokens: str, name: str) -> str:
        return self._graph.dense_rotated(tokens, *self._weights.layer(name))

    def _norm(self, tokens: str, name: str) -> str:
        return self._graph.node(
            "LayerNormalization", tokens, *self._weights.layer(name), epsilon=1e-6
        )


class _TextNetwork:
    """Reads words and then tokens of a picture, after those whose keys and values it gets."""

    def __init__(self, weights: SafetensorsFile, file: Path) -> None:
        self._weights = weights
        self._graph = OnnxGraph(file)
        speeds = ROPE_BASE ** -(np.arange(0, HEAD_WIDTH, 2) / HEAD_WIDTH)
        angles = np.outer(np.arange(MAX_POSITIONS), speeds)
        self._rotation = [
            self._graph.constant(each.astype(np.float32))
            for each in (np.cos(angles), np.sin(angles))
        ]
        self._present: list[str] = []

    def write(self, answers: Sequence[int]) -> None:
        """The first output has the probabilities of `answers`: a row for yes, a row for no."""
        graph, name = self._graph, "model.text_model"
        words = graph.look_up("ids", self._weights, f"{name}.embed_tokens.weight")
        tokens = graph.node("Concat", words, "picture", axis=1)
        for number in range(TEXT_LAYER_COUNT):
            tokens = self._add_layer(tokens, f"{name}.layers.{number}")
        last = self._norm(graph.node("Gather", tokens, np.array([-1]), axis=1), f"{name}.norm")
        head = np.concatenate([self._weights.rows("lm_head.weight", each, 1) for each in answers])
        shares = graph.reshape(graph.node("Softmax", graph.node("MatMul", last, head.T)), 2, -1)
        past_shape = (1, KEY_HEAD_COUNT, "past", HEAD_WIDTH)
        further: list[GraphInput] = [
            ("picture", np.float32, (1, "tokens", TEXT_WIDTH)),
            ("last", np.int32, (1,)),
            ("length", np.int32, ()),
            *((f"past{number}", np.float32, past_shape) for number in range(len(self._present))),
        ]
        present = {f"present{number}": each for number, each in enumerate(self._present)}
        graph.save("ids", np.int64, (1, "words"), {"answers": shares, **present}, further)

    def _add_layer(self, tokens: str, name: str) -> str:
        graph, normed = self._graph, self._norm(tokens, f"{name}.input_layernorm")
        parts = [self._dense(normed, f"{name}.self_attn.{each}_proj") for each in "qkv"]
        past = [f"past{len(self._present) + each}" for each in range(2)]
        mixed, *present = graph.node_with_outputs(
            3, "GroupQueryAttention", *parts, *past, "last", "length", *self._rotation,
            domain=ORT_DOMAIN, num_heads=TEXT_WIDTH // HEAD_WIDTH, kv_num_heads=KEY_HEAD_COUNT,
            do_rotary=1,
        )  # fmt: skip
        self._present += present
        tokens = graph.node("Add", tokens, self._dense(mixed, f"{name}.self_attn.o_proj"))
        normed = self._norm(tokens, f"{name}.post_attention_layernorm")
        gate, wide = (self._dense(normed, f"{name}.mlp.{each}_proj") for each in ("gate", "up"))
        active = graph.node("Mul", graph.node("Mul", gate, graph.node("Sigmoid", gate)), wide)
        return graph.node("Add", tokens, self._dense(active, f"{name}.mlp.down_proj"))

    def _dense(self, tokens: str, name: str) -> str:
        return self._graph.dense_rotated(tokens, self._weights[f"{name}.weight"])

    def _norm(self, tokens: str, name: str) -> str:
        weight = self._weights[f"{name}.weight"]
        return self._graph.node("SimplifiedLayerNormalization", tokens, weight, epsilon=1e-5)
