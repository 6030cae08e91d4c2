"""The problems of a tenant for processes that run no checks, such as that of Home Assistant."""

import json
from typing import Self

from kilocam.alerts.notifications.problems.findings import UNCHECKED, HealthReport
from kilocam.core import MINUTE_US, format_time
from kilocam.core.problem_kinds import describe_problem
from kilocam.fleet import Document, Principal, Role

_MAX_LISTED = 30
"""Maximum number of problems listed, as Home Assistant keeps no history of attributes over 16
kB."""
_RENEW_US = 5 * MINUTE_US


class PublishedProblems(Document):
    """What Health shows an administrator, without the details: these can name servers and paths."""

    KIND = "published problems"

    id: str = "problems"
    at_us: int = 0
    is_complete: bool = False
    """Whether all checks of Health could run. If not, a problem may be missing from the list."""
    count: int = 0
    problems: tuple[dict[str, str], ...] = ()

    @classmethod
    def of(cls, tenant: str, report: HealthReport, now_us: int) -> Self:
        """Summarise a Health report for publishing, with the most harmful problems first."""
        shown = report.shown_to(Principal(tenant=tenant, role=Role.ADMIN, subject="server/health"))
        found = [each for each in shown if each.is_problem]
        found.sort(key=lambda each: describe_problem(each.kind).rank)
        problems = (
            {
                "kind": e.kind,
                "cause": e.cause,
                "camera": e.camera,
                "subject": e.subject,
                "since": format_time(e.since_us or 0),
            }
            for e in found[:_MAX_LISTED]
        )
        return cls(
            at_us=now_us // _RENEW_US * _RENEW_US,
            count=len(found),
            problems=tuple(problems),
            is_complete=all(each.kind != UNCHECKED for each in shown),
        )

    def describe(self, now_us: int) -> tuple[bool | None, str]:
        """Whether there are problems, and JSON with their words in the current language.

        The first is None if a part is unchecked, or if no API server has renewed the list.
        """
        if now_us - self.at_us > 2 * _RENEW_US:
            return None, json.dumps({"count": 0, "problems": []}) if self.at_us else ""
        words = (describe_problem(each["kind"], each["cause"]) for each in self.problems)
        problems = [
            {**each, "title": its.title, "advice": its.advice}
            for each, its in zip(self.problems, words, strict=True)
        ]
        state = bool(self.count) if self.count or self.is_complete else None
        return state, json.dumps({"count": self.count, "problems": problems})
