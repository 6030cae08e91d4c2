"""Which recorder's live pieces count while two have the same camera."""

from tests.fakes.pieces import piece

from kilocam.recording.footage_server.camera_follower import PlaceChoice


def test_a_new_session_takes_over_at_its_key_frame_and_stays() -> None:
    choice = PlaceChoice()
    assert choice.accepts("old", piece(session=9), 0.0)
    assert not choice.accepts("new", piece(session=2), 0.1)
    assert choice.accepts("old", piece(session=9), 0.2)
    assert choice.accepts("new", piece(session=2, keyed=True), 0.3)
    assert not choice.accepts("old", piece(session=9, keyed=True), 0.4)


def test_the_earlier_recorder_continues_when_the_new_one_falls_silent() -> None:
    choice = PlaceChoice()
    assert choice.accepts("old", piece(session=1), 0.0)
    assert choice.accepts("new", piece(session=2, keyed=True), 0.1)
    assert not choice.accepts("old", piece(session=1), 5.0)
    assert choice.accepts("old", piece(session=1, keyed=True), 5.5)
