"""Connects to the receiver of each output, and checks that a process sends it."""

import asyncio

from kilocam.alerts.outputs import OutputUnavailable, check_outputs, create_output
from kilocam.cli.check_result import CheckResult
from kilocam.core import ConfigError, SystemClock
from kilocam.core.settings import StreamSettings
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import read_readiness, running_supervisor

_REMEDIES = {
    "webhook": "start the receiver, or correct url",
    "mqtt": "start the broker, or correct url, user and secret",
    "kafka": "start the brokers, or correct url, user and secret; for TLS see also SSL_CERT_FILE",
    "parquet": "make the folder writable for Kilocam's user, or correct path",
}
_TRUST = (
    "check the certificate's names and dates; for an own authority, set the variable "
    "SSL_CERT_FILE to a file with its certificate"
)


def examine_outputs(installation: Installation) -> list[CheckResult]:
    """One result for each output, and one if the running Kilocam sends none."""
    streams = installation.settings.stream
    try:
        check_outputs(streams)
    except ConfigError:
        return []  # the check of the settings names it
    found = []
    if streams and _runs_without_sender(installation):
        text = "the running Kilocam sends no output"
        remedy = "start it again with this settings file and the role streams"
        if installation.is_shared:
            text += "; GET /v1/streams shows whether another machine does"
            streams = [each for each in streams if not each.path]  # that machine's folders
        found = [CheckResult(name="outputs", ok=installation.is_shared, text=text, remedy=remedy)]

    async def probe_all() -> list[CheckResult]:
        return await asyncio.gather(*map(_probe, streams))

    return [*found, *asyncio.run(probe_all())]


def _runs_without_sender(installation: Installation) -> bool:
    run = installation.data.run
    try:
        return running_supervisor(run) is not None and "streams-0" not in read_readiness(run)
    except OSError, ValueError, KeyError:
        return False


async def _probe(stream: StreamSettings) -> CheckResult:
    name = f"output {stream.name}"
    try:
        async with create_output(stream, SystemClock()) as output:
            return CheckResult(name=name, ok=True, text=await output.probe())
    except OutputUnavailable as error:
        is_untrusted = any(each in str(error) for each in ("CERTIFICATE_VERIFY_FAILED", ": _SSL"))
        remedy = _TRUST if is_untrusted else _REMEDIES[stream.kind]
        return CheckResult(name=name, ok=False, text=str(error), remedy=remedy)
