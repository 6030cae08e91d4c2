"""Finds out without a login whether a port speaks RTSP, and what its server calls itself."""

import asyncio
import contextlib

from kilocam.cameras.ingest.connect import TcpDialler

_WAIT_S = 3.0
_MAX_BYTES = 16_384


async def read_greeting(host: str, port: int) -> str | None:
    """The answer to a DESCRIBE, with Server header and realm; None if it is not RTSP."""
    request = (
        f"DESCRIBE rtsp://{host}:{port}/ RTSP/1.0\r\nCSeq: 1\r\nUser-Agent: Kilocam\r\n"
        "Accept: application/sdp\r\n\r\n"
    )
    loop, answer = asyncio.get_running_loop(), b""
    with contextlib.suppress(OSError, UnicodeError):  # a timeout, too; a name that is too long
        async with asyncio.timeout(_WAIT_S):
            with await TcpDialler().dial((host.strip("[]"), port)) as connection:
                await loop.sock_sendall(connection, request.encode())
                while len(answer) < _MAX_BYTES and b"\n\n" not in answer.replace(b"\r", b""):
                    if not (data := await loop.sock_recv(connection, _MAX_BYTES)):
                        break
                    answer += data
    return answer.decode("latin-1") if answer.lstrip().startswith(b"RTSP/") else None
