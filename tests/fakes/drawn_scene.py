"""A camera that shows drawn patches on a yard, and a detector that finds what it is told."""

from dataclasses import dataclass, field

import numpy as np

from kilocam.analysis.detection.corrections import CameraCorrections
from kilocam.analysis.detection.filtered_events import FilteringTracker
from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH
from kilocam.analysis.detection.picture_analysis import PictureAnalysis, PictureOptions
from kilocam.analysis.detection.stage_counter import StageCounter
from kilocam.core import CameraKey, Detection
from kilocam.core.types.object_filters import NO_FILTERS, ObjectFilters

STEP_US = 250_000
YARD = np.random.default_rng(1).integers(100, 120, (HEIGHT, WIDTH)).astype(np.uint8)
INPUT = (384, 216)


@dataclass(frozen=True)
class Patch:
    """A thing at a column, in cells. With a label, the detector finds it."""

    x: float
    label: str = ""
    score: float = 0.0
    y: int = 20
    w: int = 5
    h: int = 16
    seed: int = 2
    colour: tuple[float, float, float] = (1.0, 0.5, 0.5)
    is_drawn: bool = True
    is_guess: bool = False
    light: float = 0.0
    """Instead of hiding the ground, it multiplies its brightness."""
    blur: int = 0
    """It is a bright spot without an outline, which fades over so many cells."""

    @property
    def cells(self):
        left = round(self.x)
        return slice(self.y, self.y + self.h), slice(max(0, left), max(0, left + self.w))

    @property
    def box(self):
        left, right = max(0, round(self.x)), min(WIDTH, round(self.x) + self.w)
        return (left / WIDTH, self.y / HEIGHT, (right - left) / WIDTH, self.h / HEIGHT)


@dataclass
class _Picture:
    at_us: int
    cells: np.ndarray
    colours: np.ndarray
    width: int = 640
    height: int = 360

    def grey(self, _width, _height):
        return self.cells

    def rgb(self, width, height):
        rows, columns = np.arange(height) * HEIGHT // height, np.arange(width) * WIDTH // width
        return self.colours[rows][:, columns]


@dataclass
class _Detector:
    patches: tuple[Patch, ...] = ()
    runs: int = 0

    def input_size(self, _width, _height):
        return INPUT

    def detect(self, pixels, aspect, at_us):
        return [e for e in self.detect_with_guesses(pixels, aspect, at_us) if not e.is_guess]

    def detect_with_guesses(self, pixels, _aspect, at_us):
        if pixels.shape[1] != INPUT[0]:
            return []
        self.runs += 1
        return [
            Detection(label=e.label, score=e.score, box=e.box, at_us=at_us, is_guess=e.is_guess)
            for e in sorted(self.patches, key=lambda each: -each.score)
            if e.label
        ]


@dataclass
class DrawnCamera:
    """Analyses four pictures a second."""

    labels: frozenset[str] | None = None
    filters: ObjectFilters = NO_FILTERS
    is_infra_red: bool = False
    lines: tuple = ()
    at_us: int = 1_000_000_000
    detector: _Detector = field(default_factory=_Detector)
    events: dict = field(default_factory=dict)
    """The last contribution to each event that would notify, or that is an unknown thing."""
    verdicts: set = field(default_factory=set)
    pictures: list = field(default_factory=list)

    def __post_init__(self):
        self._tracker = FilteringTracker(CameraKey("default", "yard"), filters=self.filters)
        self._analysis = PictureAnalysis(
            self.detector,
            self._tracker,
            None,
            StageCounter(lambda: 0, {}),
            PictureOptions(
                labels=self.labels, had_change=True, corrections=CameraCorrections(lines=self.lines)
            ),
        )

    @property
    def classes(self):
        return sorted(each.label for each in self.events.values())

    def show(self, *patches, seconds=0.25):
        for _ in range(round(seconds * 1e6 / STEP_US)):
            if is_first := self.at_us % 2_000_000 == 0:
                self._tracker.begin_window(self.at_us)
            self.detector.patches = patches
            self._analysis.analyse(
                self._draw(patches), is_first=is_first, must_detect=self.at_us % 10_000_000 == 0
            )
            pictures = self._tracker.explain(self._analysis.take_analysed())
            self.pictures += pictures
            self.verdicts |= {b.verdict for p in pictures for b in p.boxes}
            for each in self._tracker.findings():
                if each.label == "person" or not each.still or each.event_id in self.events:
                    self.events[each.event_id] = each
            self.at_us += STEP_US

    def _draw(self, patches):
        grey, tint = YARD.astype(np.float32), np.ones((HEIGHT, WIDTH, 3))
        tint *= 1 if self.is_infra_red else (0.6, 1.0, 0.5)
        for each in (each for each in patches if each.is_drawn):
            if each.blur:
                rows, columns = np.ogrid[:HEIGHT, :WIDTH]
                away = np.hypot(rows - each.y - each.h / 2, columns - each.x - each.w / 2)
                grey += (250 - grey) * np.clip((each.w / 2 + 2 - away) / each.blur, 0, 1)
                continue
            if each.light:
                grey[each.cells] *= each.light
                continue
            pattern = np.random.default_rng(each.seed).integers(150, 250, (each.h, each.w))
            cut = max(0, -round(each.x))
            grey[each.cells] = pattern[:, cut : cut + grey[each.cells].shape[1]]
            tint[each.cells] = 1 if self.is_infra_red else each.colour
        cells = grey.clip(0, 255).astype(np.uint8)
        return _Picture(self.at_us, cells, (cells[..., np.newaxis] * tint).astype(np.uint8))
