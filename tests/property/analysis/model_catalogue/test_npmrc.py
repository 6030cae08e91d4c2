"""Settings that are written into an `.npmrc` are read back."""

from hypothesis import given, seed
from hypothesis import strategies as st

from kilocam.analysis.model_catalogue.download.npm_registry import parse_npmrc

KEYS = st.text("abc/:._-", min_size=1)
VALUES = st.text("abc/:=;#é ")


@seed(1)
@given(st.dictionaries(KEYS, VALUES), st.sampled_from(["\n", "\r\n", "\n; a = b\n"]))
def test_quoted_values_are_read_back(settings, between):
    text = between.join(f'{key} = "{value}"' for key, value in settings.items())
    assert parse_npmrc(text, {}) == settings
