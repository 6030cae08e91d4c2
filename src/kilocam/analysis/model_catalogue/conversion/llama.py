"""The layers of a Llama transformer with 7 bits, which SmolVLM and SmolLM2 share."""

from dataclasses import dataclass

import numpy as np

from kilocam.analysis.model_catalogue.conversion.onnx_graph import ORT_DOMAIN, GraphInput, OnnxGraph
from kilocam.analysis.model_catalogue.conversion.safetensors_file import SafetensorsFile


@dataclass(frozen=True, slots=True, kw_only=True)
class LlamaShape:
    """The numbers of the makers' `config.json`."""

    layer_count: int
    head_count: int
    key_head_count: int
    head_width: int
    rope_base: float
    max_positions: int


class LlamaLayers:
    """Reads tokens after those whose keys and values it gets. `name` begins its arrays' names."""

    def __init__(
        self, graph: OnnxGraph, weights: SafetensorsFile, name: str, shape: LlamaShape
    ) -> None:
        self._graph, self._weights, self._name, self._shape = graph, weights, name, shape
        speeds = shape.rope_base ** -(np.arange(0, shape.head_width, 2) / shape.head_width)
        angles = np.outer(np.arange(shape.max_positions), speeds)
        self._rotation = [
            graph.constant(each.astype(np.float32)) for each in (np.cos(angles), np.sin(angles))
        ]
        self._present: list[str] = []

    def add(self, tokens: str, wanted: str | np.ndarray) -> str:
        """Add all layers; returns their result at the positions `wanted`."""
        for number in range(self._shape.layer_count):
            tokens = self._add_layer(tokens, f"{self._name}.layers.{number}")
        return self._norm(self._graph.node("Gather", tokens, wanted, axis=1), f"{self._name}.norm")

    def inputs(self) -> list[GraphInput]:
        """The position of the last token, the number of all tokens, earlier keys and values."""
        past_shape = (1, self._shape.key_head_count, "past", self._shape.head_width)
        return [
            ("last", np.int32, (1,)),
            ("length", np.int32, ()),
            *((f"past{number}", np.float32, past_shape) for number in range(len(self._present))),
        ]

    def outputs(self) -> dict[str, str]:
        """The keys and values, with those of the new tokens."""
        return {f"present{number}": each for number, each in enumerate(self._present)}

    def _add_layer(self, tokens: str, name: str) -> str:
        graph, normed = self._graph, self._norm(tokens, f"{name}.input_layernorm")
        parts = [self._dense(normed, f"{name}.self_attn.{each}_proj") for each in "qkv"]
        past = [f"past{len(self._present) + each}" for each in range(2)]
        mixed, *present = graph.node_with_outputs(
            3,
            "GroupQueryAttention",
            *parts,
            *past,
            "last",
            "length",
            *self._rotation,
            domain=ORT_DOMAIN,
            num_heads=self._shape.head_count,
            kv_num_heads=self._shape.key_head_count,
            do_rotary=1,
        )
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
