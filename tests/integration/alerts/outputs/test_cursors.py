"""Cursors move only from the position that the caller expects."""

import pytest
from tests.fakes.memory_output import outgoing
from tests.integration.alerts.outputs.conftest import OutputsFixture

from kilocam.alerts.outputs import OutputCursorStore, OutputStatusReader
from kilocam.alerts.outputs.cursors import OutputCursor, make_dead_letter
from kilocam.alerts.outputs.errors import CursorConflict

pytestmark = pytest.mark.asyncio


async def test_concurrent_cursor_move_raises_a_conflict(env: OutputsFixture) -> None:
    one = OutputCursorStore(env.database, "default", "out")
    other = OutputCursorStore(env.database, "default", "out")
    assert await one.now() is None
    await one.begin("a")
    await other.begin("b")
    assert await other.now() == OutputCursor(at="a", delivered=0, letters=0)
    await one.move("a", "c", delivered=3)
    with pytest.raises(CursorConflict, match="one machine"):
        await other.move("a", "d", delivered=9, refused=[make_dead_letter(outgoing(1), "no", 0)])
    assert await one.now() == OutputCursor(at="c", delivered=3, letters=0)
    assert await OutputStatusReader(env.database).dead_letters("default", "out") == ()


async def test_cursors_are_separate_by_output_and_tenant(env: OutputsFixture) -> None:
    await env.database.place_tenant("other")
    await OutputCursorStore(env.database, "default", "out").begin("a")
    assert await OutputCursorStore(env.database, "default", "in").now() is None
    assert await OutputCursorStore(env.database, "other", "out").now() is None
