"""An output says that it has not sent an event only if it knows that."""

from types import SimpleNamespace

from kilocam.alerts.outputs import sent_events
from kilocam.core import HOUR_US, now_us
from kilocam.events import ChangeCursor

at = ChangeCursor.before


def event(id_, start_us):
    return SimpleNamespace(id=id_, start_us=start_us)


def test_events_from_before_a_restart_or_another_sender_are_unknown():
    sent, old, new = sent_events.SentEvents(), event("old", 5), event("new", now_us() + HOUR_US)
    sent.begin(at(0))
    sent.add(at(0), at(2), [event("first", 1)])
    sent.add(at(1), at(3), [])
    assert [sent.was_sent(each) for each in (event("first", 1), old)] == [True, False]
    sent.add(at(4), at(5), [])
    restarted = sent_events.SentEvents()
    restarted.add(at(5), at(6), [])
    for each in (sent, restarted):
        assert (each.was_sent(old), each.was_sent(new)) == (None, False)


def test_forgotten_event_is_unknown(monkeypatch):
    monkeypatch.setattr(sent_events, "MAX_SENT", 1)
    sent, events = sent_events.SentEvents(), [event(str(n), n) for n in range(3)]
    sent.begin(at(0))
    sent.add(at(0), at(1), events[:2])
    assert [sent.was_sent(each) for each in events] == [None, True, False]
