"""Passes the packets of a camera on to the clients of `RtspServer`."""
