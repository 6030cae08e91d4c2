"""Notes each turn of a camera in its view history, before the camera moves."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress

from kilocam.cameras.onvif.errors import OnvifAnswerError, OnvifFaultError, OnvifUnsupportedError
from kilocam.cameras.onvif.ptz import NoSuchPresetError, Preset, PtzHead
from kilocam.core import SECOND_US, CameraKey, Clock, SystemClock
from kilocam.fleet.access.added_masks import added_mask_times
from kilocam.fleet.views.history import HOME, Position, ViewHistory, WayBack
from kilocam.fleet.views.store import ViewStore

MASKS_PRESET = "Masked view"
RETURN_PRESET = "Before alert"
"""Names of the presets that Kilocam saves for a view that has none, so that there is a way back."""


class TurnRecorder:
    """Keeps the view histories up to date; methods raise `OnvifError` and `FleetUnavailable`.

    A turn that cannot be noted is not sent, because viewers could then see behind the masks.

    Args:
        store: has the histories.
        apply_masks: makes running servers read the masks of a camera again now.
        clock: has the time of the footage.
    """

    def __init__(
        self,
        store: ViewStore,
        apply_masks: Callable[[CameraKey], Awaitable[None]] | None = None,
        clock: Clock | None = None,
    ) -> None:
        self.store = store
        self._apply_masks = apply_masks
        self._clock = clock or SystemClock()

    @asynccontextmanager
    async def turning(
        self,
        key: CameraKey,
        head: PtzHead,
        *,
        seconds: float | None = None,
        preset: str | None = None,
        return_after_s: float | None = None,
    ) -> AsyncIterator[None]:
        """Surrounds the command for a move of some seconds, or for the way to a preset.

        With `return_after_s`, the camera goes back to where it was before the first such turn of a
        series. Any other turn cancels that: an operator has taken over.
        """
        before, own_us = await self.store.load(key)
        masks_us = [*own_us, *added_mask_times().get(key, ())]
        if before.position is None and not before.is_arriving:
            before = await self._read_position(key, head) or before
        if before.fits(masks_us):
            before = await self._ensure_preset(key, head, before, MASKS_PRESET)
        way_back = None
        if return_after_s is not None:
            if before.way_back is None:
                before = await self._ensure_preset(key, head, before, RETURN_PRESET)
            at_us = self._clock.wall_us() + round(return_after_s * SECOND_US)
            way_back = _way_back(key, before)._replace(at_us=at_us)
        move_us = None if seconds is None else round(seconds * SECOND_US)
        async with self._on_the_way(key, before, move_us, preset, way_back) as noted:
            # A central server may have masks that this request does not name.
            has_left = len(noted.changes) != len(before.changes)
            if has_left or noted.turned_away(masks_us) != before.turned_away(masks_us):
                await self._apply(key)
            yield
        if masks_us and preset is not None:
            await self._apply(key)

    async def turn_back(self, key: CameraKey, head: PtzHead) -> None:
        """End a visit to a preset, if its time is over."""
        before, _ = await self.store.load(key)
        if (way := before.way_back) is None or way.at_us > self._clock.wall_us():
            return
        other: WayBack | None = None
        try:
            async with self._on_the_way(key, before, None, way.preset, way):
                if way.preset == HOME:
                    await head.go_home()
                elif way.preset is not None:
                    await head.go_to_preset(Preset(way.preset, ""))
                elif way.position is not None:
                    await head.go_to_position(way.position)
        except NoSuchPresetError:
            if way.position is None:
                raise
            other = way._replace(preset=None)
        await self.store.change(
            key, lambda h: h.replace(way_back=other) if h.way_back == way else h
        )

    @asynccontextmanager
    async def _on_the_way(
        self,
        key: CameraKey,
        before: ViewHistory,
        move_us: int | None,
        preset: str | None,
        way_back: WayBack | None,
    ) -> AsyncIterator[ViewHistory]:
        now_us = self._clock.wall_us()
        noted = await self.store.change(
            key, lambda history: history.turn(now_us, move_us).replace(way_back=way_back)
        )
        try:
            yield noted
        except OnvifFaultError:  # the camera has refused; without an answer it may have turned
            await self.store.change(key, lambda history: before if history == noted else history)
            await self._apply(key)
            raise
        if preset is not None:
            await self.store.change(
                key, lambda h: h.head_for(preset) if h.view == noted.view else h
            )

    async def _read_position(self, key: CameraKey, head: PtzHead) -> ViewHistory | None:
        if (position := await head.read_position()) is None:
            return None
        now_us = self._clock.wall_us()
        return await self.store.change(
            key, lambda history: history.report(position, now_us, left_us=None, is_steady=False)
        )

    async def _ensure_preset(
        self, key: CameraKey, head: PtzHead, history: ViewHistory, name: str
    ) -> ViewHistory:
        if history.preset is None:
            with suppress(OnvifFaultError, OnvifAnswerError):  # it has no presets, or no free one
                token = (await head.save_preset(name)).token
                return await self.store.change(key, lambda each: each.with_preset(token))
        return history

    async def _apply(self, key: CameraKey) -> None:
        if self._apply_masks is not None:
            await self._apply_masks(key)


def _way_back(key: CameraKey, history: ViewHistory) -> WayBack:
    if history.way_back is not None:
        return history.way_back
    position: Position | None = history.positions.get(history.view)
    if history.preset is None and position is None:
        raise OnvifUnsupportedError(
            f"camera {key.camera!r} cannot store its way back; remove one of its presets"
        )
    return WayBack(0, history.preset, position)
