"""A pull point subscription to a camera's notifications (ONVIF Core Specification 9.1).

The camera holds each request until it has a message, so detections arrive at once, and the camera
never has to connect to this machine.
"""

import asyncio
import contextlib
import time
from datetime import UTC, datetime
from typing import Self
from xml.etree.ElementTree import Element

from kilocam.onvif.addresses import MAX_ADDRESS_LENGTH
from kilocam.onvif.detections import CameraDetection, parse_notification
from kilocam.onvif.device import OnvifDevice, ServiceEndpoint
from kilocam.onvif.errors import OnvifError, OnvifFaultError, OnvifUnreachableError
from kilocam.onvif.xml_values import find_all, find_one, read_text

LIFETIME_S = 60
"""Cameras have few subscriptions, and one of a killed process stays until it ends."""
PULL_S = 8
"""Some cameras close a connection that is silent for 10 s."""
MAX_MESSAGE_COUNT = 100
_PAUSE_S, _EMPTY_PAUSE_S = 0.1, 0.5
"""The least time between two requests, for cameras that flood or never hold a request."""
_MIN_AGE_S, _MAX_AGE_S = 2, 60
"""Other ages of a message come from rounding, or from a camera that stamps its local time."""
_UNSUBSCRIBE_S = 1.0


class PullPoint:
    """One subscription; an async context manager. After an `OnvifError`, make a new one."""

    def __init__(self, device: OnvifDevice) -> None:
        self._device = device
        self._endpoint: ServiceEndpoint | None = None
        self._renew_at_s = self._pull_at_s = 0.0

    async def __aenter__(self) -> Self:
        """Subscribe to all topics; filters are what cameras get wrong most often."""
        wish = {"InitialTerminationTime": f"PT{LIFETIME_S}S"}
        response = await self._device.call_xml("events", "CreatePullPointSubscription", wish)
        reference = find_one(response, "SubscriptionReference")
        self._endpoint = ServiceEndpoint(
            address=read_text(reference, "Address", MAX_ADDRESS_LENGTH),
            references=find_all(reference, "ReferenceParameters/*")[:8],
        )
        self._plan_renewal(response)
        # The standard sends the present states by itself, but some cameras wait to be asked.
        with contextlib.suppress(OnvifError):
            await self._call("pullpoint", "SetSynchronizationPoint")
        return self

    async def __aexit__(self, *_: object) -> None:
        """Free the subscription, if the camera answers soon."""
        with contextlib.suppress(OnvifError, TimeoutError):
            async with asyncio.timeout(_UNSUBSCRIBE_S):
                await self._call("subscription", "Unsubscribe")

    async def pull(self) -> list[CameraDetection]:
        """Wait for the next detections; after some seconds without any, the list is empty."""
        await asyncio.sleep(max(0, self._pull_at_s - time.monotonic()))
        if time.monotonic() >= self._renew_at_s:
            await self._renew()
        started_s = time.monotonic()
        try:
            response = await self._pull_messages()
        except OnvifUnreachableError:  # one broken connection does not end the subscription
            response = await self._pull_messages()
        messages = find_all(response, "NotificationMessage")[: 10 * MAX_MESSAGE_COUNT]
        self._pull_at_s = started_s + (_PAUSE_S if messages else _EMPTY_PAUSE_S)
        now = read_text(response, "CurrentTime")
        return [
            found for each in messages for found in parse_notification(each, _age_us(each, now))
        ]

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
        try:
            response = await self._call("subscription", "Renew", TerminationTime=f"PT{LIFETIME_S}S")
        except OnvifFaultError:
            # Renew is optional where pulling extends the time. If it has ended, the pull says so.
            response = None
        self._plan_renewal(response)

    def _plan_renewal(self, response: Element | None) -> None:
        granted_s = _seconds_between(
            read_text(response, "CurrentTime"), read_text(response, "TerminationTime")
        )
        self._renew_at_s = time.monotonic() + min(LIFETIME_S, granted_s or LIFETIME_S) / 3

    async def _call(
        self, service: str, operation: str, wait_s: float = 0, **arguments: object
    ) -> Element:
        return await self._device.call_xml(
            service, operation, arguments, endpoint=self._endpoint, wait_s=wait_s
        )


def _age_us(notification: Element, now: str) -> int:
    """Both times are by the camera's clock, so it does not matter how wrong that is."""
    message = find_one(notification, "Message/Message")
    age_s = 0 if message is None else _seconds_between(message.get("UtcTime", ""), now)
    return round(age_s * 1e6) if _MIN_AGE_S <= age_s <= _MAX_AGE_S else 0


def _seconds_between(earlier: str, later: str) -> float:
    """0 if a time cannot be read, or if their order is wrong."""
    try:
        start, end = (datetime.fromisoformat(text) for text in (earlier, later))
        span = end.replace(tzinfo=end.tzinfo or UTC) - start.replace(tzinfo=start.tzinfo or UTC)
    except (ValueError, OverflowError):
        return 0
    return max(0, span.total_seconds())
