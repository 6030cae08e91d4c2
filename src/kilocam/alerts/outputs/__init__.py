"""Outputs: deliver events to Kafka, webhooks, MQTT and Parquet files.

Owns: a durable cursor for each output, delivery in order and at least once, retries, dead letters,
and one class for each kind of output, the only users of its client library.
Never does: delay other outputs when a receiver is unavailable; read events outside
`sources.py`.
Start reading at: `delivery.py`. `output_config.py` imports the output classes when needed, since
each loads a client library.
"""

from kilocam.alerts.outputs.cursors import (
    OutputCursorStore,
    OutputDeadLetter,
    OutputState,
    OutputStatus,
    OutputStatusReader,
    cursor_name,
)
from kilocam.alerts.outputs.delivery import Delivery
from kilocam.alerts.outputs.errors import OutputNotFound, OutputStatusUnavailable, OutputUnavailable
from kilocam.alerts.outputs.interfaces import ChangeSource, OutgoingBatch, OutgoingEvent, Output
from kilocam.alerts.outputs.output_config import check_outputs, create_output
from kilocam.alerts.outputs.state_writer import OutputStateWriter

__all__ = [
    "ChangeSource",
    "Delivery",
    "OutgoingBatch",
    "OutgoingEvent",
    "Output",
    "OutputCursorStore",
    "OutputDeadLetter",
    "OutputNotFound",
    "OutputState",
    "OutputStateWriter",
    "OutputStatus",
    "OutputStatusReader",
    "OutputStatusUnavailable",
    "OutputUnavailable",
    "check_outputs",
    "create_output",
    "cursor_name",
]
