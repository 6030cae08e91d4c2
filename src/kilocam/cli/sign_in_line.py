"""The line with which `kilocam up` tells how to sign in."""

import os
import shlex
from typing import TextIO

from kilocam.core.database import SYSTEM
from kilocam.fleet import Principal, Role
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.run.installation.installation import Installation


def sign_in_line(installation: Installation, url: str, output: TextIO | None) -> str:
    """A sign-in link for a terminal; for a log, the command that prints one."""
    if may_print_link(output):
        return f"sign in: {admin_link(installation, url)}"
    data = shlex.quote(str(installation.data.root.absolute()))
    return f"for a sign-in link, run: kilocam link --data {data}"


def may_print_link(output: TextIO | None) -> bool:
    """Whether the output is a terminal that no log collects, as that of Kubernetes would.

    The link makes its reader an administrator, and many more people can read the logs of services.
    """
    return output is not None and output.isatty() and "KUBERNETES_SERVICE_HOST" not in os.environ


def admin_link(installation: Installation, url: str) -> str:
    """A link that signs a browser in as an administrator, once."""
    admin = Principal(tenant=SYSTEM, role=Role.ADMIN, subject="link/administrator")
    return f"{url}/v1/session/link?link={SessionManager(installation.keyring).issue_link(admin)}"
