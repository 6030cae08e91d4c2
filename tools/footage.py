#!/usr/bin/env python
"""Downloads the demo's footage; `kilocam setup` downloads it together with the models."""

import sys

from kilocam.analysis.models.manifest import cache_directory
from kilocam.cli.footage_download import fetch_footage

if __name__ == "__main__":
    fetch_footage(cache_directory(), lambda line: print(line, file=sys.stderr))
