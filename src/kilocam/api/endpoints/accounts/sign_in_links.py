"""The endpoint that creates one-time sign-in links."""

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core import format_time, now_us
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts.sessions import LINK_US, SessionManager


class LinkOut(ApiModel):
    """A sign-in link. The first person who opens it gets your permissions."""

    link: str
    """Relative to the gateway's address."""
    expires: str


class SignInLinkEndpoints(EndpointSet):
    """The endpoint for sign-in links."""

    def __init__(self, sessions: SessionManager) -> None:
        self._sessions = sessions

    @endpoint(
        name="create_link",
        summary="Create a link that signs a browser in, once.",
        method="POST",
        path="/v1/session/links",
        needs=Role.ADMIN,
        status=201,
    )
    async def create(self, caller: Caller, given: Nothing) -> LinkOut:  # noqa: ARG002 - none given
        """A link for the caller. Its session ends with the caller's at the latest."""
        expires = format_time(now_us() + LINK_US)
        link = self._sessions.issue_link(
            caller.principal, until_us=caller.until_us, parent=caller.session
        )
        return LinkOut(link=f"/v1/session/link?link={link}", expires=expires)
