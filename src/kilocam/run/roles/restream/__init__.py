"""The process `restream-0`: gives live streams to RTSP clients (`docs/design/playback.md`)."""
