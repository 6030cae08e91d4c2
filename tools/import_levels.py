"""Contracts of `lint-imports` for parts that lie inside each other.

A module belongs to the part with the longest name that fits. So `events` is one part, and
`events.reports` another one on a higher level, which the built-in contracts cannot say.
"""

import tomllib
from abc import abstractmethod
from functools import cache
from pathlib import Path

from grimp import ImportGraph
from importlinter import Contract, ContractCheck, fields, output


@cache
def levels() -> dict[str, int]:
    """The level of each part, from `pyproject.toml`; 1 is the lowest."""
    project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())
    [rows] = [e["levels"] for e in project["tool"]["importlinter"]["contracts"] if "levels" in e]
    return {
        f"kilocam.{part}": len(rows) - index
        for index, row in enumerate(rows)
        for part in row.split(" | ")
    }


def part_of(module: str) -> str:
    """The innermost part that has this module; empty if there is none."""
    while module and module not in levels():
        module = module.rpartition(".")[0]
    return module


class _FaultListContract(Contract):
    @abstractmethod
    def find_faults(self, graph: ImportGraph) -> list[str]:
        """One line for each import that breaks the contract."""

    def check(self, graph: ImportGraph, verbose: bool) -> ContractCheck:  # noqa: ARG002
        faults = sorted(self.find_faults(graph))
        return ContractCheck(kept=not faults, metadata={"faults": faults})

    def render_broken_contract(self, check: ContractCheck) -> None:
        for fault in check.metadata["faults"]:
            output.print_error(fault)


class LevelsContract(_FaultListContract):
    """Each module is in a part, and imports only from that part and from lower levels."""

    levels = fields.ListField(subfield=fields.StringField())
    """From top to bottom; the parts of one level are joined by `|`."""

    def find_faults(self, graph: ImportGraph) -> list[str]:
        faults = [f"{part} does not exist" for part in levels() if part not in graph.modules]
        for module in graph.find_descendants("kilocam"):
            if part := part_of(module):
                for imported in graph.find_modules_directly_imported_by(module):
                    other = part_of(imported)
                    if other not in {"", part} and levels()[other] >= levels()[part]:
                        faults.append(f"{module} -> {imported}: {other} is not below {part}")
            elif module.count(".") > 1:
                faults.append(f"{module} has no level")
        return faults


class UnreachableContract(_FaultListContract):
    """No module of `source_parts` imports `forbidden_modules`, not even through others."""

    source_parts = fields.SetField(subfield=fields.StringField())
    forbidden_modules = fields.SetField(subfield=fields.StringField())

    def find_faults(self, graph: ImportGraph) -> list[str]:
        return [f"{part} is no part" for part in self.source_parts - levels().keys()] + [
            f"{module} reaches {forbidden}"
            for forbidden in self.forbidden_modules
            for module in graph.find_downstream_modules(forbidden, as_package=True)
            if part_of(module) in self.source_parts
        ]
