"""Which models there are, over HTTP."""

import json
from dataclasses import replace

import pytest
from tests.integration.api.conftest import GatewayFixture

from kilocam.analysis import CanaryCounts, CanaryTrial, CanaryVerdict, ModelManifest
from kilocam.analysis.analyst.model_status_file import model_list
from kilocam.analysis.canary.verdict import DetectorAgreement
from kilocam.api.endpoints.system.models import ModelEndpoints

pytestmark = pytest.mark.asyncio
EYE = ModelManifest(
    name="eye",
    version="1",
    file="eye.onnx",
    sha256="00",
    licence="Apache-2.0",
    source="here",
    input=(1, 2, 2, 3),
    classes={0: "person", 17: "dog"},
)


async def test_models_have_the_result_of_the_canary(gateway: GatewayFixture) -> None:
    candidate, idle = replace(EYE, version="2"), replace(EYE, name="ear")
    glass = replace(EYE, name="glass")
    trial = CanaryTrial(
        current="eye@1",
        candidate="eye@2",
        begun_us=1_774_550_000_000_000,
        decided_us=1_774_550_600_000_000,
        verdict=CanaryVerdict.ROLLED_BACK,
        why="it misses 40 of 40 persons that the one in use sees",
        tally=CanaryCounts(looks=7, kinds={"person": DetectorAgreement(known=40, missed=40)}),
    )
    shown = model_list(
        [EYE, candidate, idle, glass],
        configured=EYE,
        looking=EYE,
        candidate=candidate,
        trial=trial,
        likeness=glass,
        problem="",
    )
    (gateway.folder / "models.json").write_text(json.dumps(shown))
    async with gateway.signed_in() as viewer:
        answer = (await viewer.get("/v1/models")).raise_for_status().json()

    assert [(m["name"], m["version"], m["role"]) for m in answer["items"]] == [
        ("eye", "1", "current"),
        ("eye", "2", "rolled back"),
        ("ear", "1", "idle"),
        ("glass", "1", "likeness"),
    ]
    assert answer["items"][0]["classes"] == ["dog", "person"]
    assert answer["items"][0]["licence"] == "Apache-2.0"
    assert answer["items"][0]["trial"] is None
    told = answer["items"][1]["trial"]
    assert told["why"] == "it misses 40 of 40 persons that the one in use sees"
    assert told["kinds"]["person"] == {"known": 40, "missed": 40, "found": 0, "extra": 0}
    assert told["begun"].endswith("Z")


async def test_missing_report_of_the_analyst_is_a_problem(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as viewer:
        answer = (await viewer.get("/v1/models")).raise_for_status().json()
    assert answer["items"] == []
    assert "analyst" in answer["problem"]


async def test_problem_of_similarity_search_is_separate(gateway: GatewayFixture) -> None:
    file = gateway.folder / "models.json"
    shown = model_list(
        [],
        configured=None,
        looking=None,
        candidate=None,
        trial=None,
        likeness=None,
        problem="",
        likeness_problem="model glass: it is broken",
    )

    async def read() -> str | None:
        return file.read_text() if file.exists() else None

    models = ModelEndpoints(read)
    assert await models.likeness_problem() == ""
    file.write_text(json.dumps(shown))
    assert await models.likeness_problem() == "model glass: it is broken"
