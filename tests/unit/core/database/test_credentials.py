"""Logins and addresses."""

import pytest

from kilocam.core import ConfigError
from kilocam.core.database import DatabaseSecrets, check_url, redact_url, socket_url
from kilocam.core.database.credentials import (
    APP,
    MIGRATE,
    database_name,
    scram_verifier,
    with_database,
    with_login,
)
from kilocam.core.database.tenant_database import TenantProofSigner


def test_role_passwords_are_distinct_and_stable() -> None:
    one, two = DatabaseSecrets(b"s" * 32), DatabaseSecrets(b"s" * 32)
    assert one.password(APP) == two.password(APP)
    assert (
        len({one.password(APP), one.password(MIGRATE), DatabaseSecrets(b"t" * 32).password(APP)})
        == 3
    )
    assert one.context_key() not in (one.password(APP), b"s" * 32)


def test_a_short_secret_is_refused() -> None:
    with pytest.raises(ConfigError, match="32 bytes"):
        DatabaseSecrets(b"short")


def test_scram_verifier_matches_the_standard() -> None:
    # What PostgreSQL 18 stores for this password and salt.
    verifier = scram_verifier("pencil", b"0123456789abcdef")
    assert verifier.startswith("SCRAM-SHA-256$4096:MDEyMzQ1Njc4OWFiY2RlZg==$")
    assert verifier != scram_verifier("pencil")


def test_with_login_changes_only_the_login() -> None:
    url = "postgresql://boss:p%40ss@db.example:5433/kilocam?sslmode=require"
    assert with_login(url, "a b", "c/d") == (
        "postgresql://a%20b:c%2Fd@db.example:5433/kilocam?sslmode=require"
    )
    assert database_name(with_database(url, "a b")) == "a b"
    assert redact_url(url) == "postgresql://db.example:5433/kilocam"


def test_with_login_keeps_a_socket_address() -> None:
    url = socket_url("/run/a b", "u", "p", "name")
    assert url == "postgresql://u:p@/name?host=%2Frun%2Fa+b"
    assert with_login(url, "x", "y") == "postgresql://x:y@/name?host=%2Frun%2Fa+b"
    assert redact_url(url) == "postgresql:///run/a b/name"


def test_invalid_url_error_hides_the_password() -> None:
    with pytest.raises(ConfigError) as caught:
        check_url("mysql://u:hunter2@host/x")
    for part in ("'mysql://host/x'", "postgresql://user:password@host:5432/name"):
        assert part in str(caught.value)
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize("sign", ["/", "?", "#", "/x#", "/x?y#"])
def test_error_hides_a_password_with_reserved_characters(sign: str) -> None:
    with pytest.raises(ConfigError, match="%2F") as caught:
        check_url(f"postgresql://u:2024{sign}hunter@host/x")
    assert "2024" not in str(caught.value)


def test_proof_depends_on_tenant_time_and_key() -> None:
    signer = TenantProofSigner(b"k" * 32)
    proofs = {
        signer.proof("a", 0),
        signer.proof("b", 0),
        signer.proof("a", 1),
        TenantProofSigner(b"j" * 32).proof("a", 0),
    }
    assert len(proofs) == 4
