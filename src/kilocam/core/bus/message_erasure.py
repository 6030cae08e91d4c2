"""Deletes single messages of a stream."""

from collections.abc import Callable
from contextlib import suppress

from nats.js.errors import APIError, NotFoundError
from nats.js.manager import JetStreamManager

from kilocam.core.bus.connection import BusConnection, map_nats_errors


async def erase_stored_messages(
    connection: BusConnection, stream: str, subject: str, is_erased: Callable[[bytes], bool]
) -> None:
    """Go through the present messages of a subject; the server overwrites the chosen ones."""
    with map_nats_errors(connection.target.redacted_url), suppress(NotFoundError):
        manager = JetStreamManager(connection.session().client)
        sequence, last = 0, (await manager.stream_info(stream)).state.last_seq
        while sequence < last:
            # Not `direct`: a replica that lags would answer that there is no further message.
            message = await manager.get_msg(stream, sequence + 1, subject=subject, next=True)
            sequence = message.seq or last
            if is_erased(message.data or b""):
                await _delete(manager, stream, sequence)


async def _delete(manager: JetStreamManager, stream: str, sequence: int) -> None:
    try:
        await manager.delete_msg(stream, sequence)
    except APIError:
        with suppress(NotFoundError):  # it has expired, or another erasure was faster
            await manager.get_msg(stream, sequence)
            raise
