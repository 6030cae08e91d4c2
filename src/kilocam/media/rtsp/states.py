"""Transition tables of the client's and the server's states.

The diagrams in the documentation are drawn from them. A table maps (state, input) to the next
state. An input without entry is a programming error in the client and a 455 response in the server.
"""

from enum import StrEnum
from typing import Final


class ClientState(StrEnum):
    """State of a handshake."""

    IDLE = "idle"
    OPTIONS = "options"
    DESCRIBE = "describe"
    SETUP = "setup"
    PLAY = "play"
    PLAYING = "playing"
    ENDED = "ended"


class ClientInput(StrEnum):
    """Inputs that change a handshake's state."""

    START = "start"
    ANSWERED = "answered"
    MORE_MEDIA = "more media"
    MEDIA_SET_UP = "media set up"
    CHALLENGED = "challenged"
    REDIRECTED = "redirected"
    FAILED = "failed"
    TEARDOWN = "teardown"


_REQUESTING = (ClientState.OPTIONS, ClientState.DESCRIBE, ClientState.SETUP, ClientState.PLAY)

CLIENT_TRANSITIONS: Final[dict[tuple[ClientState, ClientInput], ClientState]] = {
    (ClientState.IDLE, ClientInput.START): ClientState.OPTIONS,
    (ClientState.OPTIONS, ClientInput.ANSWERED): ClientState.DESCRIBE,
    (ClientState.OPTIONS, ClientInput.CHALLENGED): ClientState.OPTIONS,
    (ClientState.DESCRIBE, ClientInput.ANSWERED): ClientState.SETUP,
    (ClientState.DESCRIBE, ClientInput.CHALLENGED): ClientState.DESCRIBE,
    (ClientState.SETUP, ClientInput.MORE_MEDIA): ClientState.SETUP,
    (ClientState.SETUP, ClientInput.CHALLENGED): ClientState.SETUP,
    (ClientState.SETUP, ClientInput.MEDIA_SET_UP): ClientState.PLAY,
    (ClientState.PLAY, ClientInput.CHALLENGED): ClientState.PLAY,
    (ClientState.PLAY, ClientInput.ANSWERED): ClientState.PLAYING,
    **{(state, ClientInput.REDIRECTED): ClientState.IDLE for state in _REQUESTING},
    **{(state, ClientInput.FAILED): ClientState.ENDED for state in _REQUESTING},
    **{(state, ClientInput.TEARDOWN): ClientState.ENDED for state in ClientState},
}


class ServerState(StrEnum):
    """State of a server session (RFC 2326 section A.2)."""

    INIT = "init"
    READY = "ready"
    PLAYING = "playing"


SERVER_TRANSITIONS: Final[dict[tuple[ServerState, str], ServerState]] = {
    (ServerState.INIT, "SETUP"): ServerState.READY,
    (ServerState.READY, "SETUP"): ServerState.READY,
    (ServerState.READY, "PLAY"): ServerState.PLAYING,
    (ServerState.PLAYING, "PLAY"): ServerState.PLAYING,
    (ServerState.READY, "TEARDOWN"): ServerState.INIT,
    (ServerState.PLAYING, "TEARDOWN"): ServerState.INIT,
    **{
        (state, method): state
        for state in ServerState
        for method in ("OPTIONS", "DESCRIBE", "GET_PARAMETER", "SET_PARAMETER")
    },
}
