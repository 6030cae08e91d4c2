"""A pull point subscription to a camera's notifications (ONVIF Core Specification 9.1).

The camera holds each request until it has a message, so detections arrive at once, and the camera
never has to connect to this machine.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime
from typing import Self
from xml.etree.ElementTree import Element

from kilocam.cameras.onvif.addresses import MAX_ADDRESS_LENGTH, without_host
from kilocam.cameras.onvif.detections import CameraDetection, parse_notification
from kilocam.cameras.onvif.device import OnvifDevice, ServiceEndpoint
from kilocam.cameras.onvif.errors import (
    OnvifAnswerError,
    OnvifError,
    OnvifFaultError,
    OnvifUnreachableError,
)
from kilocam.cameras.onvif.xml_values import find_all, find_one, read_text
from kilocam.core.retry import backoff

LIFETIME_S = 60
"""Of a new subscription: cameras have few, and one whose answer is lost stays until it ends."""
PULL_S = 8
"""Some cameras close a connection that is silent for 10 s."""
MAX_MESSAGE_COUNT = 100
_PAUSE_S, _EMPTY_PAUSE_S = 0.1, 0.5
"""The least time between two requests, for cameras that flood or never hold a request."""
_MIN_AGE_S, _MAX_AGE_S = 2, 60
"""Other ages of a message come from rounding, or from a camera that stamps its local time."""
_UNSUBSCRIBE_S = 1.0
_HELD_S = 5.0
"""A camera that hangs up after holding a request for this long had nothing to report."""
_FIRST_WAIT_S = 0.5
_QUICK_TRY_COUNT = 2
_MAX_LIFETIME_S = 600
"""The lifetime asked for when a subscription is renewed. During an outage, the camera collects its
detections for this time."""
_MAX_BACKLOG_PULLS = 50
STATES_EVERY_S = 15.0
_MAX_DETECTOR_COUNT = 1024


def next_subscription_s(failures: int, began_s: float, held_until_s: float) -> float:
    """The earliest time for a camera's next subscription. All times are monotonic.

    Args:
        failures: subscriptions in a row that have ended without working.
        began_s: the start of the last one.
        held_until_s: the camera may keep the place of the last one until then.
    """
    next_s = began_s + backoff(failures, _FIRST_WAIT_S, LIFETIME_S, jitter=0)
    return max(next_s, held_until_s) if failures > _QUICK_TRY_COUNT else next_s


class PullPoint:
    """One subscription; an async context manager. After an `OnvifError`, make a new one.

    Args:
        device: the camera.
        earlier: the `endpoint` of a subscription that was left behind, for `take_backlog`.

    Attributes:
        held_until_s: until this monotonic time it may take one of the camera's places.
        is_left: it is not freed at the end, so that the camera goes on collecting detections.
    """

    def __init__(self, device: OnvifDevice, earlier: ServiceEndpoint | None = None) -> None:
        self.held_until_s = 0.0
        self.is_left = False
        self._lifetimes_s = [_MAX_LIFETIME_S, LIFETIME_S]
        self._device = device
        self._endpoint = earlier
        self._has_answered = False
        self._renew_at_s = self._pull_at_s = self._states_at_s = 0.0
        self._active: set[tuple[str, str]] = set()

    @property
    def endpoint(self) -> ServiceEndpoint | None:
        """Where the subscription is, once it has answered there."""
        return self._endpoint if self._has_answered else None

    async def take_backlog(self) -> AsyncIterator[list[CameraDetection]]:
        """What an earlier subscription has collected, if it still exists; it is freed then."""
        with contextlib.suppress(OnvifError):
            for _ in range(_MAX_BACKLOG_PULLS):
                response = await self._pull_messages()
                yield self._read_detections(response, _MAX_LIFETIME_S + _MAX_AGE_S)
                if find_one(response, "NotificationMessage") is None:
                    break
        await self.__aexit__()

    async def __aenter__(self) -> Self:
        """Subscribe to all topics; filters are what cameras get wrong most often."""
        wish = {"InitialTerminationTime": f"PT{LIFETIME_S}S"}
        try:
            response = await self._device.call_xml("events", "CreatePullPointSubscription", wish)
        except OnvifAnswerError, OnvifUnreachableError:  # it may exist all the same
            self._plan_renewal(None)
            raise
        reference = find_one(response, "SubscriptionReference")
        address = read_text(reference, "Address", MAX_ADDRESS_LENGTH)
        self._endpoint = ServiceEndpoint(
            address=address or self._device.named_address("events"),
            references=find_all(reference, "ReferenceParameters/*")[:8],
        )
        self._plan_renewal(response)
        try:
            # The standard sends the present states by itself, but some cameras wait to be asked.
            await self.ask_for_states()
        except asyncio.CancelledError:
            await self.__aexit__()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        """Free the subscription, if the camera answers soon."""
        if self.is_left:
            self.held_until_s = 0.0  # the next subscription frees it first
            return
        with contextlib.suppress(OnvifError, TimeoutError):
            async with asyncio.timeout(_UNSUBSCRIBE_S):
                await self._call("subscription", "Unsubscribe")
            self.held_until_s = 0.0

    async def ask_for_states(self) -> None:
        """Let the camera send its present states again, which replaces an end that was lost."""
        if time.monotonic() >= self._states_at_s:
            self._states_at_s = time.monotonic() + STATES_EVERY_S
            with contextlib.suppress(OnvifError):
                await self._call("pullpoint", "SetSynchronizationPoint")

    async def pull(self) -> list[CameraDetection]:
        """Wait for the next detections; after some seconds without any, the list is empty."""
        await asyncio.sleep(max(0, self._pull_at_s - time.monotonic()))
        if time.monotonic() >= self._renew_at_s and self._has_answered:
            await self._renew()
        started_s = time.monotonic()
        try:
            response = await self._pull_patiently()
        except OnvifUnreachableError, OnvifAnswerError:
            if self._has_answered or (response := await self._pull_at_configured_port()) is None:
                raise
        self._has_answered = True
        is_empty = find_one(response, "NotificationMessage") is None
        self._pull_at_s = started_s + (_EMPTY_PAUSE_S if is_empty else _PAUSE_S)
        return self._read_detections(response, _MAX_AGE_S)

    def _read_detections(self, response: Element | None, max_age_s: int) -> list[CameraDetection]:
        messages = find_all(response, "NotificationMessage")[: 10 * MAX_MESSAGE_COUNT]
        now = read_text(response, "CurrentTime")
        parsed = (parse_notification(each, _age_us(each, now, max_age_s)) for each in messages)
        return [each for found in parsed for each in found if self._note_state(each)]

    def _note_state(self, detection: CameraDetection) -> bool:
        """False for an active state that was only sent again: some detectors stay so for ever."""
        key = detection.label, detection.detector
        if not detection.is_active:
            self._active.discard(key)
        elif key in self._active:
            return not detection.is_initial
        elif len(self._active) < _MAX_DETECTOR_COUNT:
            self._active.add(key)
        return True

    async def _pull_patiently(self) -> Element | None:
        """One broken connection does not end the subscription."""
        started_s = time.monotonic()
        try:
            return await self._pull_messages()
        except OnvifUnreachableError as error:
            has_hung_up = isinstance(error.__cause__, ConnectionResetError)
            if has_hung_up and time.monotonic() - started_s >= _HELD_S:
                return None
        return await self._pull_messages()

    async def _pull_at_configured_port(self) -> Element | None:
        """For a camera that names a wrong port, or one that a router does not forward."""
        named = self._endpoint
        assert named is not None
        self._endpoint = replace(named, address=without_host(named.address))
        with contextlib.suppress(OnvifError):
            return await self._pull_messages()
        self._endpoint = named
        return None

    async def _pull_messages(self) -> Element:
        wait_s = max(1, min(PULL_S, int(self._renew_at_s - time.monotonic())))
        return await self._call(
            "pullpoint",
            "PullMessages",
            wait_s,
            Timeout=f"PT{wait_s}S",
            MessageLimit=MAX_MESSAGE_COUNT,
        )

    async def _renew(self) -> None:
        """Renew is optional where pulling extends the time. If it has ended, the pull says so."""
        response = None
        for lifetime_s in self._lifetimes_s:
            with contextlib.suppress(OnvifFaultError):
                wish = f"PT{lifetime_s}S"
                response = await self._call("subscription", "Renew", TerminationTime=wish)
                break
            self._lifetimes_s = [LIFETIME_S]
        self._plan_renewal(response)

    def _plan_renewal(self, response: Element | None) -> None:
        granted_s = _seconds_between(
            read_text(response, "CurrentTime"), read_text(response, "TerminationTime")
        )
        now_s, granted_s = time.monotonic(), granted_s or LIFETIME_S
        self._renew_at_s = now_s + min(LIFETIME_S, granted_s) / 3
        self.held_until_s = now_s + min(_MAX_LIFETIME_S, granted_s)

    async def _call(
        self, service: str, operation: str, wait_s: float = 0, **arguments: object
    ) -> Element:
        return await self._device.call_xml(
            service, operation, arguments, endpoint=self._endpoint, wait_s=wait_s
        )


def _age_us(notification: Element, now: str, max_age_s: int) -> int:
    """Both times are by the camera's clock, so it does not matter how wrong that is."""
    message = find_one(notification, "Message/Message")
    age_s = 0 if message is None else _seconds_between(message.get("UtcTime", ""), now)
    return round(age_s * 1e6) if _MIN_AGE_S <= age_s <= max_age_s else 0


def _seconds_between(earlier: str, later: str) -> float:
    """0 if a time cannot be read, or if their order is wrong."""
    try:
        start, end = (datetime.fromisoformat(text) for text in (earlier, later))
        span = end.replace(tzinfo=end.tzinfo or UTC) - start.replace(tzinfo=start.tzinfo or UTC)
    except ValueError, OverflowError:
        return 0
    return max(0, span.total_seconds())
