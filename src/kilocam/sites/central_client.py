"""HTTP client of a site for the central server, with a bandwidth limit.

The site sends all requests, so it can be behind any router. All requests pass one limiter: at most
`rate` in any ten seconds, and events before footage. Callers repeat lost requests, so any request
may arrive twice. A delayed request may arrive after its repetition, so all are numbered.
"""

import asyncio
import gzip
import json
from collections.abc import Mapping
from contextlib import suppress
from email.utils import parsedate_to_datetime
from typing import Any, Self
from uuid import uuid4

import httpx2

from kilocam.alerts.outputs.errors import OutputRefused, OutputUnavailable, RemoteDiskFull
from kilocam.alerts.outputs.webhook import ANSWER_S, CONNECT_S, PERMANENT_STATUSES
from kilocam.core import Clock, parse_retry_after
from kilocam.core.background import wait_for_event
from kilocam.core.network.http_clients import open_async_client
from kilocam.core.settings import EdgeSettings
from kilocam.sites.bandwidth import MIN_PART_BYTES, PART_S, BandwidthLimiter
from kilocam.sites.central_route import CentralRoute
from kilocam.sites.link_health import note_clock

_OVERHEAD = 600
"""Bytes of a request without its body: headers, TLS, acknowledgements."""
_MADE = "; set edge.token to the output of `kilocam token create --role site --name SITE` there"
_REMEDIES = {
    401: _MADE,
    403: _MADE,
    404: "; edge.centre may have no path but its http.base_path, and it must be upgraded first",
}


class CentralClient:
    """Client of the central server's API; an async context manager."""

    def __init__(self, settings: EdgeSettings, clock: Clock) -> None:
        self._settings = settings
        self._clock = clock
        self.route = CentralRoute(settings)
        self._client: httpx2.AsyncClient | None = None
        self._took_s = 0.0
        """Duration of the last request, without waiting for the limiter."""
        self.limiter = BandwidthLimiter(settings.rate * 1000, clock)
        self._reached = asyncio.Event()
        self._run = str(uuid4())
        self._turn = 0
        self.part = MIN_PART_BYTES
        """Size of the next part of an upload: what can be sent in half a second."""

    async def __aenter__(self) -> Self:
        """The first request connects."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close connections."""
        await self._disconnect()

    def _open_client(self) -> httpx2.AsyncClient:
        return open_async_client(
            self.route.load_context(),
            httpx2.Timeout(ANSWER_S, connect=CONNECT_S),
            proxy=self._settings.proxy,
            headers={"Authorization": f"Bearer {self._settings.token}"},
            base_url=self._settings.centre,
        )

    async def _disconnect(self) -> None:
        client, self._client = self._client, None
        if client is not None:
            await client.aclose()

    async def probe(self) -> None:
        """Raise `OutputUnavailable` unless the server accepts the token; changes nothing there."""
        with suppress(OutputRefused):  # only a site learns that this report is not complete
            await self.post("/v1/site/report", {})

    async def wait(self, seconds: float) -> None:
        """Sleep this long, or until the central server can be reached again."""
        if self._reached.is_set():
            await asyncio.sleep(seconds)
        else:
            await wait_for_event(self._reached, seconds)

    async def post(self, path: str, content: Mapping[str, object]) -> Any:
        """Send JSON with priority over footage; returns the answer. `Any`: JSON.

        Raises:
            OutputUnavailable: not acknowledged; try again later. Includes `RemoteDiskFull`.
            OutputRefused: the request will never be accepted.
        """
        self._turn += 1
        content = {**content, "run": self._run, "turn": self._turn}
        body = gzip.compress(json.dumps(content, separators=(",", ":")).encode(), mtime=0)
        headers = {"Content-Type": "application/json", "Content-Encoding": "gzip"}
        return await self._request("POST", path, body, headers, urgent=True)

    async def upload_part(self, name: str, at: int, part: bytes, size: int) -> int:
        """Upload a part of a file; returns how many bytes the server has. Raises as `post`."""
        path = f"/v1/site/parcels/{name}?at={at}&size={size}"
        headers = {"Content-Type": "application/octet-stream"}
        self.part = max(MIN_PART_BYTES, self.part // 2)  # grows again after a success
        answer = await self._request("PUT", path, part, headers, urgent=False)
        grown = 2 if self._took_s < PART_S else 1
        self.part = min(self.limiter.largest, max(MIN_PART_BYTES, len(part) * grown))
        return int(answer["have"])

    async def _request(
        self, method: str, path: str, body: bytes, headers: Mapping[str, str], *, urgent: bool
    ) -> Any:
        size = len(body) + _OVERHEAD
        async with self.limiter.wait_for_turn(size, urgent=urgent):
            begun_us = self._clock.monotonic_us()
            try:
                if self._client is None:
                    self._client = await asyncio.to_thread(self._open_client)
                async with asyncio.timeout(ANSWER_S):
                    answer = await self._client.request(method, path, content=body, headers=headers)
            except (OSError, httpx2.HTTPError) as error:
                self._reached.clear()
                await self._disconnect()  # the next client has the present `edge.authority`
                if isinstance(error, httpx2.ProxyError):
                    raise OutputUnavailable(self.route.explain_proxy_refusal(error)) from None
                raise OutputUnavailable(self.route.explain(error)) from None
            self._took_s = (self._clock.monotonic_us() - begun_us) / 1e6
            self._reached.set()
        with suppress(ValueError, OverflowError):
            there_s = parsedate_to_datetime(answer.headers.get("date", "")).timestamp()
            note_clock(self._clock.wall_us() - round(there_s * 1e6))
        return self._parse_answer(answer)

    def _parse_answer(self, answer: httpx2.Response) -> Any:
        status = answer.status_code
        if status == 204:
            return None
        try:
            content = answer.json()
            if status == 200:
                return content
            detail = str(content["detail"])[:300]  # Kilocam's own texts contain no secrets
        except ValueError, KeyError, TypeError:
            raise OutputUnavailable(
                f"{self.route.shown} answered with status {status}, but not like a Kilocam server; "
                "check edge.centre, and any proxy in front of the server"
            ) from None
        if status == 409:  # a late request of an earlier process was taken for newer
            self._run = str(uuid4())
        text = (
            f"{self.route.shown} answered with status {status}: {detail}{_REMEDIES.get(status, '')}"
        )
        if status in PERMANENT_STATUSES:  # not 404: the server may be older, or not Kilocam
            raise OutputRefused(text)
        if status == 507:
            raise RemoteDiskFull(text)
        wait = answer.headers.get("retry-after", "")
        raise OutputUnavailable(text, wait_us=parse_retry_after(wait, self._clock.wall_us()))
