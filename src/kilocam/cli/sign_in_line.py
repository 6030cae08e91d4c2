"""The line with which `kilocam up` tells how to sign in."""

import os
import shlex
from typing import TextIO

from kilocam.accounts.sessions import SessionManager
from kilocam.database import SYSTEM
from kilocam.fleet import Principal, Role
from kilocam.installation.installation import Installation


def sign_in_line(installation: Installation, url: str, output: TextIO | None) -> str:
    """A sign-in link for a terminal; for a log, the command that prints one.

    The link makes its reader an administrator, and many more people can read the logs of services
    and pods. Kubernetes also collects what a pod writes to a terminal.
    """
    if output is None or not output.isatty() or "KUBERNETES_SERVICE_HOST" in os.environ:
        data = shlex.quote(str(installation.data.root.absolute()))
        return f"for a sign-in link, run: kilocam link --data {data}"
    admin = Principal(tenant=SYSTEM, role=Role.ADMIN, subject="link/administrator")
    link = SessionManager(installation.keyring).issue_link(admin)
    return f"sign in: {url}/v1/session/link?link={link}"
