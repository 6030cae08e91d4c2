"""The checks of `kilocam doctor` for mail, the restream, the public address and OpenID."""

import asyncio
import re
import socket
from collections.abc import Iterator
from email.message import EmailMessage
from email.utils import formatdate, make_msgid

from kilocam.alerts.notifications.smtp import MailError, SmtpMailer
from kilocam.cli.check_result import CheckResult
from kilocam.core.files import read_text_or_empty
from kilocam.core.languages import translate, use_language
from kilocam.core.network.http_clients import (
    REQUEST_ERRORS,
    describe_request_error,
    open_blocking_client,
)
from kilocam.core.settings import OidcSettings, Settings
from kilocam.core.settings.http import split_address
from kilocam.fleet.accounts.oidc_errors import ProviderFailed
from kilocam.fleet.accounts.oidc_provider import OidcProvider
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import running_supervisor

_WAIT_S = 15.0
_PAGE_START_BYTES = 1 << 16


def examine_mail(settings: Settings, *, sends: bool = False) -> Iterator[CheckResult]:
    """Sign in at the mail server; with `sends`, also send a short message."""
    if not (mail := settings.mail).host:
        return
    message = EmailMessage()
    message["From"], message["To"] = mail.sender, ", ".join(mail.to)
    message["Date"], message["Message-ID"] = formatdate(), make_msgid(domain="kilocam.invalid")
    with use_language(settings.site.language):
        message["Subject"] = translate("Test message from Kilocam")
        message.set_content(translate("The daily digest will come to this address."))
    mailer = SmtpMailer(mail, step_s=_WAIT_S, taken_s=4 * _WAIT_S)
    try:
        refused = asyncio.run(mailer.send(message if sends else None))
        problem = f"the server refuses {', '.join(refused)}" if refused else ""
    except MailError as error:
        problem = str(error)
    text = f"a message went to {message['To']}" if sends else f"{mail.host} lets Kilocam in"
    remedy = "check mail.host, mail.port, mail.security, the login and the addresses"
    yield CheckResult(name="mail", ok=not problem, text=problem or text, remedy=remedy)


def examine_restream(installation: Installation) -> Iterator[CheckResult]:
    """Check whether its ports are free, or the restream has them already."""
    rtsp, run = installation.settings.rtsp, installation.data.run
    status = read_text_or_empty(run / "status.json") if running_supervisor(run) else ""
    for listen in filter(None, (rtsp.listen, rtsp.tls_listen)):
        host, port = split_address(listen)
        is_own = re.search(rf"serving at rtsps?://\S*:{port}\b", status)
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        try:
            socket.create_server((host, 0 if is_own else port), family=family).close()
        except OSError as error:
            text = f"cannot listen at {listen}: {(error.strerror or '').partition(' (')[0]}"
            remedy = "choose a free port from 1024 on, at 0.0.0.0 or an address of this machine"
            yield CheckResult(name="restream", ok=False, text=text, remedy=remedy)
        else:
            text = f"{listen} is {'served' if is_own else 'free'}"
            yield CheckResult(name="restream", ok=True, text=text)


def examine_public_url(installation: Installation) -> Iterator[CheckResult]:
    """While Kilocam runs, check that its public address leads to a Kilocam."""
    url = installation.settings.http.public_url.rstrip("/")
    if not url or running_supervisor(installation.data.run) is None:
        return
    try:
        # No secret is sent, and a self-signed certificate is usual.
        with (
            open_blocking_client(_WAIT_S, verify=False) as client,
            client.stream("GET", f"{url}/") as page,
        ):
            is_kilocam = b"Kilocam" in next(page.iter_raw(_PAGE_START_BYTES), b"")
        problem = "" if is_kilocam else "another program answers there"
        if not page.is_success:
            problem = f"HTTP Error {page.status_code}: {page.reason_phrase}"
    except REQUEST_ERRORS as error:
        problem = describe_request_error(error)
    yield CheckResult(
        name="public address",
        ok=not problem,
        text=f"{url}: {problem or 'Kilocam answers there'}",
        remedy="check the name, the port and your proxy. Try it from a phone, too: some routers "
        "and proxies do not let this machine in",
    )


def examine_oidc(settings: OidcSettings) -> Iterator[CheckResult]:
    """Read the provider's configuration. Only a sign-in can try the client's secret."""
    if not settings.issuer:
        return
    try:
        asyncio.run(OidcProvider.discover(settings))
    except ProviderFailed as error:
        text = str(error).rpartition(": ")[0]
        yield CheckResult(name="OpenID", ok=False, text=text, remedy="check oidc.issuer")
    else:
        text = f"{settings.issuer} answers; {len(settings.roles)} groups have a role"
        remedy = "give a group a role in oidc.roles, or all users are refused"
        yield CheckResult(name="OpenID", ok=bool(settings.roles), text=text, remedy=remedy)
