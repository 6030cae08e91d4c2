"""Deletes stored messages of a stream earlier than its limits of age and size would."""

from collections.abc import Callable
from contextlib import suppress

from nats.js.errors import APIError, NotFoundError
from nats.js.manager import JetStreamManager

from kilocam.core.bus.connection import BusConnection, map_nats_errors


async def erase_stored_messages(
    connection: BusConnection, stream: str, subject: str, is_erased: Callable[[bytes], bool]
) -> None:
    """Delete each stored message of a subject whose body `is_erased`; the server overwrites it."""
    with map_nats_errors(connection.target.redacted_url), suppress(NotFoundError):
        manager = JetStreamManager(connection.session().client)
        sequence, last = 0, (await manager.stream_info(stream)).state.last_seq
        while sequence < last:
            # Not `direct`: a replica that lags would answer that there is no further message.
            message = await manager.get_msg(stream, sequence + 1, subject=subject, next=True)
            sequence = message.seq or last
            if is_erased(message.data or b""):
                await _delete(manager, stream, sequence)


async def purge_old_messages(connection: BusConnection, stream: str, before_us: int) -> None:
    """Delete all messages of a stream that were stored before a time.

    The first message to keep is found by binary search, because NATS before 2.11 cannot look up a
    time.
    """
    with map_nats_errors(connection.target.redacted_url), suppress(NotFoundError):
        manager = JetStreamManager(connection.session().client)
        state = (await manager.stream_info(stream)).state
        first_kept, high = state.first_seq, state.last_seq + 1
        while first_kept < high:
            middle = (first_kept + high) // 2
            if await _is_older(manager, stream, middle, before_us):
                first_kept = middle + 1
            else:
                high = middle
        if first_kept > max(1, state.first_seq):
            await manager.purge_stream(stream, seq=first_kept)


async def _is_older(manager: JetStreamManager, stream: str, sequence: int, before_us: int) -> bool:
    """Whether the first message at or after a sequence number was stored before a time.

    The message with that very number may have been erased.
    """
    with suppress(NotFoundError):
        message = await manager.get_msg(stream, sequence, subject=">", next=True)
        return message.time is not None and message.time.timestamp() * 1e6 < before_us
    return False


async def _delete(manager: JetStreamManager, stream: str, sequence: int) -> None:
    try:
        await manager.delete_msg(stream, sequence)
    except APIError:
        with suppress(NotFoundError):  # it has expired, or another erasure was faster
            await manager.get_msg(stream, sequence)
            raise
