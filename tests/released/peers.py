"""The versions that tests run beside today's code."""

import pytest
from testlib.released_code import LAST_RELEASE, PEERS

VERSIONS = [
    pytest.param(each, marks=() if each == LAST_RELEASE else pytest.mark.full) for each in PEERS
]
"""They must work as a site and as a machine."""
TOO_OLD = "0.4.0"
