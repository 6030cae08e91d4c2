"""Web push (RFC 8030): encrypted messages through the push service of a browser's maker.

The libraries are imported on first use, because they delay the start.
"""

import asyncio
import base64
import hmac
import re
import ssl
from collections.abc import AsyncIterator
from dataclasses import asdict
from urllib.parse import unquote, urlsplit

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)
from pydantic import Field

from kilocam.alerts.notifications.message import NotificationMessage
from kilocam.core import Clock, SystemClock, is_loopback, parse_retry_after
from kilocam.core.cache import Cache
from kilocam.core.settings import PushSettings
from kilocam.fleet import Document, InvalidField, Keyring, KeyUse

GONE = "the device refuses push messages: turn them on there again"
_TTL_S = 86_400
_TIMEOUT_S = 15
_TOKEN_S = 12 * 3600
"""Lifetime of a VAPID token. It is reused for half of this time, as Apple wants no new one within
an hour."""
_MAX_TOKENS = 1000
_MAX_REASON_BYTES = 4096


class PushDevice(Document):
    """The `PushSubscription` of one browser."""

    KIND = "push device"
    MAX_COUNT = 5000

    owner: str
    stamp: str
    """The user's stamp when the device subscribed. A new password changes it, and so ends push to a
    lost phone."""
    endpoint: str = Field(repr=False)
    p256dh: str
    auth: str = Field(repr=False)


class PushSender:
    """Sends web push messages. Its VAPID key (RFC 8292) is derived from the session key."""

    def __init__(
        self, keyring: Keyring, settings: PushSettings, clock: Clock | None = None
    ) -> None:
        seed = hmac.digest(keyring.newest(KeyUse.SESSION).secret, b"web push", "sha256")
        # One bit less keeps the number below the order of the curve.
        self._key = ec.derive_private_key((int.from_bytes(seed) >> 1) + 1, ec.SECP256R1())
        self._settings = settings
        self._clock = clock or SystemClock()
        self._tokens = Cache[str, tuple[str, int]](_MAX_TOKENS)
        """The VAPID token for each push service's origin, with the time at which it was signed."""
        self._not_before_us: dict[str, int] = {}
        """For each endpoint that answered with `Retry-After`: the monotonic time of the next
        attempt."""
        self._tls: ssl.SSLContext | None = None

    @property
    def public_key(self) -> str:
        """The `applicationServerKey` for browsers."""
        point = self._key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        return base64.urlsafe_b64encode(point).decode().rstrip("=")

    def prepare(
        self, device: PushDevice, message: NotificationMessage | None = None
    ) -> tuple[str, dict[str, str], bytes]:
        """URL, headers and body of a message; raises `InvalidField` if the device can get none."""
        from webpush import WebPush, WebPushSubscription

        push = WebPush(
            self._key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()),
            self._key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo),
            subscriber=self._settings.contact,
            ttl=_TTL_S,
        )
        try:
            subscription = WebPushSubscription.model_validate(
                {"endpoint": device.endpoint, "keys": dict(device)}
            )
            made = push.get(asdict(message) if message else {}, subscription)
        except ValueError:
            raise InvalidField(
                "endpoint", "this is no push subscription: subscribe again"
            ) from None
        url = self._check_host(str(subscription.endpoint))
        headers = {name: str(value) for name, value in made.headers.items()}
        headers |= {"urgency": "high", "authorization": self._authorization(url)}
        return url, headers, made.encrypted

    def _authorization(self, url: str) -> str:
        """The VAPID Authorization header for a push service, with a cached token.

        The library's own header is new each time, and its `aud` lacks the port (RFC 8292 section
        2).
        """
        import jwt

        parts, now_s = urlsplit(url), self._clock.wall_us() // 1_000_000
        origin = f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}"
        token, signed_s = self._tokens.get(origin) or ("", 0)
        if not token or not 0 <= now_s - signed_s < _TOKEN_S // 2:
            contact = f"mailto:{self._settings.contact}"
            claims = {"aud": origin, "exp": now_s + _TOKEN_S, "sub": contact}
            token = jwt.encode(claims, jwt.Key.load(self._key, "ES256"), "ES256")
            self._tokens.put(origin, (token, now_s))
        return f"vapid t={token}, k={self.public_key}"

    def _check_host(self, url: str) -> str:
        """Refuse an endpoint outside of `push.hosts`: users must not reach our network by it."""
        parts = urlsplit(url)
        host = parts.hostname or ""
        known = any(f".{host}".endswith(f".{each}") for each in self._settings.hosts)
        if not known or (parts.scheme != "https" and not is_loopback(host)):
            raise InvalidField(
                "endpoint",
                f"the push service {host} is not allowed: ask an administrator to add it to "
                "push.hosts",
            )
        return url

    def wait_s(self, device: PushDevice) -> float:
        """Seconds until the push service accepts a message for this device again; usually 0."""
        now_us = self._clock.monotonic_us()
        return (max(self._not_before_us.get(device.endpoint, now_us), now_us) - now_us) / 1e6

    def _pause(self, device: PushDevice, retry_after: str) -> None:
        now_us = self._clock.monotonic_us()
        self._not_before_us = {url: at for url, at in self._not_before_us.items() if at > now_us}
        if wait_us := parse_retry_after(retry_after, self._clock.wall_us()):
            self._not_before_us[device.endpoint] = now_us + wait_us

    async def send(self, device: PushDevice, message: NotificationMessage) -> str:
        """Send a message; return the problem, which is `GONE` for an ended subscription."""
        import httpx2

        from kilocam.core.network.http_clients import silence_request_log

        silence_request_log()
        if wait_s := self.wait_s(device):
            return f"the push service is busy: it takes the next message in {wait_s:.0f} s"
        try:
            url, headers, body = self.prepare(device, message)
            headers["accept-encoding"] = "identity"  # the limit counts bytes as they arrive
            self._tls = self._tls or httpx2.create_ssl_context()  # it takes many milliseconds
            async with (
                asyncio.timeout(_TIMEOUT_S),
                httpx2.AsyncClient(timeout=_TIMEOUT_S, verify=self._tls) as client,
                client.stream("POST", url, headers=headers, content=body) as answer,
            ):
                if answer.status_code in (404, 410):
                    return GONE
                if answer.is_success:
                    return ""
                self._pause(device, answer.headers.get("retry-after", ""))
                reason = await _read_reason(answer.aiter_raw(), url)
                return _describe_refusal(answer.status_code, reason)
        except InvalidField as error:
            return str(error)
        except httpx2.HTTPError, TimeoutError:
            return "the push service cannot be reached: the server needs internet access for it"


async def _read_reason(chunks: AsyncIterator[bytes], url: str) -> str:
    """The start of an answer on one line, without the secret parts of the endpoint."""
    body = b""
    async for chunk in chunks:
        body += chunk
        if len(body) >= _MAX_REASON_BYTES:
            break
    text, parts = body[:_MAX_REASON_BYTES].decode(errors="replace"), urlsplit(url)
    for each in re.split("[/&=]", f"{parts.path}/{parts.query}"):
        if len(each) >= 8:
            text = text.replace(each, "***").replace(unquote(each), "***")
    return "".join(filter(str.isprintable, " ".join(text.split())))[:200]


def _describe_refusal(status: int, reason: str) -> str:
    text = f"the push service answered {status}" + (f" ({reason})" if reason else "")
    if status not in (401, 403):
        return text
    return (
        f"{text}: open the page on that device again, or ask an administrator to check "
        "push.contact and the server's clock"
    )
