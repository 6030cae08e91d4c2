"""A small mail server (RFC 5321) on a port: accepts messages, or refuses chosen commands."""

import asyncio
import base64
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from email import message_from_bytes, policy
from email.message import EmailMessage
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID
from tests.fakes.listening import listening


@dataclass
class SmtpServer:
    """What it took, and how it answers."""

    port: int = 0
    tls: ssl.SSLContext | None = None
    """With it STARTTLS is offered, or spoken from the start."""
    login: tuple[str, str] | None = None
    refuses: dict[str, str] = field(default_factory=dict)
    """Answers in place of "250" to lines that begin so."""
    silent: bool = False
    confirms: asyncio.Event | None = None
    """A message that was taken is confirmed after it."""
    taken: list[EmailMessage] = field(default_factory=list)
    encrypted: list[bool] = field(default_factory=list)
    asked: asyncio.Event = field(default_factory=asyncio.Event)
    left: asyncio.Event = field(default_factory=asyncio.Event)
    """By a client that waited in vain."""

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(ConnectionError, ssl.SSLError):  # a client that does not trust us
            await self._talk(reader, writer)

    async def _talk(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def say(text: str) -> None:
            writer.write(text.encode() + b"\r\n")

        self.asked.set()
        if self.silent:
            await reader.read()
            self.left.set()
            return
        say("220 here")
        while line := (await reader.readline()).decode().strip():
            verb = line.split(" ")[0].upper()
            refusal = next(
                (said for of, said in self.refuses.items() if line.upper().startswith(of)), ""
            )
            if refusal:
                say(refusal)
            elif verb == "EHLO":
                offered = ["here"]
                if self.tls and writer.get_extra_info("ssl_object") is None:
                    offered.append("STARTTLS")
                if self.login:
                    offered.append("AUTH PLAIN")
                for each in offered[:-1]:
                    say(f"250-{each}")
                say(f"250 {offered[-1]}")
            elif verb == "STARTTLS" and self.tls:
                say("220 go on")
                await writer.start_tls(self.tls)
            elif verb == "AUTH" and self.login:
                given = base64.b64decode(line.split(" ")[2]).decode().split("\0")[1:]
                right = tuple(given) == self.login
                say("235 welcome" if right else f"535 {given[1]} is wrong")
            elif verb == "DATA":
                say("354 go on")
                body = await reader.readuntil(b"\r\n.\r\n")
                message = message_from_bytes(body[:-3], policy=policy.default)
                self.taken.append(message)
                self.encrypted.append(writer.get_extra_info("ssl_object") is not None)
                if self.confirms is not None:
                    await self.confirms.wait()
                say("250 taken")
            elif verb == "QUIT":
                say("221 bye")
                return
            else:
                say("250 ok")


@asynccontextmanager
async def running_smtp_server(
    server: SmtpServer, *, tls_at_once: bool = False
) -> AsyncIterator[SmtpServer]:
    """It listens, on a port of its own."""
    async with listening(server.serve, ssl=server.tls if tls_at_once else None) as server.port:
        yield server


def make_tls_contexts(folder: Path) -> tuple[ssl.SSLContext, ssl.SSLContext]:
    """A server's TLS for `localhost`, and a client's that trusts it."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "localhost")])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), critical=False)
        .sign(key, hashes.SHA256())
    )
    file = folder / "server.pem"
    file.write_bytes(
        key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        )
        + certificate.public_bytes(serialization.Encoding.PEM)
    )
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.load_cert_chain(file)
    return serving, ssl.create_default_context(cafile=str(file))
