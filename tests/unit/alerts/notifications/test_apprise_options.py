"""Options of Apprise addresses: only those that name files are refused. Nothing is sent."""

import pytest

from kilocam.alerts.notifications import check_service_url
from kilocam.fleet import InvalidField

DISCORD = f"discord://{'1' * 24}/{'t' * 64}"
MAIL = "mailto://me:secret@mail.test"


@pytest.mark.parametrize(
    "url",
    [
        "ntfy://chat.test/door?filename=door.jpg",
        f"{MAIL}?pgp=no",
        "json://chat.test/?+X-Profile=a&:file=b&-path=c",
        "sendgrid://key:me@mail.test?template=d-123",
    ],
)
def test_harmless_options_are_accepted(url):
    assert check_service_url(url)


@pytest.mark.parametrize(
    "url",
    [
        f"{DISCORD}?template=notes.txt",
        f"{DISCORD}?%20Template=notes.txt",
        f"{MAIL}?pgp=no&pgppub=notes.txt",
        "fcm://project/device?keyfile=notes.txt",
        "sns://us-east-1/topic?profile=owner",
        "nonsense://a?template=notes.txt",
    ],
)
def test_files_of_the_server_are_refused(url):
    with pytest.raises(InvalidField, match="file"):
        check_service_url(url)
