"""Kafka output: an idempotent producer with acks=all and the key `tenant/camera`.

librdkafka has its own threads and blocking calls, so one thread makes all calls. A producer that
failed to deliver a batch is closed with its queue. Records it had sent may still arrive, and again
with the next producer. So a record can appear twice, or an old version of an event after a newer
one. The version with the greatest `changed` is valid.
"""

import asyncio
import json
import logging
import os
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Self
from urllib.parse import urlsplit

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from kilocam.alerts.outputs.errors import OutputRefused, OutputUnavailable
from kilocam.alerts.outputs.interfaces import SCHEMA, VERSION, OutgoingEvent
from kilocam.core.settings import StreamSettings

DELIVERY_S = 30.0
MAX_ANSWER_BYTES = 16_000_000
"""The list of all topics of a large cluster has some MB."""
_POLL_S = 0.1
_PROBE_S = 10.0
_HEADERS: list[tuple[str, str | bytes | None]] = [
    ("schema", SCHEMA),
    ("version", str(VERSION)),
    ("content-type", "application/json"),
]
_PERMANENT_ERRORS = frozenset(
    (
        KafkaError.MSG_SIZE_TOO_LARGE,
        KafkaError.RECORD_LIST_TOO_LARGE,
        KafkaError.INVALID_MSG,
        KafkaError.INVALID_RECORD,
    )
)


class KafkaOutput:
    """Delivers to a Kafka topic."""

    max_batch = 500
    poll_s = 1.0

    def __init__(self, stream: StreamSettings, *, delivery_s: float = DELIVERY_S) -> None:
        parts = urlsplit(stream.url)
        self._topic = parts.path.removeprefix("/")
        self._name = stream.name
        self._shown = f"kafka topic {self._topic} at {parts.netloc}"
        self._config: dict[str, str | int | float | bool] = {
            "bootstrap.servers": parts.netloc,
            "client.id": f"kilocam-{stream.name}",
            "enable.idempotence": True,  # which demands acks=all and keeps order over retries
            "acks": "all",
            "delivery.timeout.ms": int(delivery_s * 1000),
            "receive.message.max.bytes": MAX_ANSWER_BYTES,
            "linger.ms": 5,
            "compression.type": "lz4",
            "log_level": 2,  # we log connection failures ourselves, once
            "security.protocol": "ssl" if parts.scheme == "kafkas" else "plaintext",
        }
        # By itself, librdkafka looks for authorities only in the usual places.
        if parts.scheme == "kafkas" and (authorities := os.environ.get("SSL_CERT_FILE")):
            self._config["ssl.ca.location"] = authorities
        if stream.user:
            self._config |= {
                "security.protocol": "sasl_ssl",
                "sasl.mechanism": stream.sasl_mechanism or "PLAIN",
                "sasl.username": stream.user,
                "sasl.password": stream.secret,
            }
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=f"kafka-{stream.name}")
        self._producer: Producer | None = None
        self._delivery_s = delivery_s
        self._leaving = threading.Event()
        self._noted = ""
        """The name of the last error that librdkafka reported, such as `_AUTHENTICATION`."""

    async def __aenter__(self) -> Self:
        """Do nothing yet: the producer is created with the first batch."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Drop unfinished deliveries; their cursor has not moved."""
        self._leaving.set()
        self._thread.submit(self._discard)
        self._thread.shutdown(wait=False)

    async def probe(self) -> str:
        """Test the connection by listing all topics; asking for the one topic could create it."""
        return await asyncio.get_running_loop().run_in_executor(self._thread, self._probe)

    def _probe(self) -> str:
        try:
            producer = self._open_producer()
        except KafkaException as error:  # SSL_CERT_FILE cannot be read
            raise OutputUnavailable(f"{self._shown}: {error.args[0].str()}") from None
        try:
            topics = producer.list_topics(timeout=min(_PROBE_S, self._delivery_s)).topics
        except KafkaException as error:
            producer.poll(0)  # reports the reason
            raise OutputUnavailable(
                f"{self._shown}: {self._noted or error.args[0].name()}"
            ) from None
        if self._topic in topics:
            return f"{self._shown} exists"
        return f"{self._shown} is not listed: create it, unless the brokers create topics"

    async def idle(self) -> None:
        """Do nothing, because Kafka needs no keep-alive."""

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Send events, and return once the brokers have acknowledged all of them."""
        del after
        values = [
            (f"{item.tenant}/{item.camera}".encode(), json.dumps(dict(item.body)).encode())
            for item in items
        ]
        await asyncio.get_running_loop().run_in_executor(self._thread, self._deliver, values)

    def _open_producer(self) -> Producer:
        if self._producer is None:
            self._producer = Producer(
                self._config,
                logger=logging.getLogger(f"{__name__}.{self._name}"),
                error_cb=self._note,
            )
        return self._producer

    def _deliver(self, values: Sequence[tuple[bytes, bytes]]) -> None:
        producer = self._open_producer()
        self._noted = ""
        results: list[KafkaError | None] = []

        def on_delivery(error: KafkaError | None, _: Message) -> None:
            results.append(error)

        try:
            for key, value in values:
                producer.produce(
                    self._topic, key=key, value=value, headers=_HEADERS, on_delivery=on_delivery
                )
            until = time.monotonic() + self._delivery_s
            while (
                len(results) < len(values)
                and time.monotonic() < until
                and not self._leaving.is_set()
            ):
                producer.poll(_POLL_S)
        except KafkaException as error:
            self._discard()
            raise self._error(error.args[0]) from None
        if len(results) < len(values):
            self._discard()
            text = f"{self._shown} does not acknowledge within {self._delivery_s:g} s"
            raise OutputUnavailable(f"{text} ({self._noted})" if self._noted else text)
        failed = [error for error in results if error is not None]
        if failed:
            self._discard()
            # Permanent errors come first: the rest is delivered again either way.
            raise self._error(next((e for e in failed if e.code() in _PERMANENT_ERRORS), failed[0]))

    def _note(self, error: KafkaError) -> None:
        if error.code() != KafkaError._ALL_BROKERS_DOWN:  # follows the actual reason
            self._noted = error.name()

    def _discard(self) -> None:
        """Close the producer after a failed batch; runs in the producer's thread."""
        producer, self._producer = self._producer, None
        if producer is not None:
            producer.purge()
            producer.poll(0)

    def _error(self, error: KafkaError) -> OutputUnavailable | OutputRefused:
        kind = OutputRefused if error.code() in _PERMANENT_ERRORS else OutputUnavailable
        return kind(f"{self._shown}: {error.name()}")
