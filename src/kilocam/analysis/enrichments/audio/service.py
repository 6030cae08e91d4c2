"""Runs audio analysis for every camera with audio, and stores transcripts or sounds.

Speech and sounds each have a service, with its own worker and progress.
Window analysis reports which cameras have audio. One worker analyses their ranges in turn.
Results and progress are stored in one transaction, so a crash neither repeats nor loses events.
Progress over silence is stored every few seconds. After a crash, that silence is analysed again.
"""

import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import override

from kilocam.analysis.enrichments.audio.camera_queue import (
    AudioQueue,
    AudioQueueOptions,
    AudioRequest,
)
from kilocam.analysis.enrichments.audio.interfaces import AudioStorage
from kilocam.analysis.enrichments.audio.sound_events import SoundEvents, audio_contribution
from kilocam.analysis.enrichments.audio.types import (
    LATE_US,
    LEAD_US,
    STORED_LEAD_US,
    AudioOutcome,
    AudioTask,
    Transcript,
)
from kilocam.analysis.enrichments.declaration import (
    TIMEOUT_S,
    CameraSwitch,
    EnrichmentService,
    Failure,
    always_on,
)
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.retry import FAILED, read_footage
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey
from kilocam.core.background import align_pause
from kilocam.core.types.object_classes import SPEECH
from kilocam.events.kinds.analysis_results import Contribution, ResultRejected

_log = logging.getLogger(__name__)

MAX_ARRIVAL_DELAY_US = 10_000_000
"""After this time, missing footage is treated as lost."""
FORGET_CAMERA_AFTER_US = 300_000_000
"""Cameras without analysed windows for this long are removed. They are added again on return."""
RETRY_REJECTED_AFTER_US = 60_000_000
"""Pause for a camera whose results the database rejected."""
_IDLE_S = 1.0
_ALL_TENANTS = ""
_DATABASE = "database access for audio results"
"""Name of all database calls in the log."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AudioServiceOptions:
    """Intervals of audio analysis."""

    queue: AudioQueueOptions = field(default_factory=AudioQueueOptions)
    save_interval_us: int = 5_000_000
    """Between two writes of progress over silence."""


SOUND_OPTIONS = AudioServiceOptions(
    queue=AudioQueueOptions(
        interval_us=1_500_000,
        quiet_interval_us=1_500_000,
        interval_per_camera_us=10_000,
        arrival_delay_us=0,
    )
)
"""Glass breaks in a quiet night, so quiet cameras get as many turns as loud ones."""


@dataclass(eq=False)
class AudioService(EnrichmentService[AudioRequest]):
    """Requests are `turns`, their failures `failed`, `unreadable`, `refused` and `overtaken`.

    Events are `said`, of which some are `foreign`, and `sounds`. Each stage has its length of audio
    (`…_heard_us`) and CPU time (`…_cost_us`). `footage` must return pieces from the requested time,
    not from the key frame before it.
    """

    workers: TaskWorkers[AudioTask, AudioOutcome]
    sink: AudioStorage
    options: AudioServiceOptions = field(default_factory=AudioServiceOptions)
    is_wanted: CameraSwitch = always_on
    """The audio of other cameras is passed over."""
    language: str = "en"
    """Of the transcripts."""
    find_model: Callable[[], str] = lambda: ""
    """Gives the name for `found_by`."""
    _queue: AudioQueue = field(init=False)
    _new_cameras: dict[CameraKey, int] = field(init=False, default_factory=dict)
    """Cameras with audio that are not in the queue yet, and when their audio starts."""
    _silent_since_us: dict[CameraKey, int | None] = field(init=False, default_factory=dict)
    """Cameras without audio, and since when; None once that is stored."""
    _silent_until_us: dict[CameraKey, int] = field(init=False, default_factory=dict)
    """Start of the last window without audio."""
    _analysed_us: dict[CameraKey, int] = field(init=False, default_factory=dict)
    """When a window of a camera with audio was analysed last."""
    _rejected_us: dict[CameraKey, int] = field(init=False, default_factory=dict)
    """When the database last rejected results of a camera."""
    _saved_us: int = field(init=False, default=0)
    _sound_events: SoundEvents = field(init=False, default_factory=SoundEvents)

    def __post_init__(self) -> None:
        self._queue = AudioQueue(self.options.queue, self.is_ready)

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Add or remove a camera, depending on whether the analysed window has audio."""
        key, now_us = summary.key, self.clock.monotonic_us()
        if not summary.has_audio:
            self._forget(key)
            self._silent_since_us.setdefault(key, summary.window.start_us)
            self._silent_until_us[key] = summary.window.start_us
            return
        self._silent_since_us.pop(key, None)
        self._analysed_us[key] = now_us
        rejected_us = self._rejected_us.get(key)
        if rejected_us is not None and now_us - rejected_us < RETRY_REJECTED_AFTER_US:
            return
        if key not in self._queue and key not in self._new_cameras:
            # Not all windows are analysed, so the audio may have started before this one.
            start_us = summary.since_us or summary.window.start_us
            self._new_cameras[key] = self._silent_until_us.pop(key, start_us)
            self.wake.set()

    @override
    def dropped(self, partition: int) -> None:
        """Remove the cameras of a partition that this process no longer owns."""
        for key in [key for key in self._analysed_us if key.is_in(partition)]:
            self._forget(key)
        for key in [key for key in self._silent_since_us if key.is_in(partition)]:
            del self._silent_since_us[key]
            self._silent_until_us.pop(key, None)

    def _forget(self, key: CameraKey) -> None:
        self._queue.drop(key)
        self._sound_events.forget(key)
        self._new_cameras.pop(key, None)
        self._analysed_us.pop(key, None)
        self._rejected_us.pop(key, None)

    def lag_s(self) -> float:
        """Return the longest delay of a live range."""
        return self._queue.lag_us(self.clock.wall_us()) / 1e6

    def lasting_sounds(self, key: CameraKey, at_us: int) -> frozenset[str]:
        """The sounds whose events may go on at a time."""
        return self._sound_events.lasting(key, at_us)

    def skipped_s(self) -> float:
        """Return the length of skipped audio: too old, too much or repeatedly unreadable."""
        return self._queue.skipped_us / 1e6

    @override
    async def take(self) -> AudioRequest | None:
        if self.turns is None:
            await self._update_cameras()
        elif _ALL_TENANTS not in self.turns.busy:
            await self.turns.run(_ALL_TENANTS, self._update_cameras)
        return self._queue.next_request(self.clock.wall_us())

    @property
    @override
    def wait_s(self) -> float:
        due_us = self._queue.due_us()
        wait_s = _IDLE_S if due_us is None else (due_us - self.clock.wall_us()) / 1e6
        return min(max(wait_s, 0.05), align_pause(_IDLE_S))

    # Cameras and their ranges

    async def _update_cameras(self) -> None:
        """Update cameras and their ranges, and store progress."""
        for key, start_us in list(self._new_cameras.items()):
            if not await self._start_camera(key, start_us):
                if key in self._new_cameras:  # to the end, as only its own shard may be away
                    self._new_cameras[key] = self._new_cameras.pop(key)
                break  # the database is unavailable; do not try every camera
            self._new_cameras.pop(key, None)
        await self._end_silent_cameras()
        now_us, monotonic_us = self.clock.wall_us(), self.clock.monotonic_us()
        for key in [
            k for k, at in self._analysed_us.items() if monotonic_us - at > FORGET_CAMERA_AFTER_US
        ]:
            self._forget(key)
        self._queue.expire(now_us)
        misplaced = self._queue.find_misplaced(now_us) if not self.problem else None
        # Without stored progress, the new ranges would contain audio that is already analysed.
        if misplaced is not None and await self._save_progress():
            live_us = now_us - self.options.queue.interval_us
            await self._start_camera(misplaced.key, live_us, instead_of=misplaced.start_us)
        if (finished := self._queue.finished()) and await self._save_progress():
            for key in {each.key for each in finished}:
                with suppress(ResultRejected):
                    await self._succeeds(self.sink.delete_finished_audio(key))
            for each in finished:
                self._queue.forget(each)
        if monotonic_us - self._saved_us > self.options.save_interval_us:
            await self._save_progress()
            self._saved_us = monotonic_us

    async def _end_silent_cameras(self) -> None:
        """End the live ranges of cameras that have no audio any more."""
        silent = [(key, since) for key, since in self._silent_since_us.items() if since is not None]
        if silent and await self._succeeds(self.sink.end_live_audio(silent)):
            self._silent_since_us.update(
                {key: None for key, _ in silent if key in self._silent_since_us}
            )

    async def _start_camera(
        self, key: CameraKey, start_us: int, *, instead_of: int | None = None
    ) -> bool:
        """Continue a camera from its stored ranges, with a new live range if it has none.

        Args:
            key: The camera.
            start_us: Start of a new live range. It starts later if a stored range ends later.
            instead_of: Start of the live range to replace.

        Returns:
            False if the database is unavailable.
        """
        try:
            saved = await self._retry.attempt(_DATABASE, self.sink.audio_progress(key))
            live = saved is not FAILED and any(each.ends_us is None for each in saved)
            if saved is not FAILED and (not live or instead_of is not None):
                if instead_of is None:
                    start_us = max([start_us, *(each.ends_us or 0 for each in saved)])
                if not await self._succeeds(self.sink.start_live_audio(key, start_us, instead_of)):
                    return False
                saved = await self._retry.attempt(_DATABASE, self.sink.audio_progress(key))
        except ResultRejected as error:
            self._reject(key, error)
            self._queue.drop(key)
            return True
        if saved is FAILED:
            return False
        if key in self._analysed_us:  # otherwise another process owns the camera now
            self._queue.set_ranges(key, saved)
        return True

    async def _save_progress(self) -> bool:
        """Store the progress of all ranges. Returns False if the database is unavailable."""
        unsaved = self._queue.unsaved()
        silences = [(each.key, each.start_us, each.until_us) for each in unsaved]
        if silences and not await self._succeeds(self.sink.save_silence(silences)):
            return False
        for each, (_, _, until_us) in zip(unsaved, silences, strict=True):
            each.saved_us = until_us
        return True

    async def _succeeds(self, call: Awaitable[object]) -> bool:
        return await self._retry.attempt(_DATABASE, call) is not FAILED

    # Analysis

    @override
    async def run(self, request: AudioRequest) -> None:
        if not await self.load(_DATABASE, self.is_wanted(request.key)):  # no worker has to start
            self._queue.complete(request, request.to_us, loud=False, floor_db=None)
            return
        self.counts["turns"] += 1
        if (outcome := await self._analyse(request)) is not None:
            self.counts.update({f"{stage}_heard_us": us for stage, us in outcome.heard_us.items()})
            self.counts.update({f"{stage}_cost_us": us for stage, us in outcome.spent_us.items()})
            await self._save(request, outcome)

    @override
    def fail(self, request: AudioRequest, failure: Failure) -> None:
        if failure in ("failed", "unreadable"):
            self.counts[failure] += 1
            self._queue.failed(request, self.clock.wall_us())
        elif failure != "no_model":  # that pauses all cameras; neither skips audio
            self._queue.postpone(request, self.clock.wall_us())

    async def _analyse(self, request: AudioRequest) -> AudioOutcome | None:
        """Fetch and analyse footage. Returns None if no new footage has arrived."""
        key = request.audio_range.key
        lead_us = STORED_LEAD_US if request.is_stored else LEAD_US
        since_us, upto_us = request.from_us - lead_us, request.to_us + LATE_US
        footage = await read_footage(self.footage, key, since_us, upto_us, TIMEOUT_S)
        to_us = request.to_us
        if not request.last:  # stop where footage ends, as more may arrive
            arrived_us = max((p.wall_us + p.duration_us for _, p in footage), default=0)
            to_us = min(to_us, max(arrived_us, self.clock.wall_us() - MAX_ARRIVAL_DELAY_US))
        if to_us <= request.from_us:
            return None
        return await self.compute(
            self.workers,
            AudioTask(
                key=key,
                from_us=request.from_us,
                to_us=to_us,
                last=request.last,
                floor_db=request.floor_db,
                footage=footage,
                language=self.language,
                is_stored=request.is_stored,
                lasting=request.lasting | self.lasting_sounds(key, request.from_us),
            ),
        )

    async def _save(self, request: AudioRequest, outcome: AudioOutcome) -> None:
        """Store events with the progress. Progress over silence is stored later."""
        if not (outcome.transcripts or outcome.sounds) or await self._save_contributions(
            request, outcome
        ):
            self._queue.complete(
                request, outcome.until_us, loud=outcome.loud, floor_db=outcome.floor_db
            )
            if "speech" not in outcome.spent_us:
                self._queue.repeat_turn(request)

    async def _save_contributions(self, request: AudioRequest, outcome: AudioOutcome) -> bool:
        """Store transcripts and sounds.

        Returns:
            False if the range must be analysed again, or another process has analysed it.
        """
        audio_range = request.audio_range
        speech = tuple(_speech_contribution(audio_range.key, each) for each in outcome.transcripts)
        sounds = self._sound_events.contributions(audio_range.key, outcome.sounds)
        model = self.find_model() if speech or sounds else ""
        storing = self.sink.save_transcript(
            audio_range.key,
            audio_range.start_us,
            request.from_us,
            outcome.until_us,
            tuple(replace(each, found_by=model) for each in (*speech, *sounds)),
        )
        try:
            is_new = await self._retry.attempt(_DATABASE, storing)
        except ResultRejected as error:
            if request.is_stored:
                raise
            self._reject(audio_range.key, error)
            return True
        if is_new is FAILED:
            self._queue.postpone(request, self.clock.wall_us())
            return False
        if not is_new:
            # Another process has analysed this audio. The next window loads the progress again.
            self.counts["overtaken"] += 1
            self._queue.drop(audio_range.key)
            return False
        self.counts["said"] += len(speech)
        self.counts["foreign"] += sum(not each.text for each in speech)
        self.counts["sounds"] += len(sounds)
        self._sound_events.mark_saved(audio_range.key, sounds)
        audio_range.saved_us = outcome.until_us
        return True

    def _reject(self, key: CameraKey, error: ResultRejected) -> None:
        self.counts["refused"] += 1
        self._rejected_us[key] = self.clock.monotonic_us()
        _log.warning("camera %s: audio results were not stored: %s", key, error)


def _speech_contribution(key: CameraKey, speech: Transcript) -> Contribution:
    id_ = event_id(key, speech.from_us, 0, SPEECH)
    return audio_contribution(speech, id_, SPEECH, speech.text)
