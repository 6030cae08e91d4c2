"""The picture check on behalf of a caller: models see only what the caller may see.

A connected model is outside Kilocam: its pictures have all masks and blurs, whoever asks.
"""

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext

from kilocam.core import CameraKey, now_us
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.core.types.turned_away import masks_during
from kilocam.events import Event, EventsNotFound
from kilocam.events.visibility.audience import for_outside
from kilocam.events.visibility.camera_lookup import CameraLookup, may_show_hidden
from kilocam.events.visibility.masked_events import has_hidden_picture, hides_object
from kilocam.events.visual_search.picture_checks.interfaces import PermittedPictures
from kilocam.events.visual_search.picture_checks.open_look import MAX_AGE_US
from kilocam.events.visual_search.picture_checks.questions import MIN_CONTRAST
from kilocam.events.visual_search.picture_checks.service import PictureCheckService
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    CameraMoment,
    PictureModels,
    PictureRequest,
    PictureResult,
    ReportProgress,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.media.codecs import ObjectCrop
from kilocam.recording.playback import (
    UNALTERED_VIEW,
    Playback,
    PlaybackError,
    ViewOptions,
    masked_view,
)


class PictureChecks:
    """Judges pictures for questions and alerts. A model's failure or lateness raises nothing."""

    def __init__(
        self, service: PictureCheckService, cameras: CameraLookup, playback: Playback
    ) -> None:
        self._service = service
        self._cameras = cameras
        self._playback = playback
        self.built_in = service.fallback or service.vision

    async def models(self) -> PictureModels:
        """The models that can judge pictures now."""
        return self._service.models()

    async def keep_loaded(self) -> None:
        """Have the vision model in memory for the next minutes; it does not wait for that."""
        self._service.model.keep_loaded()

    async def check(
        self, caller: Caller, request: PictureRequest, report: ReportProgress | None = None
    ) -> PictureResult:
        """Find the events that fit a description.

        Raises:
            FleetNotFound: the caller may not see the camera of an event.
            Problem: the caller's masks have changed meanwhile.
        """
        async with self._permitted(caller, request.events) as pictures:
            return await self._service.check(pictures, request, report)

    async def caption_action(
        self, caller: Caller, target: Event | CameraMoment, request: ActionRequest
    ) -> ActionCaption:
        """Let the vision model answer an open question; raises like `check`."""
        async with self._permitted(caller, [target]) as pictures:
            return await self._service.caption_action(pictures, target, request)

    async def check_event(
        self, tenant: str, event: Event, description: str, limit_s: float
    ) -> bool | None:
        """Whether an event's best picture fits, for an alert; None: no model could tell.

        Alerts become messages, so the built-in model gets masks too, but no blurs.
        """
        hidden = await self._cameras.masks(CameraKey(tenant, event.camera))
        if not self._is_connected:
            hidden = tuple(each for each in hidden if not isinstance(each, str))
        pictures = self._pictures(
            tenant, [event], {event.camera: masked_view(hidden)} if hidden else {}
        )
        # An unsure answer sends a message, and a blur of plates must not do so for each person.
        is_open = not hides_object(event, hidden)
        return await self._service.check_event(
            pictures, event, description, limit_s, is_open=is_open
        )

    async def look_now(
        self, caller: Caller, camera: str, question: str, limit_s: float
    ) -> tuple[bool | None, int]:
        """Answer a yes/no question by the newest picture; returns also that picture's time.

        The answer is None if the model could not tell, or if a "no" may be due to a mask.

        Raises:
            FleetNotFound: the caller has no such camera.
            Problem: it has no recent picture, or its masks have changed meanwhile.
        """
        with self._for_model(caller):
            key, view = await self._cameras.view(caller.for_camera(camera), camera)
        try:
            picture, at_us = await self._playback.crop(key, None, WHOLE_PICTURE, view)
        except PlaybackError:
            picture, at_us = None, 0
        if picture is None or now_us() - at_us > MAX_AGE_US:
            text = f"camera {camera!r} has no picture of the last minute"
            raise Problem(404, "no-footage", text, gaps=[])
        answer = None
        if picture.contrast >= MIN_CONTRAST:
            answer = await self._service.ask(picture.jpeg, question, limit_s)
        with self._for_model(caller):
            await self._cameras.check_view(caller, key, view)
        return (answer or None) if masks_during(view.hidden, at_us) else answer, at_us

    @property
    def _is_connected(self) -> bool:
        return not self._service.vision.is_small

    def _for_model(self, caller: Caller) -> AbstractContextManager[None]:
        return for_outside(caller.tenant) if self._is_connected else nullcontext()

    @asynccontextmanager
    async def _permitted(
        self, caller: Caller, targets: Sequence[Event | CameraMoment]
    ) -> AsyncIterator[PermittedPictures]:
        cameras = {each.camera for each in targets}
        events = [each for each in targets if isinstance(each, Event)]
        with self._for_model(caller):
            viewed = [e for e in cameras if not caller.for_camera(e).sees_behind_masks(e)]
            views = await asyncio.gather(*(self._cameras.view(caller, each) for each in viewed))
        masked = {key.camera: view for key, view in views if view.hidden}
        yield self._pictures(caller.tenant, events, masked)
        with self._for_model(caller):
            await asyncio.gather(*(self._cameras.check_view(caller, *each) for each in views))

    def _pictures(
        self, tenant: str, events: Sequence[Event], masked: Mapping[str, ViewOptions]
    ) -> PermittedPictures:
        """The pictures that a model may see of these events, with the given masks.

        An object far from all masks looks the same to everybody, so the model's answers about it
        are shared.
        """
        views = {
            event.id: view
            for event in events
            if (view := masked.get(event.camera)) and may_show_hidden(event, view.hidden)
        }

        async def crop(event: Event) -> ObjectCrop:
            key, view = CameraKey(tenant, event.camera), masked.get(event.camera, UNALTERED_VIEW)
            if has_hidden_picture(event, view.hidden):
                raise EventsNotFound(f"the object of event {event.id!r} is behind a mask")
            return (await self._playback.crop(key, event.best_us, event.box, view))[0]

        async def scene(camera: str, at_us: int | None) -> tuple[ObjectCrop, int]:
            key, view = CameraKey(tenant, camera), masked.get(camera, UNALTERED_VIEW)
            return await self._playback.crop(key, at_us, WHOLE_PICTURE, view)

        masks = {id_: view.masks for id_, view in views.items()}
        return PermittedPictures(
            tenant=tenant, crop=crop, scene=scene, masks=masks, masked_cameras=masked
        )
