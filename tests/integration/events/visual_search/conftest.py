"""The database with events."""

from tests.integration.events.conftest import env

__all__ = ["env"]
