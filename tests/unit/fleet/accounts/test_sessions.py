"""Sessions and sign-in links."""

from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.core.failures import current_failures
from kilocam.fleet import Keyring, Principal, Role, Unauthenticated
from kilocam.fleet.accounts.revocations import Revocations
from kilocam.fleet.accounts.sessions import SessionManager

ALICE = Principal(tenant="shop", role=Role.OPERATOR, subject="user/alice")


class ManualClock:
    """A clock that the test sets."""

    now_us = 1_800_000_000_000_000

    def wall_us(self) -> int:
        return self.now_us

    def monotonic_us(self) -> int:
        return self.now_us


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def sessions(tmp_path: Path, clock: ManualClock) -> SessionManager:
    return SessionManager(Keyring.open(tmp_path / "keys.json"), clock)


def test_session_is_valid_until_it_expires(sessions: SessionManager, clock: ManualClock) -> None:
    text = sessions.issue(ALICE, until_us=clock.now_us + 10)
    session = sessions.verify(text)
    assert (session.principal, session.expires_us) == (ALICE, clock.now_us + 10)
    clock.now_us += 10
    with pytest.raises(Unauthenticated, match="expired"):
        sessions.verify(text)


def test_session_is_valid_in_a_process_with_the_same_keys(
    sessions: SessionManager, clock: ManualClock, tmp_path: Path
) -> None:
    other = SessionManager(Keyring.open(tmp_path / "keys.json"), clock)
    assert other.verify(sessions.issue(ALICE)).principal == ALICE


def test_session_of_other_keys_is_refused(
    sessions: SessionManager, clock: ManualClock, tmp_path: Path
) -> None:
    other = SessionManager(Keyring.open(tmp_path / "other.json"), clock)
    with pytest.raises(Unauthenticated, match="not valid"):
        sessions.verify(other.issue(ALICE))


def test_changed_session_is_refused(sessions: SessionManager) -> None:
    text = sessions.issue(ALICE)
    for at in range(len(text)):
        other = "A" if text[at] != "A" else "B"
        with pytest.raises(Unauthenticated):
            sessions.verify(text[:at] + other + text[at + 1 :])


def test_link_works_once_and_is_not_a_session(sessions: SessionManager) -> None:
    link = sessions.issue_link(ALICE)
    with pytest.raises(Unauthenticated):
        sessions.verify(link)
    assert sessions.verify(sessions.redeem(link)).principal == ALICE
    with pytest.raises(Unauthenticated, match="used"):
        sessions.redeem(link)
    with pytest.raises(Unauthenticated):
        sessions.redeem(sessions.issue(ALICE))


def test_ended_session_is_refused_and_others_stay_valid(
    sessions: SessionManager,
) -> None:
    ended, other = sessions.issue(ALICE), sessions.issue(ALICE)
    sessions.end(sessions.verify(ended))
    with pytest.raises(Unauthenticated, match="ended"):
        sessions.verify(ended)
    assert sessions.verify(other).principal == ALICE


def test_end_all_ends_only_sessions_of_the_subject(sessions: SessionManager) -> None:
    bob = Principal(tenant="shop", role=Role.OPERATOR, subject="user/bob")
    hers, his = [sessions.issue(ALICE) for _ in range(2)], sessions.issue(bob)
    sessions.end_all(ALICE.tenant, ALICE.subject)
    for session in hers:
        with pytest.raises(Unauthenticated):
            sessions.verify(session)
    assert sessions.verify(his).principal == bob


def test_ended_session_is_refused_after_a_restart(tmp_path: Path, clock: ManualClock) -> None:
    def started() -> SessionManager:
        keyring = Keyring.open(tmp_path / "keys.json")
        return SessionManager(keyring, clock, Revocations(tmp_path / "signed-out.json", clock))

    before = started()
    session, link = before.issue(ALICE), before.issue_link(ALICE)
    before.end(before.verify(session))
    before.redeem(link)
    after = started()
    with pytest.raises(Unauthenticated, match="ended"):
        after.verify(session)
    with pytest.raises(Unauthenticated, match="used"):
        after.redeem(link)
    assert (tmp_path / "signed-out.json").stat().st_mode & 0o077 == 0


def test_expired_entries_are_removed_from_the_file(tmp_path: Path, clock: ManualClock) -> None:
    spent = Revocations(tmp_path / "signed-out.json", clock)
    for number in range(5):
        assert spent.add(str(number), clock.now_us + 10)
        clock.now_us += 10
    assert (tmp_path / "signed-out.json").read_text().count(":") == 3  # version, names, the last


@pytest.mark.parametrize("content", ["", "{", "[]", '{"until_us": 5}', '{"until_us": {"a": "x"}}'])
def test_damaged_file_is_logged_and_ignored(
    content: str, tmp_path: Path, clock: ManualClock, caplog: pytest.LogCaptureFixture
) -> None:
    file = tmp_path / "signed-out.json"
    file.write_text(content)
    spent = Revocations(file, clock)
    assert "cannot be read" in caplog.text
    assert spent.add("a", clock.now_us + 10)
    assert "a" in Revocations(file, clock)


def test_sign_out_works_if_the_file_cannot_be_written(
    tmp_path: Path, clock: ManualClock, caplog: pytest.LogCaptureFixture
) -> None:
    spent = Revocations(tmp_path / "nowhere" / "signed-out.json", clock)
    assert spent.add("a", clock.now_us + 10)
    assert "a" in spent
    assert "after a restart" in caplog.text
    assert [each for each in current_failures() if "nowhere" in each.detail]
    (tmp_path / "nowhere").mkdir()
    spent.add("b", clock.now_us + 10)
    assert not [each for each in current_failures() if "nowhere" in each.detail]


def test_used_links_are_removed_when_they_expire(
    sessions: SessionManager, clock: ManualClock
) -> None:
    for _ in range(5):
        link = sessions.issue_link(ALICE)
        sessions.redeem(link)
        clock.now_us += 600_000_000
    with pytest.raises(Unauthenticated, match="expired"):
        sessions.redeem(link)


@settings(max_examples=100)
@given(text=st.text(max_size=50) | st.from_regex(r"kcs\.[0-9a-f]{8}\.[\w-]*\.[\w-]*"))
def test_invalid_text_is_refused(text: str) -> None:
    sessions = SessionManager(Keyring([]), ManualClock())
    with pytest.raises(Unauthenticated):
        sessions.verify(text)
