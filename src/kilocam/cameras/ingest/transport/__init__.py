"""Layers on the socket to a camera: name lookup, TLS, tunnels, UDP and SRTP."""
