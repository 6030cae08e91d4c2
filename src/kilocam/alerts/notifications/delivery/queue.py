"""The notifications that this process has claimed, and how far their sending has come."""

import asyncio
import time
from dataclasses import fields

from kilocam.alerts.notifications.inbox import Notification
from kilocam.core.background import wait_for_event
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet import tenant_transaction

_SQL = load_queries("kilocam.alerts.notifications.delivery")

_BATCH = 100
_CLAIM_S, _RENEW_S = 12.0, 2.0
"""How long this process's claim on a notification lasts, and how often it is renewed. If the
process dies, its notifications are due again when their claims end."""
_POLL_S = 1.0
"""Interval for polling the database: it finds retries, and what another process stored but did not
send."""


class DeliveryQueue:
    """Claims due notifications of one tenant and region from the database, and stores results.

    Results wait in memory while the database is down.

    Attributes:
        news: set it when there is something to claim.
        sending: the notifications being sent, by id. Their claims are renewed; those of a removed
            rule are dropped.
    """

    def __init__(self, database: TenantDatabase, tenant: str, region: str) -> None:
        self._database, self._tenant, self._region = database, tenant, region
        self.news = asyncio.Event()
        self.sending: dict[int, Notification] = {}
        self._unsaved: dict[int, dict[str, object]] = {}
        self._renew_at_s = 0.0

    @property
    def is_idle(self) -> bool:
        """Whether nothing is being sent, all results are stored, and nothing is to be claimed."""
        return not (self.sending or self._unsaved or self.news.is_set())

    def note_progress(self, sent: Notification) -> None:
        """Store which receivers have a notification, so that a crash does not repeat it."""
        self.sending[sent.id] = sent
        self._save(sent, _CLAIM_S)

    def settle(self, sent: Notification, retry_s: float | None) -> None:
        """End an attempt to send a notification.

        It is retried after `retry_s`, or never if None.
        """
        self.sending.pop(sent.id, None)
        self._save(sent, retry_s)

    async def claim_due(self) -> list[tuple[Notification, str | None]]:
        """Store results, renew claims, and claim the notifications that are due.

        Each comes with the class to which a user has corrected its event: None without a
        correction, empty if the event was dismissed.
        """
        if time.monotonic() >= self._renew_at_s:
            for each in self.sending.values():
                self._save(each, _CLAIM_S)
        self.news.clear()
        saving, tenant = dict(self._unsaved), self._tenant
        async with tenant_transaction(self._database, tenant) as transaction:
            if saving:
                saved = await transaction.fetch(_SQL["save"], tenant, list(saving.values()))
                for id_ in saving.keys() - {row["id"] for row in saved}:
                    self.sending.pop(id_, None)
            rows = await transaction.fetch(
                _SQL["claim_due"], tenant, self._region, _BATCH, _CLAIM_S
            )
        self._unsaved = {id_: e for id_, e in self._unsaved.items() if e is not saving.get(id_)}
        if saving.keys() >= self.sending.keys():
            self._renew_at_s = time.monotonic() + _RENEW_S
        if len(rows) == _BATCH:
            self.news.set()
        return [
            (Notification(**{e.name: row[e.name] for e in fields(Notification)}), row["corrected"])
            for row in rows
            if row["id"] not in self.sending and row["id"] not in self._unsaved
        ]

    async def wait(self) -> None:
        """Return when there may be something to store or to claim."""
        await wait_for_event(self.news, _POLL_S)

    def _save(self, sent: Notification, wait_s: float | None) -> None:
        result = {"id": sent.id, "reached": list(sent.reached), "problem": sent.problem}
        self._unsaved[sent.id] = {**result, "wait_s": wait_s}
        self.news.set()
