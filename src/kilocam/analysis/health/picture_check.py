"""Finds the faults of one camera in its analysed pictures. Pure: callers pass the time in.

A picture is compared with the camera's usual view: the directions of its edges, which light changes
little, and its sharpness. A dark picture that still shows the usual edges is a night, not a fault.
"""

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.detection.pixel_blocks import PixelBlocks
from kilocam.analysis.health.features import (
    Edges,
    SceneFeatures,
    compare_edges,
    measure_scene,
    strongest_contrast,
)
from kilocam.analysis.health.frozen_picture import FrozenPictureCheck
from kilocam.analysis.health.scene_view import ALIKE, SETTLED_US, SceneView, pack_view, unpack_view
from kilocam.core import SECOND_US, CameraKey
from kilocam.events.kinds.reported_events import FaultLabel, FaultVerdict

MIN_INTERVAL_US = 3_500_000
"""A busy camera is analysed more often than its health needs."""
_MAX_PAUSE_US = 120 * SECOND_US
_BEGIN_AND_END_US: dict[FaultLabel, tuple[int, int]] = {
    "frozen": (0, 0),
    "black": (15 * SECOND_US, 10 * SECOND_US),
    "covered": (15 * SECOND_US, 10 * SECOND_US),
    "moved": (40 * SECOND_US, 10 * SECOND_US),
    "out_of_focus": (60 * SECOND_US, 20 * SECOND_US),
}
"""How long a fault must be seen before it is reported, and be gone before it ends."""
_TEXTS: dict[FaultLabel, str] = {
    "frozen": "the same picture is repeated",
    "black": "nothing is visible",
    "covered": "something blocks the lens",
    "moved": "the view has shifted",
    "out_of_focus": "the picture is blurred",
}
_DARK = 25.0
"""Grey levels. A blank picture below it is black, above it covered."""
_BLANK_DETAIL, _BLANK_DETAIL_SHARE = 2.5, 0.025
"""A picture is blank with less detail than this, in grey levels or as a share of its brightness."""
_LOST_DETAIL = 0.15
"""A picture is also blank with less than this share of the usual detail, in the same light."""
_RECOGNISED = 0.17
"""Likeness of edges. That of unrelated views is 0 with a deviation of about 0.04."""
_BLURRED, _SHARP = 0.55, 0.75
_ACCEPT_VIEW_US = 600 * SECOND_US
"""After this time, the view of a moved camera is its usual one."""
_SAVE_VIEW_US = 600 * SECOND_US


class PictureCheck:
    """Follows one camera; about 25 kB. `saved` is from `take_view` of an earlier check."""

    def __init__(self, key: CameraKey, saved: bytes = b"") -> None:
        self._key = key
        self._at_us = 0
        self._frozen = FrozenPictureCheck()
        self._usual: SceneView | None = None
        self._other: SceneView | None = None
        """The view since the usual one was last recognised."""
        self._recognised_us = 0
        """When the usual view was last recognised, or else when the first picture came."""
        self._dark_edges: Edges | None = None
        self._seen: dict[FaultLabel, tuple[bool, int]] = {}
        """Whether the last pictures showed a fault, and since when."""
        self.verdicts: dict[FaultLabel, FaultVerdict] = {}
        """The last verdicts; none for a fault of which nothing is known yet."""
        self._taken: tuple[tuple[int, int], int] = (0, 0), 0
        """The starts of the view and of its blur that `take_view` gave last, and when."""
        if found := unpack_view(saved):
            self._usual, blurred_us = found
            if blurred_us:
                self._set_verdict("out_of_focus", blurred_us, is_present=True)

    def observe(
        self, at_us: int, gop_us: int, grey: Grey, blocks: PixelBlocks | None
    ) -> list[FaultVerdict]:
        """Take a picture; returns the verdicts that have changed."""
        elapsed_us = at_us - self._at_us
        if 0 <= elapsed_us < MIN_INTERVAL_US:
            self._check_frozen(at_us, gop_us, grey, blocks)  # any change proves that it is not
            return []
        if not 0 < elapsed_us <= _MAX_PAUSE_US:  # an outage, or the clock was set back
            self._seen, self._frozen, self._other = {}, FrozenPictureCheck(), None
            elapsed_us = MIN_INTERVAL_US
            if self._usual is not None:
                self._usual.since_us = min(self._usual.since_us, at_us)
        self._at_us = at_us
        scene = measure_scene(grey)
        likeness = compare_edges(self._usual.edges, scene.edges) if self._usual else 0.0
        if likeness >= _RECOGNISED or not self._recognised_us:
            self._recognised_us = at_us
        if self._is_blank(scene, likeness):
            self._check_blank(scene, likeness)
        else:
            self._note("black", is_present=False)
            self._note("covered", is_present=False)
            self._check_view(scene, likeness, blocks, elapsed_us)
        self._check_frozen(at_us, gop_us, grey, blocks)
        return self._decide()

    @property
    def is_undecided(self) -> bool:
        """Whether a fault may be beginning, lasting or ending, which only more pictures tell."""
        has_fault = any(each.is_present for each in self.verdicts.values())
        has_sign = any(is_present for is_present, _ in self._seen.values())
        return has_fault or has_sign or self._frozen.has_hints

    def take_view(self) -> bytes | None:
        """The usual view, if it has changed enough to be saved again."""
        if self._usual is None or not self._usual.is_settled(self._at_us):
            return None
        if self._other is not None:  # saved now, it would count as a view from after any turn
            return None
        blur = self.verdicts.get("out_of_focus")
        starts = self._usual.since_us, blur.since_us if blur and blur.is_present else 0
        if starts == self._taken[0] and abs(self._at_us - self._taken[1]) < _SAVE_VIEW_US:
            return None
        self._taken = starts, self._at_us
        return pack_view(self._usual, starts[1])

    def forget_view(self) -> None:
        """Learn the view anew, because the camera was turned on purpose."""
        self._usual = self._other = None
        self._recognised_us = 0
        for label in ("moved", "covered", "out_of_focus"):
            self._seen.pop(label, None)
            self.verdicts.pop(label, None)

    def _shows(self, label: FaultLabel) -> bool:
        return label in self._seen and self._seen[label][0]

    def _check_frozen(
        self, at_us: int, gop_us: int, grey: Grey, blocks: PixelBlocks | None
    ) -> None:
        if self._shows("black") or self._shows("covered"):
            self._frozen = FrozenPictureCheck()
            self._note("frozen", is_present=False)
        elif blocks and (frozen := self._frozen.observe(at_us, gop_us, grey, blocks)):
            self._seen["frozen"] = frozen

    def _is_blank(self, scene: SceneFeatures, likeness: float) -> bool:
        # Noise near the limit must not interrupt a fault that has begun.
        detail = scene.detail / (1.5 if self._shows("black") or self._shows("covered") else 1)
        if detail < max(_BLANK_DETAIL, _BLANK_DETAIL_SHARE * scene.brightness):
            return True
        usual = self._usual
        if usual is None or likeness >= _RECOGNISED or not usual.is_settled(self._at_us):
            return False
        expected = usual.detail * min(1.0, (scene.brightness + _DARK) / (usual.brightness + _DARK))
        return detail < _LOST_DETAIL * expected

    def _check_blank(self, scene: SceneFeatures, likeness: float) -> None:
        is_dark = scene.brightness < _DARK
        before, self._dark_edges = self._dark_edges, scene.edges if is_dark else None
        self._other = None
        self._seen.pop("moved", None)
        self._seen.pop("out_of_focus", None)
        has_lamp = is_dark and scene.peak > scene.brightness + _DARK
        if likeness >= _RECOGNISED or has_lamp:
            self._note("black", is_present=False)
            self._note("covered", is_present=False)
        elif self._usual is None and is_dark and _repeats_edges(before, scene):
            self._seen.pop("black", None)  # it may be a night, and the day is not known
        else:
            # A cover near the limit of darkness is one fault, not two in turn.
            is_black = self._shows("black") and scene.brightness < 2 * _DARK
            is_covered = self._shows("covered") and scene.brightness > _DARK / 2
            is_black = is_black or (is_dark and not is_covered)
            self._note("black", is_present=is_black)
            self._note("covered", is_present=not is_black)

    def _check_view(
        self, scene: SceneFeatures, likeness: float, blocks: PixelBlocks | None, elapsed_us: int
    ) -> None:
        usual, at_us = self._usual, self._at_us
        if usual is None:
            self._usual = SceneView.of(scene, at_us)
        elif likeness >= _RECOGNISED or not usual.is_settled(at_us):
            self._other = None
            self._note("moved", is_present=False)
            rate = usual.rate(at_us, elapsed_us)
            if blocks is None or not self._check_focus(usual, scene, blocks, rate):
                usual.learn(scene, likeness, rate)
        else:
            self._seen.pop("out_of_focus", None)
            self._check_other_view(usual, scene, elapsed_us)

    def _check_other_view(self, usual: SceneView, scene: SceneFeatures, elapsed_us: int) -> None:
        other, at_us = self._other, self._at_us
        likeness = compare_edges(other.edges, scene.edges) if other else 0.0
        if other is None or likeness < ALIKE:
            other = self._other = SceneView.of(scene, at_us)
            self._seen.pop("moved", None)
        else:
            other.learn(scene, likeness, other.rate(at_us, elapsed_us))
        is_moved = usual.has_light_of(scene)
        if at_us - other.since_us >= (_ACCEPT_VIEW_US if is_moved else SETTLED_US):
            self._usual, self._other = other, None
        elif is_moved:
            self._note("moved", is_present=True)

    def _check_focus(
        self, usual: SceneView, scene: SceneFeatures, blocks: PixelBlocks, rate: float
    ) -> bool:
        """Whether the picture is blurred. Fog and dusk lower the spread as much as the contrast."""
        sharpness = strongest_contrast(blocks.contrasts) / max(scene.spread, 1.0)
        was_blurred = self._shows("out_of_focus")
        if "out_of_focus" not in self._seen and "out_of_focus" in self.verdicts:  # after a pause
            was_blurred = self.verdicts["out_of_focus"].is_present
        if usual.size != blocks.size or not usual.has_light_of(scene):
            self._seen.pop("out_of_focus", None)
            usual.sharpness, usual.size = sharpness, blocks.size
            return False
        is_blurred = (
            sharpness < (_SHARP if was_blurred else _BLURRED) * usual.sharpness
            and usual.is_settled(self._at_us)
            and (was_blurred or scene.spread < 1.25 * usual.spread)  # else a lamp was switched on
        )
        self._note("out_of_focus", is_present=is_blurred)
        if not is_blurred:
            usual.sharpness += rate * (sharpness - usual.sharpness)
        return is_blurred

    def _note(self, label: FaultLabel, *, is_present: bool) -> None:
        if label not in self._seen or self._seen[label][0] != is_present:
            self._seen[label] = is_present, self._at_us

    def _decide(self) -> list[FaultVerdict]:
        changed = []
        for label, (is_present, since_us) in self._seen.items():
            known = self.verdicts.get(label)
            if known is not None and known.is_present == is_present:
                continue
            if self._at_us - since_us >= _BEGIN_AND_END_US[label][not is_present]:
                changed.append(self._set_verdict(label, since_us, is_present=is_present))
        return changed

    def _set_verdict(self, label: FaultLabel, since_us: int, *, is_present: bool) -> FaultVerdict:
        self.verdicts[label] = FaultVerdict(
            key=self._key,
            label=label,
            is_present=is_present,
            since_us=since_us,
            at_us=self._at_us,
            text=_TEXTS[label],
            view_since_us=self._usual.since_us if self._usual else 0,
            recognised_us=self._recognised_us,
        )
        return self.verdicts[label]


def _repeats_edges(before: Edges | None, scene: SceneFeatures) -> bool:
    return before is None or compare_edges(before, scene.edges) >= 2 * _RECOGNISED
