"""Language models and webhooks behind a proxy that wants a login."""

import ssl
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from functools import partial

import pytest
from tests.fakes.http_proxy import LOGIN, http_proxy, relay
from tests.fakes.listening import listening
from tests.fakes.llm_server import model_server

from kilocam.alerts.outputs import OutgoingEvent, OutputUnavailable
from kilocam.alerts.outputs.webhook import WebhookOutput
from kilocam.core import SystemClock
from kilocam.core.llm import LlmError, llm_endpoint
from kilocam.core.llm.client import LanguageModel
from kilocam.core.llm.rewording import REWORDING
from kilocam.core.network.certificates import ensure_certificate
from kilocam.core.settings import LlmSettings, StreamSettings

pytestmark = pytest.mark.asyncio
EVENT = OutgoingEvent(
    tenant="default",
    id="1",
    camera="gate",
    label="car",
    start_us=0,
    end_us=1,
    best_us=0,
    changed=1,
    cursor="1",
    withdrawn=False,
    body={},
)


@asynccontextmanager
async def with_https(file, serve):
    ensure_certificate(file, "127.0.0.1", datetime.now(UTC))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    async with listening(serve, ssl=context) as port:
        yield f"https://127.0.0.1:{port}"


async def test_language_model_is_asked_through_the_proxy(tmp_path, monkeypatch):
    file = tmp_path / "own.pem"
    async with (
        model_server() as server,
        with_https(file, partial(relay, port=server.port)) as url,
        http_proxy() as (proxy, targets),
    ):

        def model(login):
            settings = LlmSettings(base_url=f"{url}/v1", model="eye", proxy=f"{login}@{proxy}")
            return LanguageModel(llm_endpoint(settings))

        async with model(LOGIN) as untrusting:
            for _ in range(101):  # more than a pool has connections
                with pytest.raises(LlmError, match="SSL_CERT_FILE"):
                    await untrusting.complete(REWORDING, "")
        monkeypatch.setenv("SSL_CERT_FILE", str(file))
        async with model(LOGIN) as good, model("anna:s3cret") as wrong:
            assert await good.complete(REWORDING, "")
            with pytest.raises(LlmError, match=r"407.*llm\.proxy") as refused:
                await wrong.complete(REWORDING, "")
    assert len(targets) == 102
    assert "s3cret" not in f"{refused.value} {wrong.endpoint}"
    assert "proxy-authorization" not in server.asked[0].headers


async def test_webhook_uses_its_proxy_unless_its_addresses_are_checked(tmp_path, monkeypatch):
    async def accept(reader, writer):
        await reader.readuntil(b"]}")
        writer.write(b"HTTP/1.1 204 X\r\n\r\n")
        await reader.read()

    async def as_given(host):
        return host

    monkeypatch.setenv("SSL_CERT_FILE", str(file := tmp_path / "own.pem"))
    async with with_https(file, accept) as url, http_proxy() as (proxy, targets):

        async def deliver(login, open_address=None):
            stream = StreamSettings(
                name="hook", kind="webhook", url=url, secret="x" * 16, proxy=f"{login}@{proxy}"
            )
            async with WebhookOutput(stream, SystemClock(), open_address=open_address) as output:
                await output.deliver([EVENT], "")

        await deliver(LOGIN)
        await deliver(LOGIN, as_given)
        with pytest.raises(OutputUnavailable, match="407"):
            await deliver("anna:s3cret")
    assert len(targets) == 1
