"""Analyses stored footage later: classes that were disabled, and windows that were skipped."""
