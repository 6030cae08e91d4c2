"""The sections `mail` and `push`."""

from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from kilocam.core.settings.fields import HOST_FORM, TIME_OF_DAY, Section, checked_id, written_as
from kilocam.core.types.camera_url import is_loopback

_PRINTABLE = written_as(
    r"[ -~]*", "it contains characters that mail servers refuse: use printable ASCII"
)
_MAIL_HOST = written_as(
    f"({HOST_FORM})?", "write a name or an address alone, such as smtp.example.org"
)
_MAIL_PORTS = {"starttls": 587, "tls": 465, "none": 25}
MailAddress = Annotated[
    str,
    written_as(
        r"([A-Za-z0-9_.!#$%&'*+/=?^`{|}~-]+@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*)?",
        "{!r} is no address: write it as name@example.org",
    ),
]


class MailSettings(Section):
    """The daily digest by e-mail."""

    host: Annotated[str, _MAIL_HOST] = ""
    """Mail server, such as `smtp.example.org`. Default: no e-mail is sent."""
    port: Annotated[int, Field(ge=0, le=65535)] = 0
    """Port of the mail server. Default: 587 for `starttls`, 465 for `tls`, 25 for `none`."""
    security: Literal["starttls", "tls", "none"] = "starttls"
    """Encryption. `none` is allowed only for a mail server on this machine."""
    user: Annotated[str, _PRINTABLE] = ""
    """Login at the mail server. Requires `secret`."""
    secret: Annotated[str, _PRINTABLE, Field(repr=False)] = ""
    """Password of `user`."""
    sender: MailAddress = ""
    """Address in the From field. Required with `host`."""
    to: tuple[Annotated[MailAddress, Field(min_length=1)], ...] = ()
    """Addresses that get the digest. Required with `host`."""
    tenant: Annotated[str, checked_id("tenant")] = "default"
    """Tenant of the digest."""
    at: Annotated[str, TIME_OF_DAY] = "07:00"
    """Time of day in the site's time zone. The digest is about the day before."""

    @model_validator(mode="after")
    def _can_be_sent(self) -> Self:
        if self.host and not (self.sender and self.to):
            raise ValueError("host is set, and sender or to is not: set both")
        if self.host and self.security == "none" and not is_loopback(self.host):
            raise ValueError(
                "security 'none' would send the e-mail and the password unencrypted: use it only "
                "for localhost"
            )
        if bool(self.user) != bool(self.secret):
            raise ValueError("user and secret belong together: write both or neither")
        return self

    @property
    def server(self) -> tuple[str, int]:
        """Host and port."""
        return self.host, self.port or _MAIL_PORTS[self.security]

    @property
    def minute(self) -> int:
        """`at` in minutes since midnight."""
        return 60 * int(self.at[:2]) + int(self.at[3:])


class PushSettings(Section):
    """Web push: notifications on phones and in browsers."""

    hosts: tuple[str, ...] = (
        "fcm.googleapis.com",
        "push.services.mozilla.com",
        "push.apple.com",
        "notify.windows.com",
        "jmt17.google.com",  # of Chromium, and of Chrome's channels other than Stable
    )
    """Push services, with their subdomains, to which messages may be sent. `[]`: none."""
    contact: Annotated[MailAddress, Field(min_length=1)] = "kilocam@example.org"
    """Address at which push services can reach you."""
