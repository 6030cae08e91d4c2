"""Downloads pinned files: over HTTP, from npm, and with pip."""
