"""Errors of a transfer from a camera's card."""

from kilocam.core import KilocamError


class ReplayFailed(KilocamError):
    """The camera does not replay its recording, or not in a way that can be stored."""
