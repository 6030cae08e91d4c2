"""Whether the footage of all machines fits into an object store that tells its free space."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core.types.retention_rule import FOR_EVER_US, RetentionRule
from kilocam.core.units import DAY_S
from kilocam.events.retention.forecast import describe_age, forecast_retention, is_measured
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_reports import StoreReport

_WARN_AHEAD_S = 7 * DAY_S
"""Rules without an end fill any store, so they get a warning only this long before."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreForecast:
    """The space of a store. It deletes by age only: when it is full, it takes no more copies."""

    name: str
    stored_bytes: int
    free_bytes: int
    fits_us: int | None = None
    """None while nothing is recorded."""
    is_short: bool = False
    """It will be full before the rules delete as much as arrives."""
    warning: str = ""
    """The same with its remedy, once it is certain enough to wake somebody."""


def forecast_store(
    disks: Sequence[StorageReport], copies: Sequence[StoreReport]
) -> StoreForecast | None:
    """The forecast from the reports of all machines; None if the free space is not known."""
    known = [each for each in copies if each.free_bytes is not None]
    if not known:
        return None
    newest = max(known, key=lambda each: each.at_us)
    name, stored, free = newest.store, newest.stored_bytes or 0, newest.free_bytes or 0
    rates = defaultdict[RetentionRule, float](float)
    for report in disks:
        for rule, rate in report.rates_by_rule().items():
            rates[rule] += rate
    shares = {parts: share for each in disks for parts, share in each.shares.items()}
    forecast = forecast_retention(rates, stored + free, shares)
    if forecast is None:
        return StoreForecast(name=name, stored_bytes=stored, free_bytes=free)
    longest_us, bytes_per_s = max(rule.longest_us for rule in rates), sum(rates.values())
    recorded = max(stored, sum(each.used_bytes for each in disks))
    is_short, warning = forecast.fits_us < longest_us, ""
    remedy = "make room there, or shorten the retention rules"
    if is_short and is_measured(recorded, stored + free, bytes_per_s):
        if forecast.fits_us < forecast.promised_us:
            warning = (
                f"object store {name}: there is room for about {describe_age(forecast.fits_us)} of "
                f"footage, and the rules keep it for up to {describe_age(forecast.promised_us)}, "
                f"which needs {forecast.needed_bytes / 1e9:,.1f} GB; {remedy}"
            )
        elif longest_us >= FOR_EVER_US and free < _WARN_AHEAD_S * bytes_per_s:
            warning = (
                f"object store {name}: it is full in about {describe_age(free / bytes_per_s * 1e6)}"
                f", and then takes no more copies; {remedy}"
            )
    return StoreForecast(
        name=name,
        stored_bytes=stored,
        free_bytes=free,
        fits_us=forecast.fits_us,
        is_short=is_short,
        warning=warning,
    )
