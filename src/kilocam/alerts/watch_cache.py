"""Keeps the stored conditions of each tenant in memory, and reads them again when one changes."""

import json
import logging
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from kilocam.alerts.condition import CONDITION_VERSION, Condition
from kilocam.alerts.match import Watch, Watches
from kilocam.core import ConfigError, KilocamError, find_timezone
from kilocam.core.cache import Cache
from kilocam.core.database import Transaction
from kilocam.core.failures import TASK_FAILING, LastingFailure

_MAX_WATCHES = 100_000
"""Maximum number of cached conditions, of all tenants together."""
_REPORT_S = 120
Json = Mapping[str, Any]
"""A condition as stored JSON; `Any`, because its values have many types."""
_log = logging.getLogger(__name__)


def report_condition(tenant: str, name: str, problem: str) -> None:
    """Show in Health for two minutes that a notification rule or saved search does not work."""
    subject = f"checking the alert {name}"
    failure = LastingFailure(TASK_FAILING, "outputs", subject, tenant=tenant, after_s=0)
    failure.report(problem, valid_s=_REPORT_S)


def report_failed_check(tenant: str, name: str, effect: str, error: Exception) -> None:
    """Log the error of a condition's check, and show it in Health with its `effect`."""
    _log.error("tenant %s: alert %r failed", tenant, name, exc_info=error)
    cause = str(error) if isinstance(error, KilocamError) else "the log has the traceback"
    report_condition(tenant, name, f"{effect}, as its check failed: {cause}")


def known_fields(stored: Json, fields: Collection[str]) -> dict[str, Any]:
    """The fields of a stored condition, without empty ones that a later release has added.

    Raises:
        ConfigError: this release would fire on only a part of the condition.
    """
    unknown = [name for name, value in stored.items() if value and name not in (*fields, "version")]
    if stored.get("version", 1) > CONDITION_VERSION:
        unknown.append(f"version {stored['version']}")
    if unknown:
        raise ConfigError(f"this release does not know its {', '.join(unknown)}: upgrade Kilocam")
    find_timezone(stored.get("timezone", ""))
    return {name: value for name, value in stored.items() if name in fields}


def parse_condition(stored: Json) -> Condition:
    """Parse a stored condition whole, or raise `ConfigError` or `ValueError`."""
    return Condition.model_validate(known_fields(stored, Condition.model_fields))


@dataclass(frozen=True, slots=True)
class _Loaded[WatchT: Watch]:
    version: str | None = None
    by_text: Mapping[str, WatchT] = field(default_factory=dict)
    problems: Mapping[str, str] = field(default_factory=dict)
    watches: Watches[WatchT] = field(default_factory=Watches)


class WatchCache[WatchT: Watch]:
    """Caches the stored conditions of each tenant as watches, and parses each row only once.

    A row that cannot be read is left out, and shows in Health.

    Args:
        version_sql: gives a text that changes with the rows of the tenant $1.
        rows_sql: gives the `name` of each row, and its content as the JSON `text`.
        parse: raises `ConfigError` or `ValueError`.
    """

    def __init__(self, version_sql: str, rows_sql: str, parse: Callable[[Json], WatchT]) -> None:
        self._version_sql = version_sql
        self._rows_sql = rows_sql
        self._parse = parse
        self._tenants = Cache[str, _Loaded[WatchT]](_MAX_WATCHES)

    async def load(self, transaction: Transaction, tenant: str) -> Watches[WatchT]:
        """Load a tenant's watches. The result is the same object until one of them changes."""
        loaded = self._tenants.get(tenant) or _Loaded()
        version = await transaction.fetchval(self._version_sql, tenant)
        if version != loaded.version:
            by_text, problems = {}, {}
            for row in await transaction.fetch(self._rows_sql, tenant):
                text = row["text"]
                try:
                    by_text[text] = loaded.by_text.get(text) or self._parse(json.loads(text))
                except ConfigError as error:
                    problems[row["name"]] = str(error)
                except ValueError, TypeError:  # their text may quote a secret
                    problems[row["name"]] = "it cannot be read: upgrade Kilocam, or remove it"
            loaded = _Loaded(version, by_text, problems, Watches(by_text.values()))
            self._tenants.put(tenant, loaded, size=1 + len(by_text))
        for name, problem in loaded.problems.items():
            report_condition(tenant, name, f"it is switched off, as {problem}")
        return loaded.watches
