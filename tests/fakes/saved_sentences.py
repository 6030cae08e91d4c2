"""Reads and saves alerts in words without an API, for tests of the store."""

from dataclasses import replace
from types import SimpleNamespace

from tests.unit.ask.test_service import FakeData

from kilocam.alerts.abilities import CameraAbility
from kilocam.api.endpoints.alerts.saved_searches import SavedSearchEndpoints, SaveSearch
from kilocam.ask import AskService
from kilocam.ask.recognition_setup import RecognitionSetup


class _Gate(FakeData):
    async def cameras(self):
        return [replace(each, id="gate", name="Große Tür") for each in await super().cameras()]

    async def recognition_setup(self):
        microphone = CameraAbility(camera="gate", label="sound", missing_model="yamnet")
        return RecognitionSetup(abilities=[microphone])


async def read_at_gate(_caller, question, _times):
    """`AskEndpoints.read_alert` for a tenant with the one camera `gate`."""
    return await AskService().read_alert(question, lambda *_: _Gate(1))


async def save_sentence(searches, tenant, name, text, **options):
    """Save it as `POST /v1/searches` does."""
    operations = SavedSearchEndpoints(searches, None, read_at_gate, **options)
    return await operations.save(SimpleNamespace(tenant=tenant), SaveSearch(name=name, query=text))
