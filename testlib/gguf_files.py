"""Converts the makers' SmolVLM-256M and SmolLM2 into the GGUF files of llama.cpp.

llama.cpp's own converter needs torch and is not in its package. A GGUF file (version 3) has a
header, named values, a list of arrays, and then the arrays' bytes.
"""

import json
import math
import re
import struct
from collections.abc import Mapping
from pathlib import Path

import numpy as np

from kilocam.analysis.enrichments.vision_language import types as shape
from kilocam.analysis.model_catalogue.conversion import siglip, smollm, smolvlm
from kilocam.analysis.model_catalogue.conversion.safetensors_file import SafetensorsFile

_ALIGNMENT = 32
_NUMBERS = {int: (4, "<I"), np.int32: (5, "<i"), float: (6, "<f"), bool: (7, "<?")}
_TEXT, _LIST = 8, 9
_NORMAL_TOKEN, _CONTROL_TOKEN = np.int32(1), np.int32(3)
_TEMPLATE = (
    "<|im_start|>{% for message in messages %}{{ message.role | capitalize }}:"
    "{{ message.content }}<end_of_utterance>\n{% endfor %}"
    "{% if add_generation_prompt %}Assistant:{% endif %}"
)
_CHAT_ML = (
    "{% for message in messages %}<|im_start|>{{ message.role }}\n{{ message.content }}<|im_end|>\n"
    "{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
)
_ATTENTION = {f"attn_{each}": f"self_attn.{each}_proj" for each in "qkv"}
_TEXT_LAYER = _ATTENTION | {
    "attn_norm": "input_layernorm",
    "attn_output": "self_attn.o_proj",
    "ffn_norm": "post_attention_layernorm",
    "ffn_gate": "mlp.gate_proj",
    "ffn_up": "mlp.up_proj",
    "ffn_down": "mlp.down_proj",
}
_PICTURE_LAYER = _ATTENTION | {
    "ln1": "layer_norm1",
    "attn_out": "self_attn.out_proj",
    "ln2": "layer_norm2",
    "ffn_up": "mlp.fc1",
    "ffn_down": "mlp.fc2",
}


def write_text_model(weights: SafetensorsFile, tokenizer: Path, file: Path) -> None:
    """Write the file for `--model`."""
    sees = "lm_head.weight" in weights  # the last layer of SmolLM2 is its vocabulary
    name, llama = (
        ("model.text_model", smolvlm.text_shape(weights)) if sees else ("model", smollm.SHAPE)
    )
    sources = (
        {"token_embd": f"{name}.embed_tokens", "output_norm": f"{name}.norm"}
        | {
            f"blk.{number}.{part}": f"{name}.layers.{number}.{source}"
            for number in range(llama.layer_count)
            for part, source in _TEXT_LAYER.items()
        }
        | ({"output": "lm_head"} if sees else {})
    )
    values = {
        "general.architecture": "llama",
        "llama.block_count": llama.layer_count,
        "llama.context_length": 8192,
        "llama.embedding_length": llama.head_count * llama.head_width,
        "llama.feed_forward_length": weights.shape(f"{sources['blk.0.ffn_up']}.weight")[0],
        "llama.attention.head_count": llama.head_count,
        "llama.attention.head_count_kv": llama.key_head_count,
        "llama.attention.layer_norm_rms_epsilon": 1e-5,
        "llama.rope.freq_base": llama.rope_base,
    }
    chat = ("<end_of_utterance>", _TEMPLATE) if sees else ("<|im_end|>", _CHAT_ML)
    sources = {f"{part}.weight": f"{source}.weight" for part, source in sources.items()}
    _write(file, values | _vocabulary(tokenizer, *chat), weights, sources)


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
        "clip.vision.projection_dim": weights.shape("lm_head.weight")[1],
        "clip.vision.block_count": siglip.LAYER_COUNT,
        "clip.vision.attention.head_count": siglip.HEAD_COUNT,
        "clip.vision.attention.layer_norm_epsilon": 1e-6,
        "clip.vision.projector.scale_factor": smolvlm.MERGED_SIDE,
        "clip.vision.image_mean": [0.5] * 3,
        "clip.vision.image_std": [0.5] * 3,
    }
    _write(file, values, weights, sources)


def _vocabulary(tokenizer: Path, end: str, template: str) -> dict[str, object]:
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
        "tokenizer.ggml.merges": [
            e if isinstance(e, str) else " ".join(e) for e in fields["model"]["merges"]
        ],
        "tokenizer.ggml.bos_token_id": ids["<|im_start|>"],
        "tokenizer.ggml.eos_token_id": ids[end],
        "tokenizer.ggml.add_bos_token": False,
        "tokenizer.chat_template": template,
    }


def _write(
    file: Path, values: Mapping[str, object], weights: SafetensorsFile, sources: Mapping[str, str]
) -> None:
    """Arrays keep 32 bits: a build of llama.cpp without AVX is fastest with those."""
    with file.open("wb") as out:
        out.write(struct.pack("<4sIQQ", b"GGUF", 3, len(sources), len(values)))
        for name, value in values.items():
            kind, data = _encode(value)
            out.write(_encode(name)[1] + struct.pack("<I", kind) + data)
        offset = 0
        for name, source in sources.items():
            sides = weights.shape(source)[::-1]
            out.write(
                _encode(name)[1] + struct.pack(f"<I{len(sides)}QIQ", len(sides), *sides, 0, offset)
            )
            offset += 4 * math.prod(sides)
            offset += -offset % _ALIGNMENT
        for name, source in sources.items():
            array = weights[source]
            if re.match(
                r"blk\.\d+\.attn_[qk]\.", name
            ):  # it rotates neighbours, not a head's halves
                array = array.reshape(-1, 2, shape.HEAD_WIDTH // 2, array.shape[1]).swapaxes(1, 2)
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
