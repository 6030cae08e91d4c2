"""Real footage."""

from tests.integration.analysis.conftest import busy, detector, still, street

__all__ = ["busy", "detector", "still", "street"]
