"""Finds the faults of one camera in its recorder's reports: offline, wrong clock, low rates."""

from collections.abc import Collection, Mapping
from typing import Any

from kilocam.analysis.health.usual_rate import RateLimits, UsualRate
from kilocam.core import SECOND_US, CameraKey
from kilocam.core.types.reported_status import (
    OFFLINE_AFTER_US,
    ReportedCameraStatus,
    offline_reason,
)
from kilocam.events.kinds.reported_events import FaultLabel, FaultVerdict

_CLOCK_US = 60 * SECOND_US
_CLOCK_WRONG_S, _CLOCK_RIGHT_S = 10.0, 5.0
"""A sender report may have waited for seconds on its way."""
_SETTLING_US = 10 * SECOND_US
"""The rates of a new session are those of its first burst."""
_RATES: dict[FaultLabel, RateLimits] = {
    "low_frame_rate": RateLimits(begins=0.7, ends=0.85, minutes=2, min_usual=0.5),
    "low_bit_rate": RateLimits(begins=0.3, ends=0.5, minutes=5),
}
_EXPLAIN_LOW_BIT_RATE = frozenset({"frozen", "black", "covered", "out_of_focus", "low_frame_rate"})


class ConnectionCheck:
    """Follows one camera. Pure: callers pass the time in.

    Args:
        key: the camera.
        saved: empty, or from `usual_rates`.
        lasting: labels of the camera's faults that have not ended.
    """

    def __init__(self, key: CameraKey, saved: Mapping[str, Any], lasting: Collection[str]) -> None:
        self.key = key
        self._rates = {
            label: UsualRate(limits, saved.get(label, {}), is_low=label in lasting)
            for label, limits in _RATES.items()
        }
        self._seen: dict[FaultLabel, tuple[bool, int]] = {}

    def usual_rates(self) -> dict[str, object]:
        """What is learnt, as JSON."""
        return {label: rate.as_json() for label, rate in self._rates.items()}

    def observe(
        self,
        now_us: int,
        report: ReportedCameraStatus | None,
        onvif_offset_us: int | None,
        lasting: Collection[str],
    ) -> tuple[FaultVerdict, ...]:
        """The faults that are certainly present, and those of `lasting` that have certainly ended.

        `offline` begins when it was noticed; the caller knows better.

        Args:
            now_us: the time.
            report: None if no recorder has the camera.
            onvif_offset_us: the camera's clock minus ours. It is preferred to that of RTCP, which
                some cameras fill from another clock.
            lasting: labels of the camera's faults that have not ended.
        """
        # It must also be back for as long, so a camera that comes and goes has one event.
        reason = offline_reason(report.state if report else None)
        verdicts = self._confirm("offline", now_us, OFFLINE_AFTER_US, reason, lasting)
        if report is None or reason:
            self._seen.pop("wrong_clock", None)
            return verdicts
        offset_s = report.clock_offset_s if onvif_offset_us is None else onvif_offset_us / SECOND_US
        if offset_s is not None or now_us - report.since_us > _CLOCK_US:
            limit_s = _CLOCK_RIGHT_S if "wrong_clock" in lasting else _CLOCK_WRONG_S
            text = _clock_text(offset_s) if offset_s and abs(offset_s) > limit_s else ""
            verdicts += self._confirm("wrong_clock", now_us, _CLOCK_US, text, lasting)
        if now_us - report.since_us >= _SETTLING_US:
            verdicts += self._check_rate("low_frame_rate", now_us, report.fps, lasting)
            if "low_bit_rate" in lasting or _EXPLAIN_LOW_BIT_RATE.isdisjoint(lasting):
                kbit_s = report.bitrate_bps / 1000
                verdicts += self._check_rate("low_bit_rate", now_us, kbit_s, lasting)
        return verdicts

    def _confirm(
        self, label: FaultLabel, now_us: int, wait_us: int, text: str, lasting: Collection[str]
    ) -> tuple[FaultVerdict, ...]:
        """`text` describes the fault, and is empty without it."""
        is_present, since_us = self._seen.get(label, (None, now_us))
        if is_present != bool(text) or since_us > now_us:
            self._seen[label] = bool(text), now_us
        elif now_us - since_us >= wait_us and (text or label in lasting):
            return (
                FaultVerdict(
                    key=self.key,
                    label=label,
                    is_present=bool(text),
                    since_us=since_us,
                    at_us=now_us,
                    text=text,
                ),
            )
        return ()

    def _check_rate(
        self, label: FaultLabel, now_us: int, value: float, lasting: Collection[str]
    ) -> tuple[FaultVerdict, ...]:
        rate = self._rates[label]
        if not rate.observe(now_us, value) or not (rate.is_low or label in lasting):
            return ()
        unit, digits = ("fps", 1) if label == "low_frame_rate" else ("kbit/s", 0)
        usual = rate.usual(now_us)
        return (
            FaultVerdict(
                key=self.key,
                label=label,
                is_present=rate.is_low,
                since_us=rate.since_us,
                at_us=now_us,
                text=f"{rate.rate:.{digits}f} {unit}, usually {usual:.{digits}f}",
            ),
        )


def _clock_text(offset_s: float) -> str:
    units = (("days", 86_400), ("h", 3600), ("min", 60), ("s", 1))
    name, size = next(unit for unit in units if abs(offset_s) >= 2 * unit[1])
    return f"{abs(offset_s) / size:.0f} {name} {'ahead' if offset_s > 0 else 'behind'}"
