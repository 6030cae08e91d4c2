"""Reads and saves alerts in words without an API, for tests of the store."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock

from tests.unit.ask.test_service import FakeData

from kilocam.alerts.abilities import CameraAbility
from kilocam.alerts.notifications.search_editor import SearchEditor
from kilocam.api.endpoints.alerts.saved_searches import SavedSearchEndpoints, SaveSearch
from kilocam.ask import AskService
from kilocam.ask.reads.types import RecognitionSetup
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.alert_reader import AlertReader


class _Gate(FakeData):
    async def cameras(self):
        return [replace(each, id="gate", name="Große Tür") for each in await super().cameras()]

    async def recognition_setup(self):
        microphone = CameraAbility(camera="gate", label="sound", missing_model="yamnet")
        return RecognitionSetup(abilities=[microphone])


async def read_at_gate(_caller, question, _times):
    """`AskEndpoints.read_alert` for a tenant with the one camera `gate`."""
    return await AskService().read_alert(question, lambda *_: _Gate(1))


def search_endpoints(searches, cameras=None):
    """Without regions and notification rules; all that a condition names counts as present."""
    service = SimpleNamespace(searches=searches, cameras=cameras, rules=AsyncMock())
    targets = AsyncMock(load=AsyncMock(return_value=MagicMock()), review=AsyncMock(return_value=""))
    editor = SearchEditor(service, targets, AsyncMock(return_value=""))
    reader = AlertReader(searches, cameras, Regions())
    return SavedSearchEndpoints(editor, reader, read_at_gate)


async def save_sentence(searches, tenant, name, text):
    """Save it as `POST /v1/searches` does."""
    endpoints = search_endpoints(searches)
    return await endpoints.save(SimpleNamespace(tenant=tenant), SaveSearch(name=name, query=text))
