"""The daily digest by e-mail, with a real mail server."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from datetime import date, timedelta, tzinfo
from email.message import EmailMessage
from pathlib import Path
from typing import override
from zoneinfo import ZoneInfo

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import GATE, VERSION, S
from tests.fakes.database_templates import filled_installation
from tests.fakes.smtp_server import SmtpServer, make_tls_contexts, running_smtp_server
from tests.integration.events.camera_days import (
    BERLIN,
    DAY,
    HOUR,
    hourly_results,
    make_week,
    result_with_events,
    site_time_us,
)

from kilocam.alerts.notifications.digest_mailer import DigestMailer
from kilocam.alerts.notifications.smtp import MailError, SmtpMailer
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import current_failures
from kilocam.core.names import NamedCamera
from kilocam.core.settings import MailSettings
from kilocam.events import EventsUnavailable, WindowWriter
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.run.installation.installation import (
    EVENTS_MIGRATIONS,
    FLEET_MIGRATIONS,
    NOTIFICATIONS_MIGRATIONS,
)

pytestmark = pytest.mark.asyncio
NEXT = DAY + timedelta(days=1)
SECRET = "s3cret words"


def settings(server: SmtpServer, **more: object) -> MailSettings:
    given = {
        "host": "localhost",
        "port": server.port,
        "security": "none",
        "sender": "kilocam@shop.example",
        "to": ("owner@shop.example", "guard@shop.example"),
    }
    return MailSettings.model_validate({**given, **more})


async def recorded(_tenant: str) -> Mapping[str, int]:
    return {"gate": 0, "<b>yard": 0}


async def store_day(installation: Installation) -> None:
    """A day on which a person was seen at the gate."""
    async with installation.database() as database, installation.control() as control:
        await make_week(control)
        made = [
            *hourly_results(GATE, site_time_us(0), site_time_us(0, day=NEXT)),
            result_with_events(GATE, site_time_us(3) + 2 * S, "person"),
        ]
        assert await WindowWriter(database, VERSION).write_many(made) == ([], [])


@pytest_asyncio.fixture
async def database(postgres: PostgresServer) -> AsyncIterator[TenantDatabase]:
    installation = await filled_installation(
        postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS, NOTIFICATIONS_MIGRATIONS), store_day
    )
    async with installation.database() as database:
        yield database


async def in_berlin(_tenant: str) -> tzinfo:
    return BERLIN


def daily(
    database: TenantDatabase, server: SmtpServer, clock: FakeClock, **more: object
) -> DigestMailer:
    digests = DigestService(database, BERLIN, clock)
    return DigestMailer(settings(server, **more), digests, recorded, in_berlin, clock=clock)


async def test_digest_is_sent_once_at_seven_by_one_of_two_processes(
    database: TenantDatabase,
) -> None:
    clock = FakeClock(site_time_us(6, 59, day=NEXT))
    async with running_smtp_server(SmtpServer()) as server:
        one = daily(database, server, clock)
        await one.turn()  # the day before that one has no events
        assert server.taken == []
        clock.advance(60 * S)
        await asyncio.gather(one.turn(), daily(database, server, clock).turn())
        await one.turn()
        await daily(database, server, clock).turn()  # started again
    [letter] = server.taken
    assert "1 event" in letter["Subject"]
    assert letter["To"] == "owner@shop.example, guard@shop.example"
    assert letter["Message-ID"] == "<kilocam-digest-default-2026-10-25@shop.example>"
    plain, html = letter.iter_parts()
    text = plain.get_content()
    for part in ("25 October 2026", "3 earlier days", "1 event", "person 1", "gate 1", "<b>yard"):
        assert part in text
    assert "&lt;b&gt;yard" in html.get_content()
    assert "<b>" not in html.get_content()


async def test_digest_is_due_by_the_time_zone_that_is_chosen_now(database: TenantDatabase) -> None:
    clock, zones = FakeClock(site_time_us(6, 59, day=NEXT)), [BERLIN]

    async def load_zone(_tenant: str) -> tzinfo:
        return zones[-1]

    async with running_smtp_server(SmtpServer()) as server:
        digests = DigestService(database, BERLIN, clock)
        mail = DigestMailer(settings(server), digests, recorded, load_zone, clock=clock)
        await mail.turn()
        assert server.taken == []
        zones.append(ZoneInfo("Europe/Athens"))
        await mail.turn()
    assert len(server.taken) == 1


async def test_digest_has_the_names_of_cameras(database: TenantDatabase) -> None:
    async def load_cameras(_tenant: str) -> list[NamedCamera]:
        return [NamedCamera(id="gate", name="Loading bay")]

    clock = FakeClock(site_time_us(7, day=NEXT))
    async with running_smtp_server(SmtpServer()) as server:
        digests = DigestService(database, BERLIN, clock)
        await DigestMailer(
            settings(server), digests, recorded, in_berlin, load_cameras=load_cameras, clock=clock
        ).turn()
    assert "Loading bay 1" in next(server.taken[0].iter_parts()).get_content()


async def test_failed_digest_is_retried_and_its_error_has_no_password(
    database: TenantDatabase,
) -> None:
    clock = FakeClock(site_time_us(7, day=NEXT))
    server = SmtpServer(refuses={"DATA": "451 come back later"})
    async with running_smtp_server(server):
        mail = daily(database, server, clock)
        await mail.turn()
        for fact in ("2026-10-25", "localhost", "451 come back later"):
            assert fact in mail.problem
        server.refuses = {}
        await mail.turn()
        assert server.taken == []  # a minute has not gone by
        clock.advance(61 * S)
        await mail.turn()
        assert mail.problem == ""
        assert len(server.taken) == 1
        server.refuses = {"MAIL": "550 not you"}
        for wait_us in (24 * HOUR, 61 * S, 61 * S):
            clock.advance(wait_us)
            await mail.turn()
        assert "2026-10-26" in mail.problem
        server.refuses = {}
        await mail.turn()
        assert len(server.taken) == 1  # the second pause is longer


async def test_slow_mail_server_gets_the_message_once(
    database: TenantDatabase,
) -> None:
    clock = FakeClock(site_time_us(7, day=NEXT))
    confirms = asyncio.Event()
    server = SmtpServer(confirms=confirms)
    async with running_smtp_server(server):
        given, digests = settings(server), DigestService(database, BERLIN, clock)
        patient = SmtpMailer(given, step_s=2)  # for commands; for this answer there is more time
        sending = asyncio.create_task(patient.send(letter(given)))
        while not server.taken:
            await asyncio.sleep(0.01)
        await asyncio.wait([sending], timeout=2.5)
        assert not sending.done()
        confirms.set()
        assert await sending == ()

        confirms.clear()
        impatient = SmtpMailer(given, taken_s=0.1)
        mail = DigestMailer(given, digests, recorded, in_berlin, mailer=impatient, clock=clock)
        await mail.turn()
        clock.advance(2 * HOUR)
        await mail.turn()
        await daily(database, server, clock).turn()  # started again
    assert mail.problem == ""
    assert len(server.taken) == 2


async def test_accepted_digest_is_not_sent_again_after_a_database_error(
    database: TenantDatabase,
) -> None:
    clock = FakeClock(site_time_us(7, day=NEXT))
    digests = Forgetful(database, BERLIN, clock)
    async with running_smtp_server(SmtpServer()) as server:
        mail = DigestMailer(settings(server), digests, recorded, in_berlin, clock=clock)
        await mail.turn()
        assert "the database is away" in mail.problem
        clock.advance(61 * S)
        await mail.turn()
    assert mail.problem == ""
    assert len(server.taken) == 1
    assert await digests.is_sent("default", DAY)


class Forgetful(DigestService):
    """The database is unavailable after the first message was accepted."""

    away = True

    @override
    async def finish_sending(self, tenant: str, day: date, *, sent: bool) -> None:
        if self.away:
            self.away = False
            raise EventsUnavailable("the database is away")
        await super().finish_sending(tenant, day, sent=sent)


@pytest.mark.parametrize("security", ["starttls", "tls"])
async def test_password_is_sent_only_to_a_server_with_a_valid_certificate(
    tmp_path: Path, security: str
) -> None:
    serving, trusting = make_tls_contexts(tmp_path)
    server = SmtpServer(tls=serving, login=("kilocam", SECRET))
    async with running_smtp_server(server, tls_at_once=security == "tls"):
        given = settings(server, security=security, user="kilocam", secret=SECRET)
        assert await SmtpMailer(given, trusting).send(letter(given)) == ()
        with pytest.raises(MailError, match="CERTIFICATE_VERIFY_FAILED"):
            await SmtpMailer(given).send(letter(given))
        wrong = given.model_copy(update={"secret": "an0ther"})
        with pytest.raises(MailError, match=r"mail\.secret.*535") as caught:
            await SmtpMailer(wrong, trusting).send(letter(given))
    assert "an0ther" not in str(caught.value)
    assert server.encrypted == [True]


def letter(given: MailSettings) -> EmailMessage:
    made = EmailMessage()
    made["From"], made["To"] = given.sender, ", ".join(given.to)
    made.set_content("hello")
    return made


async def test_mail_server_without_tls_gets_no_message() -> None:
    async with running_smtp_server(SmtpServer()) as server:
        given = settings(server, security="starttls")
        with pytest.raises(MailError, match="STARTTLS"):
            await SmtpMailer(given).send(letter(given))
    assert server.taken == []


async def test_greeting_names_the_senders_domain_and_its_refusal_is_shown() -> None:
    server = SmtpServer(refuses={"EHLO [": "421 4.7.0 Try again later"})
    async with running_smtp_server(server):
        given = settings(server)
        assert await SmtpMailer(given).send(letter(given)) == ()
        server.refuses = {f"EHLO {given.sender.split('@')[1].upper()}": "421 4.7.0 Try again later"}
        with pytest.raises(MailError, match=r"421 4\.7\.0"):
            await SmtpMailer(given).send(letter(given))


async def test_recipients_that_are_refused_are_named() -> None:
    server = SmtpServer(refuses={"RCPT TO:<GUARD": "550 no such user"})
    async with running_smtp_server(server):
        given = settings(server)
        assert await SmtpMailer(given).send(letter(given)) == ("guard@shop.example",)
        server.refuses = {"RCPT": "550 no such user"}
        with pytest.raises(MailError, match="550 no such user") as caught:
            await SmtpMailer(given).send(letter(given))
    for refused in given.to:
        assert refused in str(caught.value)


async def test_cancelled_delivery_closes_the_connection() -> None:
    server = SmtpServer(silent=True)
    async with running_smtp_server(server):
        given = settings(server)
        sending = asyncio.create_task(SmtpMailer(given, step_s=3600).send(letter(given)))
        await server.asked.wait()
        sending.cancel()
        with pytest.raises(asyncio.CancelledError):
            await sending
        await server.left.wait()


async def test_refused_recipient_is_in_health_for_a_day(database: TenantDatabase) -> None:
    clock = FakeClock(site_time_us(7, day=NEXT))
    async with running_smtp_server(SmtpServer(refuses={"RCPT TO:<GUARD": "550 no"})) as server:
        await daily(database, server, clock).turn()
    assert [each for each in current_failures() if "guard@" in each.detail]
    clock.advance(86_400 * S)
    assert not [each for each in current_failures() if "guard@" in each.detail]
