"""Imports of earlier releases lead to today's code."""

import importlib
import pkgutil
import sys

import pytest

import kilocam
from kilocam.analysis.enrichments.plugin import Tagger
from kilocam.released_names import MOVED


@pytest.mark.parametrize("old", MOVED)
def test_each_entry_leads_somewhere(old):
    present = pkgutil.resolve_name(f"kilocam.{MOVED[old]}")
    module, _, name = f"kilocam.{old}".rpartition(".")
    if module != "kilocam":
        with pytest.warns(DeprecationWarning, match=MOVED[old]):
            assert getattr(importlib.import_module(module), name) is present


def test_plug_ins_import_their_interface_without_a_warning():
    assert importlib.import_module("kilocam.enrichments.plugin").Tagger is Tagger


def test_function_with_the_name_of_its_module_is_found():
    with pytest.warns(DeprecationWarning, match="kilocam.recording.playback.clip"):
        assert callable(importlib.import_module("kilocam.playback").clip)


@pytest.mark.parametrize("module", ["kilocam.bus.nothing", "kilocam.media.nothing"])
def test_unknown_name_stays_unknown(module):
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module(module)
    assert not hasattr(importlib.import_module(module.removesuffix(".nothing")), "nothing")


def test_folder_that_an_update_left_behind_hides_no_name(tmp_path, monkeypatch):
    (tmp_path / "bus/__pycache__").mkdir(parents=True)
    monkeypatch.setattr(kilocam, "__path__", [*kilocam.__path__, str(tmp_path)])
    monkeypatch.delitem(sys.modules, "kilocam.bus", raising=False)
    with pytest.warns(DeprecationWarning, match="kilocam.core.bus.Bus"):
        assert importlib.import_module("kilocam.bus").Bus.__name__ == "Bus"
