"""A simulated camera: its clock, its state, its clients and its timed faults."""

import asyncio
import random
from collections.abc import Callable
from typing import Protocol

from kilocam.cameras.simulate.connection_history import CameraTimeline
from kilocam.cameras.simulate.faults import FaultInterval, Faults
from kilocam.cameras.simulate.fleet import CameraSpecification
from kilocam.cameras.simulate.packet_loop import PacketLoop
from kilocam.cameras.simulate.packetiser import describe_loop
from kilocam.cameras.simulate.player import CameraBehaviour
from kilocam.cameras.simulate.speaker import SimulatedSpeaker
from kilocam.media.rtsp import Description, ServerQuirk


class CameraClient(Protocol):
    """A client that plays a camera."""

    def end(self, reason: str, *, reset: bool) -> None:
        """Wait until the sent data has arrived, then close."""


class SimulatorCamera:
    """One camera of a running simulator."""

    def __init__(
        self,
        plan: CameraSpecification,
        loop: asyncio.AbstractEventLoop,
        *,
        started: float,
        started_us: int,
        rng: random.Random,
    ) -> None:
        """`started` and `started_us` are the current monotonic time and wall time."""
        self.content: PacketLoop = plan.content
        self.faults: Faults = plan.faults
        self.epoch = started - plan.phase_s
        self.timeline = CameraTimeline(
            camera=plan.index,
            path=plan.path,
            content=plan.content.digest,
            epoch_us=started_us - round(plan.phase_s * 1e6),
            drift_ppm=plan.faults.drift_ppm,
        )
        self.description: Description = describe_loop(plan.content)
        self.behaviour = CameraBehaviour(lose=plan.faults.lose)
        self.speaker: SimulatedSpeaker | None = None
        self.random = rng
        self.clients: set[CameraClient] = set()
        self.is_away = False
        self._loop = loop
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._next_jump = 1
        self._plan(plan.faults.flap, "flap", self.flap)
        self._plan(plan.faults.stall, "stall", self.stall)
        self._plan(plan.faults.jump, "jump", self.jump)

    def next_block(self, now: float) -> int:
        """Number of the first block for a new client: one with a key frame.

        With the quirk `RTP_BEFORE_PLAY`, the camera does not wait for a key frame.
        """
        camera_us = (now - self.epoch) * 1e6 * (1 + self.faults.drift_ppm / 1e6)
        number = self.content.first_due(round(camera_us))
        if ServerQuirk.RTP_BEFORE_PLAY in self.faults.quirks:
            return number
        return self.content.next_key(number)

    # -- faults --------------------------------------------------------------------------------

    def flap(self, away_s: float | None = None) -> None:
        """Close all connections and stay offline for some time."""
        self.is_away = True
        for client in list(self.clients):
            client.end("flap", reset=self.faults.flap_resets)
        self._after("return", self.faults.away_s if away_s is None else away_s, self._return)

    def _return(self) -> None:
        self.is_away = False

    def stall(self, seconds: float | None = None) -> None:
        """Send nothing for some time, but keep connections open."""
        self.behaviour.stalled = True
        self._after("resume", self.faults.stall_s if seconds is None else seconds, self.resume)

    def resume(self) -> None:
        """End a stall."""
        self.behaviour.stalled = False

    def jump(self, seconds: float | None = None) -> None:
        """Shift the timestamps; without `seconds`, forwards and backwards in turn."""
        if seconds is None:
            seconds, self._next_jump = self.faults.jump_s * self._next_jump, -self._next_jump
        self.behaviour.jump_us += round(seconds * 1e6)

    def lose(self, share: float) -> None:
        """Drop this share of packets from now on."""
        self.behaviour.lose = share

    def close(self) -> None:
        """Stop all timed faults."""
        for timer in self._timers.values():
            timer.cancel()

    def _plan(self, every: FaultInterval | None, name: str, inject: Callable[[], None]) -> None:
        if every is None:
            return

        def inject_and_repeat() -> None:
            # Without a client a fault would have no effect.
            if self.clients:
                inject()
            self._plan(every, name, inject)

        self._after(name, self.random.uniform(every.low_s, every.high_s), inject_and_repeat)

    def _after(self, name: str, seconds: float, action: Callable[[], None]) -> None:
        if name in self._timers:
            self._timers[name].cancel()
        self._timers[name] = self._loop.call_later(seconds, action)
