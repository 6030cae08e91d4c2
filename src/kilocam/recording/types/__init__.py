"""Values about footage that need no log: sub streams, late footage, erasures, patterns."""
