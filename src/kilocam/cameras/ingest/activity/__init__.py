"""Activity and key frames from packet headers, for each codec."""

from kilocam.core.compiled import prefer_compiled

prefer_compiled(__name__, __path__)
