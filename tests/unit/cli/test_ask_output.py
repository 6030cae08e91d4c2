"""`kilocam ask` prints what the text of an answer lacks."""

from click.testing import CliRunner

from kilocam.cli.api_client import ApiClient
from kilocam.cli.commands.ask import ask


def test_reading_and_suggestions_are_printed(monkeypatch):
    answer = {
        "answer": "Which camera?",
        "read_as": "a dog at the shed",
        "citations": [],
        "coverage": "",
        "suggestions": [{"label": "Gate", "question": "a dog at $gate"}],
    }
    monkeypatch.setattr(ApiClient, "call", lambda *_, **__: answer)
    shown = CliRunner().invoke(ask, ["dgo", "--server=http://127.0.0.1:9", "--token=t"]).output
    assert shown.startswith("I read this as: a dog at the shed\nWhich camera?")
    assert "kilocam ask 'a dog at $gate'" in shown
