"""The order for an erasure, and the cases that block it."""

from collections.abc import Mapping, Sequence
from typing import Literal

from pydantic import BaseModel

from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.operation_kinds import ERASE_KIND
from kilocam.fleet.access import Problem
from kilocam.recording.types.erasures import Erasure

_MAX_NAMED = 10


class HoldingCase(ApiModel):
    """A case that blocks an erasure."""

    id: str
    name: str


class ErasureOrder(BaseModel):
    """The input of the operation."""

    camera: str
    start_us: int
    end_us: int
    reason: str = ""
    event_id: str = ""
    origin: Literal["here", "site", "central", "restore", "shift"] = "here"
    repeats: str = ""
    """The id of the erasure that a restored database has lost."""

    def erasure(self, tenant: str, id_: str = "") -> Erasure:
        """With the id of its operation; a preview has none."""
        return Erasure(
            id=self.repeats or id_,
            tenant=tenant,
            camera=self.camera,
            start_us=self.start_us,
            end_us=self.end_us,
        )

    def new_operation(self) -> NewOperation:
        """It becomes final with its first step, which checks the cases again."""
        return NewOperation(ERASE_KIND, self.model_dump(), cameras=[self.camera])


def list_cases(names: Mapping[str, str]) -> list[HoldingCase]:
    """From their names by id."""
    return [HoldingCase(id=id_, name=name) for id_, name in names.items()]


def refuse_if_held(camera: str, cases: Sequence[HoldingCase]) -> None:
    """Raise 409 with the names of the cases, if there are any."""
    if cases:
        names = ", ".join(f"“{each.name}”" for each in cases[:_MAX_NAMED])
        holders = f"the cases {names} hold" if cases[1:] else f"the case {names} holds"
        remedy = f"delete {'them' if cases[1:] else 'it'} first, or choose another time"
        detail = f"{holders} this time of camera {camera!r}: {remedy}"
        raise Problem(409, "conflict", detail, cases=[each.model_dump() for each in cases])
