"""Turns the rules of a camera when its rotation changes, and reads its rotations."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.rotation import RotatedMask, RotationHistory, rotate_rule

_SQL = {**load_queries("kilocam.fleet"), **load_queries("kilocam.fleet", "camera_rotation.sql")}


async def load_rotation_history(
    transaction: Transaction, tenant: str, camera: str
) -> RotationHistory:
    """The rotations of a camera, also of a removed one, read in a transaction of its tenant."""
    if not (rows := await transaction.fetch(_SQL["rotations"], tenant, camera)):
        return RotationHistory()
    present = rows[-1]["rotation"]
    earlier = tuple(sorted({row["rotation"] for row in rows} - {present}))
    return RotationHistory(present, earlier, rows[-1]["at_us"] if earlier else 0)


async def load_rotations(transaction: Transaction, tenant: str) -> Mapping[str, int]:
    """The rotations other than 0 by camera, also of removed cameras."""
    rows = await transaction.fetch(_SQL["rotated_cameras"], tenant)
    return {row["id"]: row["rotation"] for row in rows}


async def add_rotations(
    transaction: Transaction, tenant: str, camera: str, read: Callable[[], Awaitable[Redactions]]
) -> Redactions:
    """The redactions that `read` gives, with what it takes to turn them for earlier footage."""
    hidden = await read()
    while not all(isinstance(each, str) for each in hidden):
        history = await load_rotation_history(transaction, tenant, camera)
        if history == RotationHistory():
            break
        before, hidden = hidden, await read()
        if hidden == before:  # otherwise the camera may have been turned between the statements
            return tuple(
                RotatedMask.create(each, history) if type(each) is tuple else each
                for each in hidden
            )
    return hidden


async def rotate_rules(
    transaction: Transaction, tenant: str, camera: str, rotation: int
) -> Mapping[str, Mapping[str, Any]]:
    """The data of `rule_put` for each rule that changes when the camera is stored with `rotation`.

    A rule keeps the time at which it was drawn, because that tells which view a mask fits.
    """
    if not (rows := await transaction.fetch(_SQL["rules"], tenant, camera)):
        return {}
    degrees = rotation - (await load_rotation_history(transaction, tenant, camera)).present
    return {
        row["name"]: {"definition": turned, "drawn_us": row["updated_us"]}
        for row in rows
        if (turned := rotate_rule(row["definition"], degrees)) != row["definition"]
    }
