"""Endpoints on the built-in HTTPS."""

import asyncio
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.https.listener import HttpsListener
from kilocam.core import ConfigError
from kilocam.core.network.certificates import PEM, format_fingerprint
from kilocam.core.settings.http import TlsAddress
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import BinaryAnswer, Caller, Problem, Reach


class SetHttps(ApiModel):
    """Where this machine accepts HTTPS."""

    listen: Annotated[
        TlsAddress, Field(max_length=64, description="Such as 0.0.0.0:8443. Empty: nowhere.")
    ]


class HttpsOut(ApiModel):
    """How other devices reach the web UI. Only the owner's administrators get the details."""

    url: Annotated[str, Field(description="An address with HTTPS; empty if none is known.")]
    fingerprint: Annotated[
        str, Field(description="SHA-256 of a self-signed certificate; empty for any other.")
    ]
    authority_fingerprint: Annotated[
        str, Field(description="SHA-256 of the certificate in kilocam.crt, which devices install.")
    ]
    listen: str
    problem: str
    may_change: bool
    is_in_settings: Annotated[bool, Field(description="Only `http.tls_listen` changes it.")]


class HttpsEndpoints(EndpointSet):
    """The endpoints. Among several machines, only each one's settings file opens its port."""

    def __init__(self, listener: HttpsListener, *, is_shared: bool) -> None:
        self._listener = listener
        self._is_in_settings = is_shared or listener.settings.tls_listen is not None

    @endpoint(
        name="get_https",
        summary="Get the address at which phones reach the web UI.",
        method="GET",
        path="/v1/https",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def get(self, caller: Caller, _given: Nothing) -> HttpsOut:
        """The present state, also if another process has just changed it."""
        listener = self._listener
        if manages := caller.is_owner and caller.principal.role is Role.ADMIN:
            await listener.refresh()
        port, public = listener.port, listener.settings.public_url.rstrip("/")
        is_own = not listener.settings.certificate
        return HttpsOut(
            url=public if public.startswith("https:") else port.url if port else "",
            fingerprint=format_fingerprint(port.chain[0]) if port and is_own else "",
            authority_fingerprint=format_fingerprint(port.chain[-1]) if port and is_own else "",
            listen=await asyncio.to_thread(listener.read_choice) if manages else "",
            problem=listener.problem if manages else "",
            may_change=manages and not self._is_in_settings,
            is_in_settings=manages and self._is_in_settings,
        )

    @endpoint(
        name="set_https",
        summary="Open or close the HTTPS port; it applies at once.",
        method="PUT",
        path="/v1/https",
        needs=Role.ADMIN,
    )
    async def put(self, caller: Caller, given: SetHttps) -> HttpsOut:
        """Listen there, also after a restart."""
        if not caller.is_owner:
            raise Problem(403, "forbidden", "only the owner of the installation opens its ports")
        if self._is_in_settings:
            raise Problem(409, "conflict", "change http.tls_listen in the settings file instead")
        try:
            await self._listener.choose(given.listen)
        except ConfigError as error:
            await self._listener.refresh()  # back to the earlier choice
            raise InvalidField("listen", str(error)) from None
        return await self.get(caller, Nothing())

    @endpoint(
        name="get_certificate",
        summary="Get the self-signed certificate for a device.",
        method="GET",
        path="/v1/https/kilocam.crt",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        media_type="application/x-x509-ca-cert",
    )
    async def certificate(self, _caller: Caller, _given: Nothing) -> BinaryAnswer:
        """The authority; its media type makes phones offer to install it."""
        port = self._listener.port
        if port is None or self._listener.settings.certificate:
            raise Problem(409, "conflict", "this server shows no self-signed certificate")
        body = port.chain[-1].public_bytes(PEM)
        return BinaryAnswer(content_type="application/x-x509-ca-cert", body=body)
