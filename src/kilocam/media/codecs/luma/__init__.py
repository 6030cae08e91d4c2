"""Decodes only the brightness of H.264 IDR pictures, in compiled code, faster than FFmpeg does.

Start reading at `decoder.py`, then `slice.h`.
"""

from kilocam.media.codecs.luma.decoder import decode_luma

__all__ = ["decode_luma"]
