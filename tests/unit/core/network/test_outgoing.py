"""Addresses of proxies and files of authorities, as people write and save them."""

import ssl
from datetime import UTC, datetime
from urllib.parse import unquote, urlsplit

import pytest
from cryptography.hazmat.primitives.serialization import Encoding
from hypothesis import given
from hypothesis import strategies as st

from kilocam.core import ConfigError
from kilocam.core.network.certificates import ensure_certificate, read_chain
from kilocam.core.network.outgoing import create_client_context, describe_proxy, normalise_proxy


@pytest.mark.parametrize(
    ("text", "url"),
    [
        (" proxy.example.org:3128 ", "http://proxy.example.org:3128"),
        ("HTTPS://[::1]:3129/", "https://[::1]:3129"),
        ("http://anna@proxy", "http://anna:@proxy"),
        ("anna@example.org:p%40ss@proxy:80", "http://anna%40example.org:p%40ss@proxy:80"),
    ],
)
def test_spellings_of_a_proxy(text, url):
    assert normalise_proxy(text) == url


@pytest.mark.parametrize(
    "text", ["socks5://a:s3cret@h", "http://a:s3cret@h:70000", "http://h/s3cret.pac", "a:s3cret"]
)
def test_other_addresses_are_refused_without_quoting_them(text):
    with pytest.raises(ValueError, match="http://host:3128") as refused:
        normalise_proxy(text)
    assert "s3cret" not in str(refused.value)


@given(st.text(st.characters(exclude_characters="%\n", exclude_categories=["Cs"])))
def test_any_password_arrives_and_is_never_shown(password):
    url = normalise_proxy(f"http://anna:{password}@proxy:3128")
    assert unquote(urlsplit(url).password) == password
    assert normalise_proxy(url) == url
    assert describe_proxy(url).endswith(" proxy:3128")


def test_authority_is_read_in_each_usual_form(tmp_path):
    ensure_certificate(file := tmp_path / "own.pem", "cams.test", datetime.now(UTC))
    der, pem = map(read_chain(file)[-1].public_bytes, (Encoding.DER, Encoding.PEM))
    text = "Büro\r\n" + pem.decode().replace("\n", "\r\n")
    for content in (der, pem, *map(text.encode, ("utf-8-sig", "cp1252"))):
        file.write_bytes(content)
        assert der in create_client_context(str(file)).get_ca_certs(binary_form=True)
    for content in (
        b"",
        text.encode("utf-16"),
        b"<html>Please sign in</html>",
        pem[:200] + pem[-30:],
    ):
        file.write_bytes(content)
        with pytest.raises(ConfigError, match="no certificate"):
            create_client_context(str(file))


def test_strict_default_of_newer_pythons_is_not_used(monkeypatch):
    strict = ssl.create_default_context()
    strict.verify_flags |= ssl.VERIFY_X509_STRICT
    monkeypatch.setattr(ssl, "create_default_context", lambda: strict)
    context = create_client_context()
    assert not context.verify_flags & ssl.VERIFY_X509_STRICT
    assert (context.check_hostname, context.verify_mode) == (True, ssl.CERT_REQUIRED)
