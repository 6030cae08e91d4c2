"""Checks the two logins of ONVIF: WS-UsernameToken and HTTP Digest."""

import base64
import hashlib
import hmac
import secrets
from collections import deque
from datetime import datetime
from urllib.request import parse_http_list, parse_keqv_list
from xml.etree.ElementTree import Element

MAX_TOKEN_AGE_S = 5.0
_REALM = "Simulated camera"


class DeviceLogin:
    """The one user of a simulated device."""

    def __init__(self, user: str, password: str) -> None:
        self.user = user
        self.password = password
        self._used_nonces: deque[bytes] = deque(maxlen=1000)
        self._digest_nonce = secrets.token_hex(16)

    def accepts_token(self, header: Element, now_s: float) -> bool:
        """Whether the header has a right, recent and unused token (UsernameToken Profile 3.1)."""
        user, digest, nonce_text, created = (
            header.findtext(f"{{*}}Security/{{*}}UsernameToken/{{*}}{name}", "")
            for name in ("Username", "Password", "Nonce", "Created")
        )
        try:
            nonce = base64.b64decode(nonce_text)
            age_s = now_s - datetime.fromisoformat(created).timestamp()
        except ValueError:
            return False
        if user != self.user or abs(age_s) > MAX_TOKEN_AGE_S or nonce in self._used_nonces:
            return False
        self._used_nonces.append(nonce)
        expected = hashlib.sha1(nonce + (created + self.password).encode())  # noqa: S324 - standard
        return hmac.compare_digest(base64.b64encode(expected.digest()), digest.encode())

    def challenge(self) -> str:
        """The value of WWW-Authenticate."""
        return f'Digest realm="{_REALM}", qop="auth", nonce="{self._digest_nonce}"'

    def accepts_digest(self, authorization: str, target: str) -> bool:
        """Whether the Authorization header is right (RFC 7616 section 3.4.1)."""
        try:
            fields = parse_keqv_list(parse_http_list(authorization.removeprefix("Digest ")))
        except ValueError, IndexError:
            return False
        expected = _md5(
            _md5(self.user, _REALM, self.password),
            self._digest_nonce,
            fields.get("nc", ""),
            fields.get("cnonce", ""),
            "auth",
            _md5("POST", target),
        )
        return hmac.compare_digest(expected.encode(), fields.get("response", "").encode())


def _md5(*parts: str) -> str:
    return hashlib.md5(":".join(parts).encode()).hexdigest()  # noqa: S324 - the standard's choice
