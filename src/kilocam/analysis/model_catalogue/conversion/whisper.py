"""Whisper, from OpenAI's safetensors to CTranslate2's format with 8-bit weights."""

import json
import shutil
from collections.abc import Sequence
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np
from ctranslate2.specs import WhisperSpec  # type: ignore[import-untyped] # it ships no types

from kilocam.analysis.model_catalogue.conversion.layout import ModelLayout
from kilocam.analysis.model_catalogue.conversion.safetensors_file import SafetensorsFile
from kilocam.analysis.models.manifest import SPEECH_RUNTIME

type _Spec = Any
"""A layer of CTranslate2's model specification, which has no types."""
_HEAD_WIDTH = 64
"""The same in all sizes of Whisper."""
_WORDS = "model.decoder.embed_tokens.weight"


def convert(sources: Sequence[Path], folder: Path) -> ModelLayout:
    """Write the model into `folder`."""
    weights, generation, tokenizer = sources
    spec = _WhisperWeights(weights).to_spec()
    spec.register_vocabulary(_read_vocabulary(tokenizer))
    options = json.loads(generation.read_bytes())
    spec.config.suppress_ids = options["suppress_tokens"]
    spec.config.suppress_ids_begin = options["begin_suppress_tokens"]
    spec.config.alignment_heads = options["alignment_heads"]
    spec.config.lang_ids = sorted(options["lang_to_id"].values())
    spec.validate()
    spec.optimize(quantization="int8")
    spec.save(str(folder))
    shutil.copyfile(tokenizer, folder / "tokenizer.json")
    return ModelLayout(file=f"{folder.name}/model.bin", runtime=SPEECH_RUNTIME)


def _read_vocabulary(file: Path) -> list[str]:
    tokenizer = json.loads(file.read_bytes())
    added = {each["content"]: each["id"] for each in tokenizer["added_tokens"]}
    ids: dict[str, int] = tokenizer["model"]["vocab"] | added
    return sorted(ids, key=ids.__getitem__)


class _WhisperWeights(SafetensorsFile):
    def to_spec(self) -> _Spec:
        heads = self.shape(_WORDS)[1] // _HEAD_WIDTH
        layers = next(n for n in count() if f"model.encoder.layers.{n}.fc1.weight" not in self)
        spec = WhisperSpec(layers, heads, layers, heads)
        self._fill_linear(spec.encoder.conv1, "model.encoder.conv1")
        self._fill_linear(spec.encoder.conv2, "model.encoder.conv2")
        spec.decoder.embeddings.weight = spec.decoder.projection.weight = self[_WORDS]
        for name, half in (("model.encoder", spec.encoder), ("model.decoder", spec.decoder)):
            half.position_encodings.encodings = self[f"{name}.embed_positions.weight"]
            self._fill_norm(half.layer_norm, f"{name}.layer_norm")
            for number, layer in enumerate(half.layer):
                self._fill_layer(layer, f"{name}.layers.{number}")
        return spec

    def _fill_layer(self, spec: _Spec, name: str) -> None:
        self._fill_attention(spec.self_attention, f"{name}.self_attn", "q k v", "out")
        if f"{name}.encoder_attn.q_proj.weight" in self:
            self._fill_attention(spec.attention, f"{name}.encoder_attn", "q", "k v", "out")
        self._fill_linear(spec.ffn.linear_0, f"{name}.fc1")
        self._fill_linear(spec.ffn.linear_1, f"{name}.fc2")
        self._fill_norm(spec.ffn.layer_norm, f"{name}.final_layer_norm")

    def _fill_attention(self, spec: _Spec, name: str, *groups: str) -> None:
        """CTranslate2 computes the projections of each group as one."""
        for linear, group in zip(spec.linear, groups, strict=True):
            self._fill_linear(linear, *(f"{name}.{each}_proj" for each in group.split()))
        self._fill_norm(spec.layer_norm, f"{name}_layer_norm")

    def _fill_linear(self, spec: _Spec, *names: str) -> None:
        weights = [self[f"{name}.weight"] for name in names]
        zeros = np.zeros(len(weights[0]), np.float32)  # keys have no bias
        biases = [zeros if name.endswith("k_proj") else self[f"{name}.bias"] for name in names]
        spec.weight, spec.bias = np.concatenate(weights), np.concatenate(biases)

    def _fill_norm(self, spec: _Spec, name: str) -> None:
        spec.gamma, spec.beta = self[f"{name}.weight"], self[f"{name}.bias"]
