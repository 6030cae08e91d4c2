"""Passwords of the database roles and the key for tenant proofs, derived from one secret.

All machines of an installation share the secret, so passwords are neither stored nor sent. For the
key see `TenantProofSigner`.
"""

import base64
import hashlib
import hmac
import os
from urllib.parse import parse_qsl, quote, unquote, urlencode, urlsplit

from kilocam.core import ConfigError

OWNER = "kilocam_owner"
"""Owns schemas and tables; it cannot log in."""
MIGRATE = "kilocam_migrate"
"""Login of the control role: changes schemas and reads all tenants."""
APP = "kilocam_app"
"""Login of all other roles: reads only the tenant that it proves."""
ADMIN = "postgres"
"""The embedded server's superuser, only used to create the roles."""

_SCRAM_ROUNDS = 4096


class DatabaseSecrets:
    """Passwords and keys derived from the installation's database secret."""

    def __init__(self, seed: bytes) -> None:
        if len(seed) < 32:
            raise ConfigError("the database secret is shorter than 32 bytes: make a new key file")
        self._seed = seed

    def password(self, role: str) -> str:
        """The password of `role`; the same secret always gives the same password."""
        return base64.urlsafe_b64encode(self._derive(f"password/{role}")).decode().rstrip("=")

    def context_key(self) -> bytes:
        """The 32-byte key that signs tenant contexts."""
        return self._derive("tenant context")

    def _derive(self, purpose: str) -> bytes:
        return hmac.digest(self._seed, purpose.encode(), "sha256")


def scram_verifier(password: str, salt: bytes | None = None) -> str:
    """The verifier of a password (RFC 5803), so that no statement contains the password.

    Our passwords are ASCII, which SASLprep does not change.
    """
    salt = os.urandom(16) if salt is None else salt
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, _SCRAM_ROUNDS)
    client = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server = hmac.digest(salted, b"Server Key", "sha256")
    b64 = [base64.b64encode(part).decode() for part in (salt, client, server)]
    return f"SCRAM-SHA-256${_SCRAM_ROUNDS}:{b64[0]}${b64[1]}:{b64[2]}"


def check_url(url: str, setting: str = "database.url") -> str:
    """Return `url` if it is a PostgreSQL address.

    Raises:
        ConfigError: the address is not valid.
    """
    try:
        parts = urlsplit(url)
        good = parts.scheme in ("postgresql", "postgres") and len(parts.path) > 1
        for host in parts.netloc.rpartition("@")[2].split(","):  # libpq allows several hosts
            good = good and urlsplit(f"//{host}").port != 0
        behind = parts.path + parts.fragment + ("" if good else parts.query)
        if "@" in behind:
            raise ValueError("the password ends the host's part")
        shown = repr(redact_url(url))
    except ValueError:  # show nothing of it: any part may belong to the password
        raise ConfigError(
            f"{setting} is not valid: write it as postgresql://user:password@host:5432/name, "
            "and in a password / as %2F, ? as %3F, # as %23"
        ) from None
    if not good:
        raise ConfigError(
            f"database address {shown} is not valid: write it as "
            "postgresql://user:password@host:5432/name"
        )
    return url


def with_login(url: str, role: str, password: str) -> str:
    """The same database with another login."""
    parts = urlsplit(check_url(url))
    login = f"{quote(role, safe='')}:{quote(password, safe='')}@"
    return parts._replace(netloc=login + parts.netloc.rpartition("@")[2]).geturl()


def with_database(url: str, name: str) -> str:
    """Another database on the same server, with the same login."""
    return urlsplit(check_url(url))._replace(path=f"/{quote(name, safe='')}").geturl()


def socket_url(directory: str, role: str, password: str, database: str) -> str:
    """The address of a server that only listens on a Unix socket in `directory`."""
    query = urlencode({"host": directory})
    return with_login(f"postgresql:///{quote(database, safe='')}?{query}", role, password)


def database_name(url: str) -> str:
    """The name of the database in `url`."""
    return unquote(urlsplit(url).path.lstrip("/"))


def redact_url(url: str) -> str:
    """`url` without the login, for messages."""
    parts = urlsplit(url)
    host = parts.netloc.rpartition("@")[2] or dict(parse_qsl(parts.query)).get("host", "")
    return f"{parts.scheme}://{host}{parts.path}"
