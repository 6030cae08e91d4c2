"""The footage that would be lost with a machine."""

from pydantic import BaseModel, ConfigDict

from kilocam.core.units import format_size, format_time


class UncopiedFootage(BaseModel):
    """The files of a machine that have no copy in an object store, including open ones."""

    model_config = ConfigDict(frozen=True)

    size: int = 0
    first_us: int = 0
    last_us: int = 0
    is_being_copied: bool = False
    """The machine has an object store."""


def describe_loss(machine: str, uncopied: UncopiedFootage | None) -> str:
    """What only a machine has; empty if it is known to have nothing."""
    if uncopied is None:
        return f"machine {machine} has not reported which footage only it has"
    if not uncopied.size:
        return ""
    # Tails of open files may be in the store, and two machines record a camera during its move.
    return (
        f"only machine {machine} has up to {format_size(uncopied.size)} of footage, recorded "
        f"between {format_time(uncopied.first_us)} and {format_time(uncopied.last_us)}"
    )
