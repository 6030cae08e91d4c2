"""Authentication of the server's clients."""

from kilocam.media.rtsp.auth import AuthResult, Challenge, verify_authorization
from kilocam.media.rtsp.messages import Request
from kilocam.media.rtsp.server_quirks import ServerQuirk
from kilocam.media.rtsp.url import Credentials

_SHORT_NONCE_REQUESTS = 4


class ServerAuthenticator:
    """Checks the requests of one connection; without credentials it allows all.

    Args:
        credentials: required from clients.
        realm: realm of the challenges.
        nonce: for Digest; hard to guess.
        digest: use Digest authentication, otherwise Basic.
        quirks: deviations to simulate.
    """

    def __init__(
        self,
        credentials: Credentials | None,
        *,
        realm: str,
        nonce: str,
        digest: bool,
        quirks: frozenset[ServerQuirk],
    ) -> None:
        self._credentials = credentials
        self._realm = realm
        self._first_nonce = nonce
        self._digest = digest
        self._quirks = quirks
        self._authorized_count = 0
        self._stale = False

    def is_authorized(self, request: Request) -> bool:
        """Whether the request is allowed; OPTIONS always is, as in most servers."""
        if self._credentials is None or request.method == "OPTIONS":
            return True
        result = verify_authorization(
            request.headers.get("Authorization"),
            request.method,
            self._credentials,
            self._challenges(),
            nonce=self._nonce,
        )
        self._stale = result is AuthResult.STALE
        self._authorized_count += result is AuthResult.RIGHT
        return result is AuthResult.RIGHT

    def challenges(self) -> list[tuple[str, str]]:
        """Header fields of a 401 response to the last request checked."""
        return [
            ("WWW-Authenticate", _challenge_header(challenge)) for challenge in self._challenges()
        ]

    @property
    def _nonce(self) -> str:
        if ServerQuirk.SHORT_NONCE in self._quirks:
            return f"{self._first_nonce}{self._authorized_count // _SHORT_NONCE_REQUESTS}"
        return self._first_nonce

    def _challenges(self) -> tuple[Challenge, ...]:
        algorithms: tuple[str, ...] = ("MD5",) if self._digest else ("BASIC",)
        if ServerQuirk.SEVERAL_CHALLENGES in self._quirks:
            algorithms = ("BASIC", "SHA-256", "MD5")
        return tuple(
            Challenge(algorithm=a, realm=self._realm, nonce=self._nonce, stale=self._stale)
            for a in algorithms
        )


def _challenge_header(challenge: Challenge) -> str:
    if challenge.algorithm == "BASIC":
        return f'Basic realm="{challenge.realm}"'
    algorithm = "" if challenge.algorithm == "MD5" else f", algorithm={challenge.algorithm}"
    stale = ", stale=true" if challenge.stale else ""
    return f'Digest realm="{challenge.realm}", nonce="{challenge.nonce}"{algorithm}{stale}'
