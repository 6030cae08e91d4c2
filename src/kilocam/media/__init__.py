"""Video and audio as bytes: the RTSP protocol, the headers of codecs, decoding and containers.

`bitstream` and `rtsp` are pure parsers. Only `codecs` uses PyAV and GStreamer, so a recorder loads
no decoder.
"""
