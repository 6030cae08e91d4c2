"""Analyses imported footage in parts of some minutes, which need nothing from each other."""
