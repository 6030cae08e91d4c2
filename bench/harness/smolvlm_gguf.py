"""Converts the makers' SmolVLM-256M into the two GGUF files of llama.cpp.

llama.cpp's own converter needs torch and is not in its package. A GGUF file (version 3) has a
header, named values, a list of arrays, and then the arrays' bytes.
"""

import json
import struct
from collections.abc import Mapping
from pathlib import Path

import numpy as np

from kilocam.enrichments.vision_language import types as shape
from kilocam.model_catalogue.conversion import siglip, smolvlm
from kilocam.model_catalogue.conversion.safetensors_file import Floats, SafetensorsFile

_ALIGNMENT = 32
_NUMBERS = {int: (4, "<I"), np.int32: (5, "<i"), float: (6, "<f"), bool: (7, "<?")}
_TEXT, _LIST = 8, 9
_NORMAL_TOKEN, _CONTROL_TOKEN = np.int32(1), np.int32(3)
_TEMPLATE = (
    "<|im_start|>{% for message in messages %}{{ message.role | capitalize }}:"
    "{{ message.content }}<end_of_utterance>\n{% endfor %}"
    "{% if add_generation_prompt %}Assistant:{% endif %}"
)
_ATTENTION = {f"attn_{each}": f"self_attn.{each}_proj" for each in "qkv"}
_TEXT_LAYER = _ATTENTION | {
    "attn_norm": "input_layernorm", "attn_output": "self_attn.o_proj",
    "ffn_norm": "post_attention_layernorm", "ffn_gate": "mlp.gate_proj", "ffn_up": "mlp.up_proj",
    "ffn_down": "mlp.down_proj",
}  # fmt: skip
_PICTURE_LAYER = _ATTENTION | {
    "ln1": "layer_norm1", "attn_out": "self_attn.out_proj", "ln2": "layer_norm2",
    "ffn_up": "mlp.fc1", "ffn_down": "mlp.fc2",
}  # fmt: skip


def write_text_model(weights: SafetensorsFile, tokenizer: Path, file: Path) -> None:
    """Write the file for `--model`."""
    arrays = {
        "token_embd.weight": weights["model.text_model.embed_tokens.weight"],
        "output_norm.weight": weights["model.text_model.norm.weight"],
        "output.weight": weights["lm_head.weight"],
    }
    for number in range(shape.TEXT_LAYER_COUNT):
        for name, source in _TEXT_LAYER.items():
            array = weights[f"model.text_model.layers.{number}.{source}.weight"]
            if name in ("attn_q", "attn_k"):  # llama.cpp rotates neighbours, not a head's halves
                halves = array.reshape(-1, 2, shape.HEAD_WIDTH // 2, shape.TEXT_WIDTH)
                array = halves.swapaxes(1, 2).reshape(array.shape)
            arrays[f"blk.{number}.{name}.weight"] = array
    values = {
        "general.architecture": "llama",
        "llama.block_count": shape.TEXT_LAYER_COUNT,
        "llama.context_length": 8192,
        "llama.embedding_length": shape.TEXT_WIDTH,
        "llama.feed_forward_length": len(arrays["blk.0.ffn_up.weight"]),
        "llama.attention.head_count": shape.TEXT_WIDTH // shape.HEAD_WIDTH,
        "llama.attention.head_count_kv": shape.KEY_HEAD_COUNT,
        "llama.attention.layer_norm_rms_epsilon": 1e-5,
        "llama.rope.freq_base": smolvlm.ROPE_BASE,
    }
    _write(file, values | _vocabulary(tokenizer), arrays)


def write_picture_model(weights: SafetensorsFile, file: Path) -> None:
    """Write the file for `--mmproj`; it does not cut pictures into further tiles."""
    layers = {"patch_embd": "embeddings.patch_embedding", "post_ln": "post_layernorm"} | {
        f"blk.{number}.{name}": f"encoder.layers.{number}.{source}"
        for number in range(siglip.LAYER_COUNT)
        for name, source in _PICTURE_LAYER.items()
    }
    sources = {
        f"v.{name}.{part}": f"model.vision_model.{source}.{part}"
        for name, source in layers.items()
        for part in ("weight", "bias")
    } | {
        "v.position_embd.weight": "model.vision_model.embeddings.position_embedding.weight",
        "mm.model.fc.weight": "model.connector.modality_projection.proj.weight",
    }
    values = {
        "general.architecture": "clip",
        "clip.projector_type": "idefics3",
        "clip.has_vision_encoder": True,
        "clip.use_gelu": True,
        "clip.vision.image_size": shape.PICTURE_SIDE,
        "clip.vision.preproc_image_size": shape.PICTURE_SIDE,
        "clip.vision.patch_size": siglip.PATCH_SIDE,
        "clip.vision.embedding_length": siglip.WIDTH,
        "clip.vision.feed_forward_length": 4 * siglip.WIDTH,
        "clip.vision.projection_dim": shape.TEXT_WIDTH,
        "clip.vision.block_count": siglip.LAYER_COUNT,
        "clip.vision.attention.head_count": siglip.HEAD_COUNT,
        "clip.vision.attention.layer_norm_epsilon": 1e-6,
        "clip.vision.projector.scale_factor": smolvlm.MERGED_SIDE,
        "clip.vision.image_mean": [0.5] * 3,
        "clip.vision.image_std": [0.5] * 3,
    }
    _write(file, values, {name: weights[source] for name, source in sources.items()})


def _vocabulary(tokenizer: Path) -> dict[str, object]:
    fields = json.loads(tokenizer.read_bytes())
    special = {each["content"]: each["id"] for each in fields["added_tokens"]}
    ids = fields["model"]["vocab"] | special
    tokens = sorted(ids, key=ids.get)
    kinds = [_CONTROL_TOKEN if each in special else _NORMAL_TOKEN for each in tokens]
    return {
        "tokenizer.ggml.model": "gpt2",
        "tokenizer.ggml.pre": "smollm",
        "tokenizer.ggml.tokens": tokens,
        "tokenizer.ggml.token_type": kinds,
        "tokenizer.ggml.merges": [" ".join(pair) for pair in fields["model"]["merges"]],
        "tokenizer.ggml.bos_token_id": ids["<|im_start|>"],
        "tokenizer.ggml.eos_token_id": ids["<end_of_utterance>"],
        "tokenizer.ggml.add_bos_token": False,
        "tokenizer.chat_template": _TEMPLATE,
    }


def _write(file: Path, values: Mapping[str, object], arrays: Mapping[str, Floats]) -> None:
    """Arrays keep 32 bits: a build of llama.cpp without AVX is fastest with those."""
    with file.open("wb") as out:
        out.write(struct.pack("<4sIQQ", b"GGUF", 3, len(arrays), len(values)))
        for name, value in values.items():
            kind, data = _encode(value)
            out.write(_encode(name)[1] + struct.pack("<I", kind) + data)
        offset = 0
        for name, array in arrays.items():
            place = struct.pack(f"<I{array.ndim}QIQ", array.ndim, *array.shape[::-1], 0, offset)
            out.write(_encode(name)[1] + place)
            offset += array.nbytes + -array.nbytes % _ALIGNMENT
        for array in arrays.values():
            out.write(bytes(-out.tell() % _ALIGNMENT) + array.tobytes())


def _encode(value: object) -> tuple[int, bytes]:
    """The number of a value's type, and its bytes."""
    if isinstance(value, str):
        return _TEXT, struct.pack("<Q", len(value.encode())) + value.encode()
    if isinstance(value, list):
        kinds, parts = zip(*map(_encode, value), strict=True)
        return _LIST, struct.pack("<IQ", kinds[0], len(parts)) + b"".join(parts)
    kind, form = _NUMBERS[type(value)]
    return kind, struct.pack(form, value)
