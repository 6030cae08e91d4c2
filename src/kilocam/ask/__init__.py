"""Answers questions in plain words, with citations and with what is missing behind them.

Owns: the grammar that makes a plan of a sentence, running the plan, the wording of answers, and the
tools and the loop of a connected language model.
Never does: HTTP; SQL; read anything but the data of the caller; show a model's words unchecked.
`reads` is the interface to that data; `sites` has its implementation across regions.
Start reading at: `service.py`, then `question_reader.py`, `planner.py` and `conversation/loop.py`.
"""

from kilocam.ask.alert_conditions import AlertReading
from kilocam.ask.caller_data import CallerData, OpenData, ToolRefused, TooManyCalls
from kilocam.ask.conversation.loop import ConnectedModel
from kilocam.ask.public_plan import Plan
from kilocam.ask.reading.rewording import RewordingModel
from kilocam.ask.reads.types import (
    PAGE_SIZE,
    AnalysisCoverage,
    CameraRule,
    CameraState,
    RecordedFootage,
)
from kilocam.ask.service import AskService
from kilocam.ask.types import (
    BUILT_IN,
    CameraCoverage,
    Citation,
    CoverageGap,
    CurrentPicture,
    Question,
    Reply,
    ReportStep,
    Step,
)

__all__ = [
    "BUILT_IN",
    "PAGE_SIZE",
    "AlertReading",
    "AnalysisCoverage",
    "AskService",
    "CallerData",
    "CameraCoverage",
    "CameraRule",
    "CameraState",
    "Citation",
    "ConnectedModel",
    "CoverageGap",
    "CurrentPicture",
    "OpenData",
    "Plan",
    "Question",
    "RecordedFootage",
    "Reply",
    "ReportStep",
    "RewordingModel",
    "Step",
    "TooManyCalls",
    "ToolRefused",
]
