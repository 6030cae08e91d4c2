"""The link of a site to a real central server: certificates, proxies, and what Health says."""

import asyncio
import logging
import ssl
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from functools import partial
from uuid import uuid4

import pytest
import pytest_asyncio
from tests.fakes.http_proxy import LOGIN, http_proxy, relay
from tests.fakes.linked_sites import linked_sites, until
from tests.fakes.listening import listening

from kilocam.cli.doctor_site import examine_link
from kilocam.core import SystemClock, now_us
from kilocam.core.failures import current_failures
from kilocam.core.network.certificates import PEM, ensure_certificate, read_chain
from kilocam.core.settings import EdgeSettings
from kilocam.core.units import HOUR_US
from kilocam.sites import link_health
from kilocam.sites.central_client import CentralClient
from kilocam.sites.site_sync import SiteSync

pytestmark = pytest.mark.asyncio(loop_scope="module")
NOW = datetime.now(UTC)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def linked(postgres, tmp_path_factory):
    folder, footage = map(tmp_path_factory.mktemp, ("linked", "footage"))
    async with linked_sites(postgres, folder, footage, north={}) as made:
        yield made


@asynccontextmanager
async def with_https(linked, file):
    """Gives a function that makes settings for a port with the certificate in `file`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    serve = partial(relay, port=int(linked.url.rpartition(":")[2]))
    async with listening(serve, ssl=context) as port:
        token = linked.sites["north"].settings.token
        yield partial(EdgeSettings, centre=f"https://127.0.0.1:{port}", token=token, allow="view")


def issue(folder, host="127.0.0.1", days_ago=0):
    """The file of built-in HTTPS, and that of its authority."""
    file, authority = folder / "certificate.pem", folder / "kilocam.crt"
    ensure_certificate(file, host, NOW - timedelta(days=days_ago))
    authority.write_bytes(read_chain(file)[-1].public_bytes(PEM))
    return file, str(authority)


async def doctor(settings):
    result = await asyncio.to_thread(examine_link, settings)
    return "" if result.ok else f"{result.text} -> {result.remedy}"


def shown(kind):
    return [each.detail for each in current_failures() if each.kind == kind]


@pytest.mark.parametrize("days_ago", [0, 810, 5000])
async def test_authority_of_built_in_https_survives_renewals(linked, tmp_path, days_ago):
    file, authority = issue(tmp_path, days_ago=days_ago)
    for days in (3000, 0):  # the clock was wrong for a while
        ensure_certificate(file, "127.0.0.1", NOW + timedelta(days=days and days - days_ago))
    async with with_https(linked, file) as settings:
        assert "-> set edge.authority" in await doctor(settings())
        assert await doctor(settings(authority=authority)) == ""
    assert linked.sites["north"].is_connected()
    await linked.sites["north"].report()


async def test_doctor_names_each_remedy(linked, tmp_path):
    file, authority = issue(tmp_path)
    async with with_https(linked, file) as settings:
        assert "token create" in await doctor(settings(authority=authority, token="kct.wrong"))
        assert "cannot be read" in await doctor(settings(authority=str(tmp_path / "none")))
    assert "-> check edge.centre" in await doctor(settings(authority=authority))
    for host, days_ago, remedy in (("other.test", 0, "edge.centre"), ("127.0.0.1", 900, "clock")):
        file, authority = issue(tmp_path, host, days_ago)
        async with with_https(linked, file) as settings:
            assert remedy in (await doctor(settings(authority=authority))).partition("->")[2]


async def test_reports_and_tunnel_pass_a_proxy_whose_login_stays_secret(linked, tmp_path, caplog):
    caplog.set_level(logging.DEBUG, "kilocam")
    file, authority = issue(tmp_path)
    async with with_https(linked, file) as settings, http_proxy() as (proxy, targets):
        good = settings(authority=authority, proxy=f"http://{LOGIN}@{proxy}")
        assert await doctor(good) == ""
        assert targets == [good.centre.removeprefix("https://")] * 2
        refused = await doctor(settings(authority=authority, proxy=f"anna:s3cret@{proxy}"))
    assert all(each in refused for each in (proxy, "407", "login in edge.proxy"))
    gone = await doctor(good)
    assert "edge.proxy" in gone
    assert not any(each in f"{refused}{gone}{good!r}{caplog.text}" for each in ("anna", "s3cret"))


async def test_health_shows_the_link_until_the_authority_is_there(linked, tmp_path, monkeypatch):
    class NoCameras:
        async def cameras(self):
            return []

    monkeypatch.setattr(link_health, "_LINK_DOWN_S", 0)
    (file, authority), copy = issue(tmp_path), tmp_path / "copy.crt"
    copy.write_bytes(read_chain(issue(tmp_path / "other")[0])[-1].public_bytes(PEM))
    token = await linked.centre.stores.fleet.tokens.create(
        "default", "site", actor="t", name="east"
    )
    async with with_https(linked, file) as make:
        settings = make(authority=str(copy), token=token.secret, events="stay")
        async with CentralClient(settings, SystemClock()) as central:
            sync = SiteSync(central, NoCameras(), None, tmp_path, str(uuid4()), settings=settings)
            running = asyncio.create_task(sync.run())
            try:
                await until(lambda: link_health.note_link(sync.link_problem) or shown("link_down"))
                assert "edge.authority" in shown("link_down")[0]
                copy.write_bytes((tmp_path / authority).read_bytes())
                await until(
                    lambda: link_health.note_link(sync.link_problem) or not shown("link_down")
                )
            finally:
                running.cancel()
                await asyncio.wait({running})


async def test_central_server_reports_the_clock_of_a_site(linked):
    for hours, words in ((3, "3 hours ahead"), (-24_000, "hours behind"), (0, "")):
        camera = {"id": "gate", "state": "recording", "last_packet_us": now_us() + hours * HOUR_US}
        await linked.sites["north"].report(cameras=[camera])
        assert [words in each for each in shown("site_clock")] == [True] * bool(hours)


async def test_site_compares_its_clock_with_that_of_the_answers():
    async def answer(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 204 X\r\nDate: Thu, 01 Jan 2015 00:00:00 GMT\r\n\r\n")
        await reader.read()

    async with listening(answer) as port:
        settings = EdgeSettings(centre=f"http://127.0.0.1:{port}", token="kct.secret")
        async with CentralClient(settings, SystemClock()) as central:
            await central.post("/v1/site/events", {})
    [detail] = shown("site_clock")
    link_health.note_clock(0)
    assert "ahead" in detail
