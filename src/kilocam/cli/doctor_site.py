"""Tries the link of a site to its central server, without disturbing a Kilocam that runs."""

import asyncio

from kilocam.cli.check_result import CheckResult
from kilocam.core import KilocamError, SystemClock
from kilocam.core.settings import EdgeSettings
from kilocam.sites.central_client import CentralClient
from kilocam.sites.tunnel_dialler import probe_tunnel


def examine_link(settings: EdgeSettings) -> CheckResult:
    """Check address, proxy, certificate and token, and that WebSockets pass if they are needed."""

    async def probe() -> str:
        async with CentralClient(settings, SystemClock()) as central:
            await central.probe()
            if not settings.has_tunnel:
                return f"{central.route.shown} accepts the token"
            await probe_tunnel(settings, central.route)
            return f"{central.route.shown} accepts the token and the tunnel"

    try:
        return CheckResult(name="central server", ok=True, text=asyncio.run(probe()))
    except KilocamError as error:
        text, _, remedy = str(error).partition("; ")
        return CheckResult(
            name="central server", ok=False, text=text, remedy=remedy or "see the log there"
        )
