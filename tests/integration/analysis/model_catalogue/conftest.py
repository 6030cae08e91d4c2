import os

import certifi
import pytest

from kilocam.analysis.model_catalogue.download import http_transfer


@pytest.fixture(autouse=True)
def few_download_authorities(request, one_authority, monkeypatch) -> None:
    """Each download would read all public authorities; only those from the makers need them."""
    if not request.node.get_closest_marker("full"):
        monkeypatch.setattr(certifi, "where", lambda: str(one_authority))
        for name in os.environ.keys() & http_transfer._CERTIFICATE_VARIABLES:
            monkeypatch.setenv(name, str(one_authority))
