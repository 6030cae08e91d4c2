"""The process `restream-0`: gives live streams to RTSP clients (`docs/design/restream.md`)."""
