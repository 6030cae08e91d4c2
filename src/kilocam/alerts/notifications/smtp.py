"""Sends an e-mail to a mail server (RFC 5321) with the standard library's client, in a thread."""

import asyncio
import smtplib
import socket
import ssl
from collections.abc import Mapping
from contextlib import suppress
from email.message import EmailMessage
from typing import TYPE_CHECKING, NamedTuple, override

from kilocam.core import KilocamError
from kilocam.core.network.outgoing import create_client_context
from kilocam.core.settings import MailSettings

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

MAX_SEND_S = 1800.0
"""Time limit for the whole delivery: a server that sends a byte now and then would never time
out."""
CONNECT_S = 60.0
STEP_S, TAKEN_S = 300.0, 600.0
"""Timeouts for an answer, and for the answer to the whole message (RFC 5321 section 4.5.3.2).

Servers check a message before they answer; a client that gives up earlier sends it twice."""
_MAX_ANSWER_LENGTH = 300
_CLOSING = 421
"""With this answer to any command, a server ends the connection (RFC 5321 section 3.8)."""


class MailError(KilocamError):
    """The e-mail was not sent. The text has the cause and never the password."""


class MailUnconfirmed(MailError):
    """The server got the whole message but did not confirm it, so it may have arrived."""


class SmtpMailer:
    """Sends e-mails; `tls` is for servers whose certificate this machine does not trust."""

    def __init__(
        self,
        settings: MailSettings,
        tls: ssl.SSLContext | None = None,
        *,
        step_s: float = STEP_S,
        taken_s: float = TAKEN_S,
    ) -> None:
        self._settings = settings
        self._tls = tls
        self._times = _Times(step_s, taken_s)

    async def send(self, message: EmailMessage | None) -> tuple[str, ...]:
        """Send a message, or with None only sign in; returns the recipients that were refused.

        Raises:
            MailUnconfirmed: the recipients may have got it.
            MailError: no recipient gets it.
        """
        clients: list[_Client] = []
        try:
            async with asyncio.timeout(MAX_SEND_S):
                return await asyncio.to_thread(self._send, message, clients)
        except TimeoutError:
            why = "it does not answer in time"
        except smtplib.SMTPRecipientsRefused as error:
            why = f"it refuses {self._refused(error.recipients)}"
        except smtplib.SMTPAuthenticationError as error:
            why = f"it refuses mail.user and mail.secret ({error.smtp_code})"
        except smtplib.SMTPResponseException as error:
            why = f"it answers {error.smtp_code} {self._clean(error.smtp_error)}"
        except (OSError, smtplib.SMTPException) as error:
            why = self._clean(str(error) or type(error).__name__)
        finally:
            for client in clients:  # after a cancellation its thread would go on waiting
                client.cancel()
        host, port = self._settings.server
        text = f"mail server {host}:{port}, security {self._settings.security}: {why}"
        if any(client.unconfirmed for client in clients):
            raise MailUnconfirmed(f"{text}; it had the whole message")
        raise MailError(text)

    def _send(self, message: EmailMessage | None, clients: list[_Client]) -> tuple[str, ...]:
        settings = self._settings
        tls = self._tls or create_client_context()
        client = (
            _TlsClient(clients, settings, self._times, tls)
            if settings.security == "tls"
            else _Client(clients, settings, self._times)
        )
        try:
            if settings.security == "starttls":
                client.starttls(context=tls)
            if settings.user:
                client.login(settings.user, settings.secret)
            refused = {} if message is None else client.send_message(message)
            with suppress(OSError, smtplib.SMTPException):
                client.quit()  # an error here does not matter: the message was accepted
        finally:
            client.close()
        return tuple(refused)

    def _refused(self, recipients: Mapping[str, tuple[int, bytes]]) -> str:
        return ", ".join(
            f"{name} ({code} {self._clean(answer)})" for name, (code, answer) in recipients.items()
        )

    def _clean(self, answer: bytes | str) -> str:
        """A server's answer on one line, without the password."""
        text = answer.decode(errors="replace") if isinstance(answer, bytes) else answer
        if self._settings.secret:
            text = text.replace(self._settings.secret, "…")
        words = "".join(c if c.isprintable() else " " for c in text).split()
        return " ".join(words)[:_MAX_ANSWER_LENGTH]


def _greeting_name(settings: MailSettings) -> str:
    """The name for SMTP's EHLO: the sender's domain.

    Google's relay refuses an IP address, and others refuse a name without a dot.
    """
    domain = settings.sender.rpartition("@")[2]
    return domain if "." in domain else "[127.0.0.1]"


class _Times(NamedTuple):
    """Timeouts for the mail server's answer to a command, and to the whole message."""

    step_s: float
    taken_s: float


class _Client(smtplib.SMTP):
    """An SMTP client that can be cancelled: it adds itself to `clients` before it connects."""

    def __init__(self, clients: list[_Client], settings: MailSettings, times: _Times) -> None:
        self._prepare(clients, times)
        super().__init__(*settings.server, _greeting_name(settings), timeout=CONNECT_S)

    def _prepare(self, clients: list[_Client], times: _Times) -> None:
        clients.append(self)
        self._cancelled = False
        self._times = times
        self.unconfirmed = False
        """The message was sent, and the server has not answered yet."""

    @override
    def getreply(self) -> tuple[int, bytes]:
        if self._cancelled:
            self.close()
            raise smtplib.SMTPServerDisconnected("cancelled")
        if self.sock is not None:
            self.sock.settimeout(self._times.taken_s if self.unconfirmed else self._times.step_s)
        reply = super().getreply()
        self.unconfirmed = False
        if reply[0] == _CLOSING:  # the library would send more, and report only the lost connection
            raise smtplib.SMTPResponseException(*reply)
        return reply

    @override
    def send(self, s: ReadableBuffer | str) -> None:
        super().send(s)
        # Commands are single lines, so only a message ends like this.
        end = s[-5:] if isinstance(s, str) else bytes(s)[-5:]
        self.unconfirmed = end in ("\r\n.\r\n", b"\r\n.\r\n")

    def cancel(self) -> None:
        """Cancel the delivery."""
        self._cancelled = True
        if self.sock is not None:
            with suppress(OSError):
                self.sock.shutdown(socket.SHUT_RDWR)


class _TlsClient(_Client, smtplib.SMTP_SSL):
    """A client that uses TLS from the start."""

    def __init__(
        self, clients: list[_Client], settings: MailSettings, times: _Times, tls: ssl.SSLContext
    ) -> None:
        self._prepare(clients, times)
        smtplib.SMTP_SSL.__init__(
            self, *settings.server, _greeting_name(settings), timeout=CONNECT_S, context=tls
        )
