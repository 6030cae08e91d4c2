"""A person, a parcel, a state or a sound that has not come, and whether Kilocam could tell."""

import pytest
from tests.fakes.known_people import know_people
from tests.integration.alerts.notifications.recognised_scenes import (
    BOB,
    hear,
    hold_state,
    missing_models,
    set_up_gate,
    show_face,
)
from tests.integration.alerts.notifications.test_absences import BY, dock
from tests.integration.alerts.notifications.test_alerts_in_words import see
from tests.integration.alerts.notifications.test_conditions import sql

__all__ = ["dock", "missing_models"]
pytestmark = pytest.mark.asyncio
_LATE_S = 400
_MISSED = {
    "anna": {"names": ["Anna Berg"]}, "opened": {"states": ["open"]},
    "parcel": {"states": ["delivered"]}, "siren": {"sounds": ["siren"]},
}  # fmt: skip


async def watch(dock, **conditions):
    """At all cameras: the yard is set up for nothing, and so does not count."""
    for name, condition in conditions.items():
        await dock.watch(name, BY, classes=[], cameras=[], **condition)


async def set_up_long_ago(api, progress="sound_progress"):
    await set_up_gate(api)
    await sql(api, "update rule set updated = updated - interval '1 day'")
    await sql(
        api, f"insert into {progress} values ('default', 'gate', now() - interval '1 day', now())"
    )


async def test_what_was_watched_for_and_did_not_come_is_absent(dock):
    await set_up_long_ago(dock.api)
    came = {
        "bob": {"names": ["Bob"]},
        "shut": {"states": ["closed"]},
        "dog": {"sounds": ["barking"]},
    }
    await watch(dock, **_MISSED, **came)
    await show_face(dock.api, await see(dock.api, 60), "known", BOB)
    await hear(dock.api, 61, "barking")
    await hold_state(dock.api, "closed", 0, 200, is_change=False)
    await dock.skip()
    assert await dock.told(_LATE_S) == [(name, "nothing", "gate") for name in _MISSED]


async def test_unseen_face_unknown_state_and_missing_model_could_not_see(dock, missing_models):
    await set_up_long_ago(dock.api)
    missing_models.update(package="siglip2-base", sound="yamnet")
    await watch(dock, **_MISSED)
    await show_face(dock.api, await see(dock.api, 60), "not_seen")
    await hold_state(dock.api, "closed", 0, 40)
    await dock.skip()
    assert await dock.told(_LATE_S) == [(name, "blind", "gate") for name in _MISSED]


async def test_what_was_switched_off_could_not_see(dock):
    await set_up_gate(dock.api)  # the parcel area is newer than the deadline
    for name, condition in _MISSED.items():
        await dock.watch(name, BY, classes=[], **condition)
    await know_people(dock.api.stores.fleet.documents, "default", [], {})
    await dock.skip()
    assert await dock.told(_LATE_S) == [(name, "blind", "gate") for name in _MISSED]


async def test_progress_of_speech_says_nothing_about_sounds(dock):
    await set_up_long_ago(dock.api, "hearing")
    await watch(dock, dog={"sounds": ["barking"]})
    await dock.skip()
    assert await dock.told(_LATE_S) == [("dog", "blind", "gate")]
