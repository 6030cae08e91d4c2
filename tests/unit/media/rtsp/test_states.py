"""The documents show the machines as they are."""

from pathlib import Path

from kilocam.media.rtsp.states import (
    CLIENT_TRANSITIONS,
    SERVER_TRANSITIONS,
    ClientState,
    ServerState,
)

PAGE = Path(__file__).parents[4] / "docs" / "design" / "rtsp.md"


def drawn(title: str) -> set[str]:
    """The arrows of the diagram below a heading."""
    text = PAGE.read_text().partition(f"### {title}")[2].partition("```mermaid")[2]
    return {line.strip() for line in text.partition("```")[0].splitlines() if "-->" in line}


def test_client_diagram_matches_the_table() -> None:
    arrows = {f"{a} --> {b}: {word}" for (a, word), b in CLIENT_TRANSITIONS.items()}
    assert drawn("The client's states") == arrows


def test_server_diagram_matches_the_table() -> None:
    arrows = {f"{a} --> {b}: {word}" for (a, word), b in SERVER_TRANSITIONS.items()}
    assert drawn("The server's states") == arrows


def test_every_state_can_be_reached() -> None:
    assert set(CLIENT_TRANSITIONS.values()) | {ClientState.IDLE} == set(ClientState)
    assert set(SERVER_TRANSITIONS.values()) | {ServerState.INIT} == set(ServerState)
