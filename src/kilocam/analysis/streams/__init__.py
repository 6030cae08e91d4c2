"""Maps the pictures of a sub stream onto the main stream (`docs/design/analysis.md`)."""
