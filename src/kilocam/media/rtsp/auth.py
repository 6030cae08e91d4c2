"""Basic and Digest authentication (RFC 7617, RFC 7616) for client and server.

The client answers the strongest challenge: Digest before Basic, SHA-256 before MD5 (quirk 1). The
client nonce is an argument, because this package has no random source.
"""

import base64
import hashlib
import hmac
import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum

from kilocam.media.rtsp.url import Credentials

_HASHES = {"MD5": hashlib.md5, "SHA-256": hashlib.sha256}
_STRENGTH = ("BASIC", "MD5", "SHA-256")
_SCHEMES = re.compile(r"(?i)(?:^|,)\s*(basic|digest)\b(?!\s*=)")
_PARAMETER = re.compile(r'([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]*))')
_ESCAPED = re.compile(r"\\(.)")


@dataclass(frozen=True, slots=True, kw_only=True)
class Challenge:
    """One WWW-Authenticate challenge."""

    algorithm: str
    """`BASIC`, `MD5` or `SHA-256`."""
    realm: str = ""
    nonce: str = ""
    opaque: str | None = None
    qop: bool = False
    """Whether `qop=auth` is offered."""
    named: bool = False
    """Whether the challenge named the algorithm; the answer then names it too."""
    stale: bool = False


def parse_challenges(values: Iterable[str]) -> tuple[Challenge, ...]:
    """Parse all supported challenges, in order, with any spaces between them (quirk 3)."""
    parts = (_SCHEMES.split(value) for value in values)  # text, then scheme and parameters in turn
    found = (
        _challenge(scheme.lower(), parse_parameters(text))
        for each in parts
        for scheme, text in zip(each[1::2], each[2::2], strict=True)
    )
    return tuple(filter(None, found))


def _challenge(scheme: str, parameters: dict[str, str]) -> Challenge | None:
    realm = parameters.get("realm", "")
    if scheme == "basic":
        return Challenge(algorithm="BASIC", realm=realm)
    algorithm = parameters.get("algorithm", "MD5").upper()
    qop = {text.strip().lower() for text in parameters.get("qop", "").split(",")} - {""}
    if algorithm not in _HASHES or (qop and "auth" not in qop):
        return None
    return Challenge(
        algorithm=algorithm,
        realm=realm,
        nonce=parameters.get("nonce", ""),
        opaque=parameters.get("opaque"),
        qop=bool(qop),
        named="algorithm" in parameters,
        stale=parameters.get("stale", "").lower() == "true",
    )


def parse_parameters(text: str) -> dict[str, str]:
    """Parse `name="value", name=value`. Names become lower case; the first one wins."""
    found: dict[str, str] = {}
    for name, quoted, bare in _PARAMETER.findall(text):
        found.setdefault(name.lower(), _ESCAPED.sub(r"\1", quoted) if quoted else bare)
    return found


def strongest_challenge(challenges: Iterable[Challenge], *, basic: bool = True) -> Challenge | None:
    """Choose the challenge to answer; without `basic`, never one that sends the password itself."""
    usable = [c for c in challenges if basic or c.algorithm != "BASIC"]
    return max(usable, key=lambda c: _STRENGTH.index(c.algorithm), default=None)


class Authenticator:
    """Stores the server's challenge and signs the client's requests.

    Args:
        credentials: user and password.
        cnonce: the client nonce (RFC 7616 section 3.3), new for each connection.
        basic: whether the password itself may be sent to this server.
    """

    def __init__(self, credentials: Credentials, *, cnonce: str, basic: bool = True) -> None:
        self._credentials = credentials
        self._cnonce = cnonce
        self._basic = basic
        self._challenge: Challenge | None = None
        self._count = 0

    def challenged(self, values: Iterable[str]) -> bool:
        """Store the strongest challenge of a 401 response; return whether a retry can succeed."""
        strongest = strongest_challenge(parse_challenges(values), basic=self._basic)
        if strongest is None:
            return False
        before = self._challenge
        self._challenge = strongest
        self._count = 0
        return before is None or strongest.stale or strongest.nonce != before.nonce

    def header(self, method: str, url: str) -> str | None:
        """The Authorization header of a request; None before the first challenge."""
        challenge = self._challenge
        if challenge is None:
            return None
        if challenge.algorithm == "BASIC":
            pair = _bytes(f"{self._credentials.user}:{self._credentials.password}")
            return f"Basic {base64.b64encode(pair).decode()}"
        self._count += 1
        count = f"{self._count:08x}" if challenge.qop else ""
        response = digest_response(
            challenge, self._credentials, method, url, count=count, cnonce=self._cnonce
        )
        fields = [
            f'username="{_quoted(self._credentials.user)}"',
            f'realm="{_quoted(challenge.realm)}"',
            f'nonce="{_quoted(challenge.nonce)}"',
            f'uri="{_quoted(url)}"',
            f'response="{response}"',
        ]
        if challenge.named:
            fields.append(f"algorithm={challenge.algorithm}")
        if challenge.opaque is not None:
            fields.append(f'opaque="{_quoted(challenge.opaque)}"')
        if challenge.qop:
            fields.append(f'qop=auth, nc={count}, cnonce="{_quoted(self._cnonce)}"')
        return "Digest " + ", ".join(fields)


def digest_response(
    challenge: Challenge,
    credentials: Credentials,
    method: str,
    url: str,
    *,
    count: str,
    cnonce: str,
) -> str:
    """The response of RFC 7616 section 3.4.1; with an empty `count`, that of RFC 2069."""

    def hashed(*parts: str) -> str:
        return _HASHES[challenge.algorithm](_bytes(":".join(parts))).hexdigest()

    secret = hashed(credentials.user, challenge.realm, credentials.password)
    request = hashed(method, url)
    if not count:
        return hashed(secret, challenge.nonce, request)
    return hashed(secret, challenge.nonce, count, cnonce, "auth", request)


class AuthResult(Enum):
    """Result of checking an Authorization header."""

    RIGHT = "right"
    WRONG = "wrong"
    STALE = "stale"
    """The password is right, but the nonce has expired."""


def verify_authorization(
    header: str | None,
    method: str,
    credentials: Credentials,
    challenges: Iterable[Challenge],
    *,
    nonce: str,
) -> AuthResult:
    """Check a client's Authorization header against the challenges that were sent."""
    scheme, _, rest = (header or "").strip().partition(" ")
    if scheme.lower() == "basic":
        login = _bytes(f"{credentials.user}:{credentials.password}")
        is_right = hmac.compare_digest(_basic_pair(rest), login)
        is_offered = any(c.algorithm == "BASIC" for c in challenges)
        return AuthResult.RIGHT if is_offered and is_right else AuthResult.WRONG
    parameters = parse_parameters(rest)
    algorithm = parameters.get("algorithm", "MD5").upper()
    challenge = next((c for c in challenges if c.algorithm == algorithm), None)
    if scheme.lower() != "digest" or challenge is None:
        return AuthResult.WRONG
    count = parameters.get("nc", "") if "qop" in parameters else ""
    expected = digest_response(
        Challenge(algorithm=algorithm, realm=challenge.realm, nonce=parameters.get("nonce", "")),
        credentials,
        method,
        parameters.get("uri", ""),
        count=count,
        cnonce=parameters.get("cnonce", ""),
    )
    right = hmac.compare_digest(_bytes(expected), _bytes(parameters.get("response", "").lower()))
    if not right or parameters.get("username") != credentials.user:
        return AuthResult.WRONG
    return AuthResult.RIGHT if parameters.get("nonce") == nonce else AuthResult.STALE


def basic_password(header: str) -> str:
    """The password in an Authorization header (RFC 7617); empty if it is not valid Basic."""
    scheme, _, rest = header.strip().partition(" ")
    pair = _basic_pair(rest) if scheme.lower() == "basic" else b""
    return pair.partition(b":")[2].decode(errors="replace")


def _basic_pair(text: str) -> bytes:
    try:
        return base64.b64decode(text.strip(), validate=True)
    except ValueError:
        return b""


def _quoted(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"')


def _bytes(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
