"""Values that are made hundreds of times a second.

A frozen dataclass sets each field through `object.__setattr__`, which makes it several times as
slow to create. These are frozen for the type checker only.
"""

from dataclasses import dataclass, field
from typing import dataclass_transform


@dataclass_transform(frozen_default=True, kw_only_default=True, field_specifiers=(field,))
def light_value[T](kind: type[T]) -> type[T]:
    """As `dataclass(frozen=True, slots=True, kw_only=True)`, without the check at run time."""
    return dataclass(slots=True, kw_only=True, unsafe_hash=True)(kind)
