import asyncio

import pytest
from tests.fakes.pieces import START_US, piece, session

from kilocam.core import Piece, PieceFlag
from kilocam.recording.footage_server.live_follower import LiveFollower

pytestmark = pytest.mark.asyncio
OPENED = session()


def made(number: int, *, keyed: bool = False) -> Piece:
    return piece(wall_us=START_US + number * 500_000, keyed=keyed, payload=bytes(1000))


async def test_pieces_are_returned_in_order() -> None:
    follower = LiveFollower()
    pieces = [made(0), made(1)]
    for one in pieces:
        follower.add(OPENED, one)
    assert await follower.next() == [(OPENED, one) for one in pieces]
    waiting = asyncio.create_task(follower.next())
    await asyncio.sleep(0)
    follower.add(OPENED, made(2))
    assert await waiting == [(OPENED, made(2))]


async def test_slow_follower_continues_at_a_key_frame_with_discontinuity() -> None:
    follower = LiveFollower(limit=3000)
    for number in range(8):
        follower.add(OPENED, made(number, keyed=number == 6))
    got = [one for _, one in await follower.next()]
    assert [one.wall_us for one in got] == [made(6).wall_us, made(7).wall_us]
    assert got[0].flags == PieceFlag.KEY | PieceFlag.DISCONTINUITY
    assert got[1].flags == PieceFlag.NONE


async def test_single_piece_above_the_limit_is_returned() -> None:
    follower = LiveFollower(limit=10)
    follower.add(OPENED, made(0))
    assert len(await follower.next()) == 1
