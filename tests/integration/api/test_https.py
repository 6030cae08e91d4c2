"""The built-in HTTPS port over real sockets, with a client that checks certificates strictly."""

import asyncio
import hashlib
import socket
import ssl
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest
from cryptography.hazmat.primitives import serialization
from pydantic import ValidationError
from testlib.ports import free_port

from kilocam.api.endpoints.accounts.https import HttpsEndpoints, SetHttps
from kilocam.api.https.listener import HttpsListener
from kilocam.core.network.certificates import PEM, ensure_certificate, list_hosts, read_chain
from kilocam.core.settings.http import HttpSettings, split_address
from kilocam.core.types.api_model import Nothing
from kilocam.fleet import InvalidField, Principal, Role
from kilocam.fleet.access import Caller, Problem

NOW = datetime.now(UTC)


def administrator(tenant="default"):
    return Caller(tenant=tenant, principal=Principal(tenant=tenant, role=Role.ADMIN, subject="a"))


class Greeting(asyncio.Protocol):
    def connection_made(self, transport):
        transport.write(b"hello")
        transport.close()


@asynccontextmanager
async def listening(folder, **settings):
    listener = HttpsListener(HttpSettings(**settings), folder / "https")
    task = asyncio.create_task(listener.run(Greeting))
    await asyncio.sleep(0)
    await listener.refresh()
    try:
        yield HttpsEndpoints(listener, is_shared=False)
    finally:
        task.cancel()
        await asyncio.wait([task])


async def greet(address, authority, host=None):
    context = ssl.create_default_context(cadata=authority.decode())
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    reader, writer = await asyncio.open_connection(
        *split_address(address), ssl=context, server_hostname=host
    )
    greeting = await reader.read()
    writer.close()
    await writer.wait_closed()
    return greeting


@pytest.fixture
def address():
    return f"127.0.0.1:{free_port()}"


@pytest.mark.asyncio
async def test_choice_and_certificate_last_over_a_restart(tmp_path, address):
    async with listening(tmp_path) as https:
        assert (await https.get(administrator(), Nothing())).url == ""
        opened = await https.put(administrator(), SetHttps(listen=address))
        assert opened.url == f"https://{address}"
        authority = (await https.certificate(administrator(), Nothing())).body
        assert b"PRIVATE" not in authority
        digest = hashlib.sha256(ssl.PEM_cert_to_DER_cert(authority.decode())).digest()
        assert opened.authority_fingerprint == digest.hex(" ").upper() != opened.fingerprint
    async with listening(tmp_path) as https:
        assert await greet(address, authority) == b"hello"
        await https.put(administrator(), SetHttps(listen=""))
        with pytest.raises(ConnectionRefusedError):
            await greet(address, authority)


@pytest.mark.asyncio
async def test_taken_port_is_refused_and_the_earlier_one_stays(tmp_path, address):
    async with listening(tmp_path) as https:
        await https.put(administrator(), SetHttps(listen=address))
        with socket.create_server(("127.0.0.1", 0)) as other:
            taken = SetHttps(listen=f"127.0.0.1:{other.getsockname()[1]}")
            with pytest.raises(InvalidField, match="in use"):
                await https.put(administrator(), taken)
        assert await greet(address, (await https.certificate(administrator(), Nothing())).body)


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("tenant", "settings", "status"), [("guest", {}, 403), ("default", {"tls_listen": ""}, 409)]
)
async def test_guests_and_the_settings_file_keep_it_closed(
    tmp_path, address, tenant, settings, status
):
    async with listening(tmp_path, **settings) as https:
        assert not (await https.get(administrator(tenant), Nothing())).may_change
        with pytest.raises(Problem) as refused:
            await https.put(administrator(tenant), SetHttps(listen=address))
        assert refused.value.status == status


@pytest.mark.asyncio
async def test_renewed_files_apply_and_unusable_ones_do_not(tmp_path, address):
    old, new, certificate, key = (tmp_path / name for name in ("old", "new", "chain", "key"))
    for file in (old, new):
        ensure_certificate(file, "cams.test", NOW)
    for file in (certificate, key):
        file.write_bytes(old.read_bytes())
    locked = serialization.load_pem_private_key(old.read_bytes(), None).private_bytes(
        PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"secret")
    )
    from_windows = b"\xef\xbb\xbf" + new.read_bytes().replace(b"\n", b"\r\n")
    files = {"certificate": str(certificate), "certificate_key": str(key)}
    async with listening(tmp_path, tls_listen=address, **files) as https:
        for file, content, problem, shown in [
            (key, locked, "has a password", old),
            (key, new.read_bytes(), "does not have the key", old),
            (certificate, b"0\x82", "no PEM file", old),
            (certificate, from_windows, "", new),
        ]:
            file.write_bytes(content)
            state = await https.get(administrator(), Nothing())
            assert problem in state.problem
            assert await greet(address, read_chain(shown)[-1].public_bytes(PEM), "cams.test")
        assert (state.problem, state.fingerprint) == ("", "")
        assert state.url.startswith("https://cams.test:")


def test_own_certificate_changes_only_for_another_address_or_near_its_end(tmp_path):
    file = tmp_path / "own.pem"

    def chain(host, days):
        ensure_certificate(file, host, NOW + timedelta(days=days))
        return read_chain(file)

    assert chain("10.0.0.5", 0) == chain("10.0.0.5", 700) != chain("10.0.0.5", 810)
    assert list_hosts(chain("10.0.0.6", 810)[0]) == ["10.0.0.6"]
    assert file.read_text().count("BEGIN PRIVATE KEY") == 1  # not that of the authority
    assert file.stat().st_mode & 0o077 == 0


@pytest.mark.parametrize("text", ["8443", "0.0.0.0", "0.0.0.0:0", "https://a:1", "0.0.0.0:70000"])
def test_wrong_address_gets_an_example(text):
    with pytest.raises(ValidationError, match="such as"):
        HttpSettings(tls_listen=text)
