"""Runs plans: one module for each kind of answer."""
