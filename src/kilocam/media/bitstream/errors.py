"""Errors of the bitstream parsers.

BitstreamError          a header violates its specification; the message names the field
└── BitsExhausted       the data ended inside a field; more bytes may help
"""


class BitstreamError(Exception):
    """An unreadable header; the message names the field."""


class BitsExhausted(BitstreamError):
    """The data ended inside a field."""
