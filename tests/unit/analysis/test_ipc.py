"""Values arrive in a worker as they were sent."""

import io
from dataclasses import FrozenInstanceError

import pytest

from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.analysis.workers.ipc import TaskDone, WorkerReady, encode, read_tasks
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import Window
from kilocam.events.kinds.analysed_pictures import AnalysedPicture

WINDOW = Window(tenant="default", camera="gate", start_us=1, end_us=2)
TASK = AnalysisTask(
    key=WINDOW.key, window=WINDOW, previous=None, is_complete=False, state=DetectionState()
)


def sent(*values):
    return read_tasks(io.BytesIO(encode(list(values))))


@pytest.mark.parametrize(
    "value", [TASK, TaskDone(outcome=(1, 2)), WorkerReady(), AnalysedPicture(5), Effort.HIGH]
)
def test_value_keeps_its_class_and_content(value):
    (arrived,) = sent(value)
    assert (type(arrived), arrived, repr(arrived)) == (type(value), value, repr(value))


def test_dataclass_stays_frozen_and_shared():
    task, window = sent(TASK, WINDOW)
    assert task.window is window
    assert task.effort is TASK.effort
    with pytest.raises(FrozenInstanceError):
        window.camera = "yard"
