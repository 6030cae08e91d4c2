"""Keeps the names of cameras apart. An id stays when its camera is renamed, so it is no name."""

from collections.abc import Collection, Container, Iterable
from contextlib import suppress
from itertools import count

from kilocam.core.names import NamedCamera
from kilocam.fleet.camera_details import id_from_name
from kilocam.fleet.errors import FleetConflict, FleetNotFound
from kilocam.fleet.fleet import Fleet

_MAX_STEM_CHARS = 55


async def load_names(fleet: Fleet, tenant: str) -> dict[str, NamedCamera]:
    """The cameras by id; none of a tenant that begins with its first camera."""
    with suppress(FleetNotFound):
        return {each.id: each for each in await fleet.camera_names(tenant)}
    return {}


def check_name_is_free(others: Iterable[NamedCamera], name: str, groups: Collection[str]) -> None:
    """Raise `FleetConflict` if people could not tell the camera from another one.

    Case and accents make no difference. Different groups do: each shop may have an "Entrance".
    """
    wanted = id_from_name(name)
    for other in others:
        is_apart = groups and other.groups and set(groups).isdisjoint(other.groups)
        if not is_apart and id_from_name(other.name or other.id) == wanted:
            raise FleetConflict(
                f"camera {other.id!r} already has the name {other.name or other.id!r}: "
                "choose another"
            )


def free_id(name: str, taken: Container[str]) -> str:
    """The id for a name; with a number if another camera has it, such as a renamed one."""
    wanted = id_from_name(name)
    numbered = (f"{wanted[:_MAX_STEM_CHARS]}-{number}" for number in count(2))
    return next(each for each in numbered if each not in taken) if wanted in taken else wanted
