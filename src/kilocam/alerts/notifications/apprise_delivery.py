"""Sends one message through Apprise, and blocks.

For tenants other than the installation's owner it runs as a program. It then reads one line of
JSON, connects only where the tenant's network rule allows, and reports the result by its exit
status. It imports only `kilocam.core`.
"""

import json
import logging
import os
import resource
import signal
import sys
from typing import Any

from kilocam.alerts.notifications.answer_limits import limited_answers
from kilocam.core.network.network_rule import NetworkRule

TIMEOUT_S = 60
"""Time for a whole message."""
EXIT_CLOSED = 3
"""The program's exit status if it tried to reach an address that the tenant may not use."""
MAX_MEMORY_BYTES = 256 << 20
"""Memory limit of the sending program. It also bounds services that do not use HTTP, such as mail
and MQTT."""
_MAX_WAIT_S = 50.0
_KEPT_VARIABLES = ("PATH", "LANG", "TZ", "TMPDIR", "SSL_CERT_", "REQUESTS_CA_", "CURL_CA_")


def load_apprise() -> Any:
    """Import Apprise, which loads over a hundred modules. `Any`: its plug-ins share no types."""
    import apprise

    logging.getLogger("apprise").propagate = False  # its lines can contain the secrets of URLs
    return apprise


def deliver(url: str, title: str, body: str, picture_file: str) -> bool:
    """Send plain text, and a JPEG if there is one and the service takes it; return success."""
    apprise = load_apprise()
    # With a time limit of its own, Apprise sends in a small pool that silent services would fill.
    service = apprise.Apprise.instantiate(url, apprise.AppriseAsset(service_timeout=0))
    if service is None:
        return False
    service.retry, service.wait = 0, 0.0  # Kilocam repeats by itself, and holds nothing meanwhile
    for name in ("socket_connect_timeout", "socket_read_timeout"):
        if not 0 < (getattr(service, name) or 0) <= _MAX_WAIT_S:
            setattr(service, name, _MAX_WAIT_S)
    attachment = picture_file if picture_file and service.attachment_support else None
    with limited_answers(TIMEOUT_S):
        sent = apprise.Apprise(service).notify(body, title, body_format="text", attach=attachment)
    return bool(sent)


def _send_within_rule() -> int:
    signal.alarm(TIMEOUT_S)  # also if the parent has died
    order = json.loads(sys.stdin.readline())
    rule, refused = NetworkRule.from_json(order.pop("rule")), []
    # A proxy would connect unchecked, and the server's own logins are not the tenant's.
    for name in [each for each in os.environ if not each.startswith(_KEPT_VARIABLES)]:
        del os.environ[name]
    os.environ["NETRC"] = os.devnull

    def judge(event: str, arguments: tuple[Any, ...]) -> None:
        """Audit hook (PEP 578) that refuses connections to addresses the tenant may not use."""
        if event in ("socket.connect", "socket.sendto", "socket.sendmsg") and arguments[1]:
            host = str(arguments[1][0])
            if not rule.allows(host):
                refused.append(host)
                rule.check(host)

    load_apprise()
    resource.setrlimit(resource.RLIMIT_DATA, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    sys.addaudithook(judge)
    return 0 if deliver(**order) else EXIT_CLOSED if refused else 1


if __name__ == "__main__":
    os._exit(_send_within_rule())  # does not wait for threads that hang
