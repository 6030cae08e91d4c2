"""Takes erased times out of log files (docs/design/erasure.md)."""
