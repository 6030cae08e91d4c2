"""The server's end of RTSP in HTTP and in WebSocket, without input or output."""

import base64
import re

_COOKIE = re.compile(rb"(?im)^x-sessioncookie *: *(\S+)")
_UPGRADE = re.compile(rb"(?im)^upgrade *: *websocket")
_QUANTA = re.compile(rb"[^=]+=*")
_NOT_BASE64 = re.compile(rb"[^A-Za-z0-9+/=]")
REFUSAL = b"HTTP/1.0 400 Bad Request\r\nConnection: close\r\n\r\n"


def session_cookie(head: bytes) -> bytes:
    """The word that pairs the two connections of an HTTP tunnel; empty without one."""
    found = _COOKIE.search(head)
    return found[1] if found else b""


def is_websocket(head: bytes) -> bool:
    """Whether a request asks for a WebSocket."""
    return _UPGRADE.search(head) is not None


class HttpConnection:
    """Either connection of an HTTP tunnel: the GET sends as it is, the POST receives Base64."""

    ANSWER = (
        b"HTTP/1.0 200 OK\r\nConnection: close\r\nCache-Control: no-store\r\n"
        b"Content-Type: application/x-rtsp-tunnelled\r\n\r\n"
    )

    def __init__(self) -> None:
        self._tail = b""

    def decode(self, data: bytes) -> tuple[bytes, bytes]:
        """The RTSP in received bytes, and no reply. Each request has padding of its own."""
        text = self._tail + _NOT_BASE64.sub(b"", data)
        end = len(text) - len(text) % 4
        self._tail = text[end:]
        return b"".join(map(base64.b64decode, _QUANTA.findall(text, 0, end))), b""

    def encode(self, data: bytes) -> bytes:
        """The bytes to send for some RTSP."""
        return data


class WebSocketConnection:
    """A WebSocket with ONVIF's subprotocol; the first data to decode is the request."""

    def __init__(self) -> None:
        from websockets.server import ServerProtocol
        from websockets.typing import Subprotocol

        self._protocol = ServerProtocol(subprotocols=[Subprotocol("rtsp.onvif.org")])

    def decode(self, data: bytes) -> tuple[bytes, bytes]:
        """The RTSP in received bytes, and the WebSocket's own reply."""
        from websockets.frames import DATA_OPCODES, Frame
        from websockets.http11 import Request
        from websockets.protocol import State

        protocol, received = self._protocol, b""
        protocol.receive_data(data)
        for event in protocol.events_received():
            if isinstance(event, Request):
                protocol.send_response(protocol.accept(event))
            elif isinstance(event, Frame) and event.opcode in DATA_OPCODES:
                received += event.data
        if protocol.state is not State.OPEN:
            raise ValueError("the WebSocket is closed")
        return received, b"".join(protocol.data_to_send())

    def encode(self, data: bytes) -> bytes:
        """The bytes to send for some RTSP."""
        self._protocol.send_binary(data)
        return b"".join(self._protocol.data_to_send())
