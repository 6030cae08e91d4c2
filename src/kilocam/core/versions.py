"""Compares versions of Kilocam, and says which ones may be a site or a machine of this one."""

import re

OLDEST_PEER_VERSION = "0.5.0"
"""The last release. Messages only gain fields, so it works with this version during an upgrade."""


def version_key(version: str) -> tuple[int, ...]:
    """A key for sorting; 1.2.0.dev0 comes before 1.2.0."""
    return (*map(int, re.findall(r"[0-9]{1,9}", version)[:3]), "dev" not in version)


def is_too_old(version: str) -> bool:
    """Whether a site or a machine with this version is refused."""
    return version_key(version) < version_key(OLDEST_PEER_VERSION)
