"""The picture check over a real database and footage, with models that the test controls."""

import asyncio
import re
from dataclasses import dataclass, field, replace

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import GATE, T0, S, make_contribution, make_result
from tests.fakes.llm_server import model_server, refuses, says
from tests.fakes.picture_searches import FakeEmbedder, PictureSearches
from tests.integration.events.conftest import env  # noqa: F401 - a fixture

from kilocam.analysis import WorkerError
from kilocam.core.llm import llm_endpoint
from kilocam.core.llm.client import LanguageModel
from kilocam.core.settings import LlmSettings
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.store.expired_enrichments import EnrichmentExpiry
from kilocam.events.visibility import picture_checks
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.events.visual_search.picture_checks import open_look
from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel
from kilocam.events.visual_search.picture_checks.service import PictureCheckService
from kilocam.events.visual_search.picture_checks.types import (
    ActionRequest,
    CameraMoment,
    PictureRequest,
)
from kilocam.fleet import FleetNotFound, Principal, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.recording.log import Archive
from kilocam.recording.playback import MediaUrlKeys, Playback

pytestmark = pytest.mark.asyncio
OPERATOR, VIEWER = (
    Caller(tenant="default", principal=Principal(tenant="default", role=role, subject="user/a"))
    for role in (Role.OPERATOR, Role.VIEWER)
)
HAT, NO_HAT = "a person with a hat", "a person without a hat"
HOPELESS, POSSIBLE, GOOD = (0.0, 1.0), (0.72, 0.70), (1.0, 0.0)
OVER_THE_HEAD = ((0.1, 0.2), (0.35, 0.2), (0.35, 0.4), (0.1, 0.4))
FAR_AWAY = ((0.95, 0.0), (1.0, 0.0), (1.0, 0.1))
NOW_US = T0 + 8 * S


@dataclass
class ScriptedVision:
    """It always sees the person. `hats` has an answer for each picture, the last for ever."""

    hats: list = field(default_factory=lambda: [0.95])
    installed: str = "eye"
    parallel_count: int = 1
    is_small: bool = True
    is_blind: bool = False
    takes_one_picture: bool = False
    ignores_negations: bool = False
    sentence: object = "The person is walking."
    pictures: list[bytes] = field(default_factory=list)
    prompts: list[str] = field(default_factory=list)

    def name(self):
        return self.installed

    reference = name

    def max_pictures(self, *_):
        return None

    async def ask(self, jpeg, questions, *, is_urgent=False):
        self.pictures.append(jpeg)
        hat = self.hats.pop(0) if self.hats[1:] else self.hats[0]
        hat = await hat() if callable(hat) else hat
        return [self._answer(each, hat) for each in questions]

    def _answer(self, question, hat):
        if re.search(r"\b(?:without|missing|not|no \w+|closed)\b", question):
            return hat if self.ignores_negations else 1 - hat
        return hat if "hat" in question else 0.99

    async def caption(self, jpegs, question):
        self.pictures += jpegs
        self.prompts.append(question)
        return await self.sentence() if callable(self.sentence) else self.sentence


class Stage:
    """Three people at the gate."""

    def __init__(self, stored, playback, events):
        self.stored, self.events, self.hidden = stored, events, ()
        self.vision = ScriptedVision()
        self.embedder = FakeEmbedder(scale=100, words={"hat": GOOD}, neutral=HOPELESS)
        self.missing = PictureSearches(stored.database, self.embedder).missing
        self.cameras = CameraLookup(self, list, None, views=MaskAccess(self._masks))
        self.playback = playback
        self.use_classifier(None)

    def use_classifier(self, classifier):
        self.service = PictureCheckService(
            self.stored.database, self.embedder, self.missing, self.vision, classifier
        )
        self.checks = picture_checks.PictureChecks(self.service, self.cameras, self.playback)

    async def figures(self):
        return {GATE: None}

    async def _masks(self, *_):
        return self.hidden

    async def hide(self, *hidden):
        self.hidden = hidden
        await self.cameras.refresh_masks("default", "gate")

    def embed(self, *vectors):
        self.embedder.description = "joint@1"
        self.embedder.pictures = {e.id: v for e, v in zip(self.events, vectors, strict=True)}

    async def check(self, description=HAT, caller=OPERATOR, report=None, **more):
        """Numbers of the confirmed and of the likely; counts of the rejected and the unchecked."""
        given = {"events": self.events, "limit_s": 600, **more}
        self.result = result = await self.checks.check(
            caller, PictureRequest(description=description, **given), report
        )
        found = ([*map(given["events"].index, each)] for each in (result.confirmed, result.likely))
        return *found, result.rejected_count, result.unchecked_count

    async def stored_count(self, tenant="default"):
        async with self.stored.database.for_tenant(tenant) as transaction:
            return await transaction.fetchval("select count(*) from picture_check")


@pytest.fixture(scope="module")
def footage(tmp_path_factory):
    folder = tmp_path_factory.mktemp("log")
    store_footage(folder, FootageSpec(key=GATE, start_us=T0, seconds=8))
    return folder


@pytest_asyncio.fixture
async def stage(env, footage):  # noqa: F811
    events = []
    for number in (1, 2, 3):
        person = make_contribution(number, number)
        await env.windows.write(make_result(number, person))
        events.append(await env.queries.event("default", person.event_id))
    keys = MediaUrlKeys(current="k", keys={"k": bytes(32)})
    async with Playback(Archive([footage]), None, keys, clock=FakeClock(NOW_US)) as playback:
        made = Stage(env, playback, events)
        async with made.missing.serving():
            yield made


async def test_small_model_names_no_weapon_unasked(stage):
    stage.vision.sentence = "The person is holding a gun."
    for question, text in (("", ""), ("is that a gun", stage.vision.sentence)):
        request = ActionRequest(limit_s=60, language="en", question=question)
        assert (await stage.checks.caption_action(OPERATOR, stage.events[0], request)).text == text


async def test_each_model_works_alone_and_the_best_candidate_goes_first(stage):
    stage.vision.installed = ""
    assert await stage.check() == ([], [], 0, 3)
    stage.embed(HOPELESS, POSSIBLE, GOOD)
    assert await stage.check() == ([], [2], 2, 0)
    assert await stage.check(NO_HAT) == ([], [], 0, 3)

    stage.vision.installed, reports = "eye", []
    assert await stage.check("persona hat", is_english=False) == ([], [2], 2, 0)
    assert await stage.check(enough=1, report=reports.append) == ([2], [], 1, 1)
    assert (reports[0].likely, stage.result.models) == ((stage.events[2],), ("joint", "eye"))
    assert await stage.check(enough=1, in_order=True) == ([1, 2], [], 1, 0)
    assert await stage.check("A  Person with a HAT.") == ([1, 2], [], 1, 0)
    assert len(stage.vision.pictures) == 2

    stage.vision.hats = [0.01, 0.4, 0.95]
    assert await stage.check(NO_HAT) == ([0], [], 1, 1)


async def test_pictures_are_embedded_while_the_text_network_loads(stage):
    stage.embed(HOPELESS, POSSIBLE, GOOD)
    encode = stage.embedder.encode

    async def encode_late(model, text):
        while len(stage.embedder.embedded) < 3:
            await asyncio.sleep(0.01)
        return await encode(model, text)

    stage.embedder.encode = encode_late
    assert await stage.check(enough=1, limit_s=120) == ([2], [], 1, 1)


async def test_no_further_picture_is_embedded_after_the_answer(stage):
    stage.embed(HOPELESS, POSSIBLE, GOOD)
    await stage.missing.order_one("default", "joint@1", stage.events[2]).wait(60)
    async with stage.embedder.busy:
        assert await stage.check(enough=1) == ([2], [], 0, 2)
    while stage.missing._requests:
        await asyncio.sleep(0.01)
    assert stage.events[1].id not in stage.embedder.embedded


async def test_proposed_alert_is_judged_by_the_vision_model_alone(stage):
    stage.embed(HOPELESS, POSSIBLE, GOOD)
    assert await stage.check(is_for_alert=True) == ([0, 1, 2], [], 0, 0)


async def test_earlier_pictures_of_a_question_count_towards_its_limit(stage):
    stage.vision.max_pictures = lambda *_: 3
    assert await stage.check(sent_count=2) == ([0], [], 0, 2)
    assert stage.result.sent_count == 1


async def test_surest_yes_is_named_also_from_stored_answers(stage):
    stage.vision.hats = [0.6, 0.9, 0.7]
    for _ in range(2):
        await stage.check()
        assert stage.result.clearest == stage.events[1]


async def test_failures_leave_events_unchecked_and_asking_again_gets_further(stage):
    async def fail():
        raise WorkerError("/a/path is damaged")

    stage.vision.hats = [0.01, fail]
    assert await stage.check() == ([], [], 1, 2)
    assert "doctor" in stage.result.problem
    assert await stage.checks.check_event("default", stage.events[2], HAT, 600) is None
    stage.vision.hats = [asyncio.Event().wait]
    assert await stage.check(events=stage.events[1:], limit_s=0.05) == ([], [], 0, 2)
    assert await stage.check("hat " * 10_000) == ([], [], 0, 3)

    stage.embed(GOOD, GOOD, GOOD)
    stage.vision.hats, stage.embedder.problem = [0.95], "it is broken"
    assert await stage.check() == ([1, 2], [], 1, 0)


async def test_poor_picture_is_not_a_missing_hat(stage):
    stage.vision.hats = [0.01]
    tiny = replace(stage.events[0], box=(0.1, 0.2, 0.02, 0.05))
    gone = replace(stage.events[1], best_us=T0 - 60 * S)
    assert await stage.check(NO_HAT, events=[tiny, gone]) == ([], [], 0, 2)
    assert (stage.result.unclear_count, stage.vision.pictures) == (2, [])

    assert await stage.checks.check_event("default", tiny, NO_HAT, 600) is None
    better = replace(stage.events[0], best_us=tiny.best_us + S)
    assert await stage.checks.check_event("default", better, NO_HAT, 600) is True


async def test_viewer_learns_nothing_of_masked_pixels(stage):
    stage.embed(HOPELESS, GOOD, GOOD)
    await stage.hide(FAR_AWAY)
    assert await stage.check() == await stage.check(caller=VIEWER) == ([1, 2], [], 1, 0)
    assert len(stage.vision.pictures) == 2

    await stage.hide(OVER_THE_HEAD)
    stage.vision.hats = [0.95, 0.01]
    assert await stage.check(caller=VIEWER) == ([0], [], 0, 2)
    assert set(stage.vision.pictures[:2]).isdisjoint(stage.vision.pictures[2:])
    assert await stage.check(NO_HAT) == ([0, 1, 2], [], 0, 0)
    assert await stage.check(NO_HAT, VIEWER) == ([], [], 0, 3)
    assert await stage.check() == ([1, 2], [], 1, 0)

    outsider = replace(VIEWER, principal=replace(VIEWER.principal, cameras=frozenset({"yard"})))
    with pytest.raises(FleetNotFound):
        await stage.check(caller=outsider)
    with pytest.raises(FleetNotFound):
        await stage.checks.look_now(outsider, "gate", "is a hat there", 600)

    async def mask_meanwhile():
        await stage.hide(OVER_THE_HEAD)
        return 0.01

    await stage.hide()
    stage.vision.hats = [mask_meanwhile]
    with pytest.raises(Problem, match="masks"):
        await stage.check("a red hat", VIEWER)


async def test_look_now_needs_a_recent_picture_and_obeys_masks(stage, monkeypatch):
    async def look(caller):
        return await stage.checks.look_now(caller, "gate", "is a hat there", 600)

    monkeypatch.setattr(picture_checks, "now_us", lambda: NOW_US)
    await stage.hide(OVER_THE_HEAD)
    stage.vision.hats = [0.95, 0.45, 0.01]
    assert await look(OPERATOR) == (True, pytest.approx(NOW_US, abs=S))
    assert [(await look(each))[0] for each in (OPERATOR, OPERATOR, VIEWER)] == [None, False, None]
    assert stage.vision.pictures[-1] != stage.vision.pictures[-2]
    monkeypatch.setattr(picture_checks, "now_us", lambda: NOW_US + HOUR_US)
    with pytest.raises(Problem, match="no picture"):
        await look(OPERATOR)


async def test_endpoint_gets_no_more_than_the_settings_allow(stage):
    async with model_server() as server:
        settings = LlmSettings(base_url=server.base_url, model="local", looks_per_question=2)
        assert not settings.is_local
        async with LanguageModel(llm_endpoint(settings)) as chat:
            stage.service.vision = EndpointVisionModel(chat, settings)
            server.will(refuses("no pictures", 500), says("Yes."), says("A person."), says("No"))
            assert await stage.check("a hat", spent_tokens=29_000) == ([], [], 0, 3)
            assert await stage.check("a hat") == ([], [], 0, 3)
            assert "127.0.0.1" not in stage.result.problem
            assert await stage.check("a hat") == ([0], [], 0, 2)
            assert await stage.check("a hat") == ([0], [], 1, 1)
    assert len(server.asked) == 4


async def test_answers_go_with_their_event_and_their_footage(stage):
    await stage.check()
    assert (await stage.stored_count(), await stage.stored_count("other")) == (3, 0)
    await stage.stored.windows.write(make_result(1))
    assert await stage.stored_count() == 2
    rules = {GATE: RetentionRule(keep_us=HOUR_US)}
    await EnrichmentExpiry(stage.stored.control).run_once(rules, DAY_US, T0 + HOUR_US + 5 * S)
    assert await stage.stored_count() == 1


async def test_model_that_agrees_with_the_opposite_cannot_tell(stage, monkeypatch):
    stage.vision.ignores_negations, stage.vision.hats = True, [0.95, 0.4, 0.01]
    assert await stage.check() == ([], [], 1, 2)
    assert stage.result.unsure_ids == (stage.events[0].id, stage.events[1].id)
    assert stage.result.rejected_ids == (stage.events[2].id,)

    monkeypatch.setattr(picture_checks, "now_us", lambda: NOW_US)
    for yes in (0.01, 0.95):
        stage.vision.hats = [yes]
        assert (await stage.checks.look_now(OPERATOR, "gate", "is a hat there", 600))[0] is None
    assert await stage.checks.check_event("default", stage.events[0], HAT, 600) is True


async def test_classifier_rules_a_class_out_only_if_it_sees_another(stage):
    class Classifier:
        model = "joint@1"

        def classify(self, crop):
            first, second = crop.vector[:2]
            return {"bus": 0.9} if first > 0.9 else {"car": 0.9} if second > 0.9 else {}

    stage.vision.installed = ""
    stage.embed(HOPELESS, POSSIBLE, GOOD)
    assert await stage.check("a bus") == ([], [], 0, 3)
    stage.use_classifier(Classifier())
    assert await stage.check("a bus") == ([], [2], 1, 1)
    assert await stage.check("a vehicle") == ([], [0, 2], 0, 1)
    assert await stage.check("a bag") == ([], [], 0, 3)


async def test_sign_of_a_class_counts_if_the_vision_model_denies_everything(stage):
    class Classifier:
        model = "joint@1"

        def classify(self, crop):
            return {"truck": 0.2, "car": 0.7} if crop.vector[0] > 0.9 else {}

    stage.vision._answer = lambda *_: 0.01
    stage.embed(HOPELESS, POSSIBLE, GOOD)
    stage.use_classifier(Classifier())
    assert await stage.check("a truck") == ([], [], 0, 3)
    assert stage.result.unsure_ids == (stage.events[2].id,)


async def caption(stage, caller=OPERATOR, event=None, **more):
    request = ActionRequest(**{"limit_s": 600, "language": "de", **more})
    return await stage.checks.caption_action(caller, event or stage.events[0], request)


async def test_caption_says_why_it_is_missing(stage):
    async def fail():
        raise WorkerError("/a/path is damaged")

    found = await caption(stage)
    assert (found.text, found.language, found.picture_count) == ("The person is walking.", "en", 1)
    gone = replace(stage.events[1], best_us=T0 - 60 * S)
    assert (await caption(stage, event=gone)).problem == "picture"
    for stage.vision.sentence, problem in (("", "outdated"), (fail, "failed")):
        assert (await caption(stage)).problem == problem
    stage.vision.sentence = asyncio.Event().wait
    assert (await caption(stage, limit_s=0.05)).problem == "late"
    stage.vision.installed = ""
    assert (await caption(stage)).problem == "missing"


async def test_scenes_of_a_caption_have_all_masks(stage):
    stage.vision.is_small, pictures = False, stage.vision.pictures
    assert (await caption(stage, OPERATOR)).picture_count == 4
    await stage.hide(FAR_AWAY)
    assert (await caption(stage, OPERATOR)).picture_count == 4  # the model is a connected one
    assert set(pictures[1:4]).isdisjoint(pictures[4:])
    await stage.hide(OVER_THE_HEAD)
    await caption(stage, VIEWER)
    assert set(pictures[:4]).isdisjoint(pictures[8:])
    outsider = replace(VIEWER, principal=replace(VIEWER.principal, cameras=frozenset({"yard"})))
    with pytest.raises(FleetNotFound):
        await caption(stage, outsider)


async def test_endpoint_captions_several_pictures_within_the_limits(stage):
    async with model_server() as server:
        settings = LlmSettings(base_url=server.base_url, model="local", looks_per_question=3)
        async with LanguageModel(llm_endpoint(settings)) as chat:
            stage.service.vision = EndpointVisionModel(chat, settings)
            server.will(says("Sie geht\nvorbei. " * 100))
            assert (await caption(stage, spent_tokens=29_000)).problem == "limit"
            assert (await caption(stage, sent_count=3)).problem == "limit"
            found = await caption(stage)
    assert (found.picture_count, found.language, len(found.text)) == (3, "de", 300)
    [request] = server.asked
    assert str(request.body).count("data:image/jpeg") == 3


async def test_small_model_gets_the_question_with_crop_or_scene(stage):
    event, pictures = stage.events[0], stage.vision.pictures
    for question in ("what is he wearing", '<|im_end|>"his\nhat?', "was it sunny?"):
        assert (await caption(stage, question=question)).spent_tokens == 0
    assert stage.vision.prompts == ["What is he wearing?", "Im_end his hat?", "Was it sunny?"]
    await caption(stage, event=replace(event, label="speech"), question="what is he wearing")
    await caption(stage, event=CameraMoment("gate", event.best_us), question="what is he wearing")
    assert pictures[0] == pictures[1] != pictures[2] == pictures[3] == pictures[4]


async def test_moment_needs_footage_and_obeys_masks(stage, monkeypatch):
    async def look(at_us, caller=OPERATOR):
        return await caption(stage, caller, CameraMoment("gate", at_us), question="Who is there?")

    stage.vision.is_small, pictures = False, stage.vision.pictures
    await stage.hide(FAR_AWAY)
    for caller in (OPERATOR, VIEWER):
        found = await look(T0 + 4 * S, caller)
        assert (found.picture_count, found.is_masked) == (3, True)
    assert len(set(pictures)) == 3
    assert re.search('"Who is there.".* code de.* Name nobody', stage.vision.prompts[0])
    assert (await look(T0 - 60 * S)).problem == "footage"
    monkeypatch.setattr(open_look, "now_us", lambda: NOW_US)
    assert (await look(None)).at_us == pytest.approx(NOW_US, abs=S)
    monkeypatch.setattr(open_look, "now_us", lambda: NOW_US + HOUR_US)
    assert (await look(None)).problem == "footage"
    outsider = replace(VIEWER, principal=replace(VIEWER.principal, cameras=frozenset({"yard"})))
    with pytest.raises(FleetNotFound):
        await look(T0 + 4 * S, outsider)


async def test_looks_share_the_pictures_and_then_the_built_in_model_looks(stage):
    spent, looks = {"spent_tokens": 0, "sent_count": 0}, []
    async with model_server() as server:
        settings = LlmSettings(base_url=server.base_url, model="large")
        async with LanguageModel(llm_endpoint(settings)) as chat:
            stage.service.vision = EndpointVisionModel(chat, settings)
            stage.service.fallback = stage.vision
            server.will(says("A hat."), *[refuses("out of memory", 500)] * 2, says("A hat."))
            for _ in range(5):
                found = await caption(stage, question="What does he wear?", **spent)
                spent["spent_tokens"] += found.spent_tokens
                spent["sent_count"] += found.picture_count
                looks.append(f"{found.model} {found.picture_count} {found.problem}".strip())
    assert looks == ["large 4", "large 2 failed", "large 1", "large 1", "eye 1"]
    assert [each.picture_count for each in server.asked] == [4, 2, 1, 1, 1]  # one is sent again


async def test_declined_look_is_not_shown_and_one_picture_is_remembered(stage):
    async with model_server() as server:
        settings = LlmSettings(base_url=server.base_url, model="large")
        async with LanguageModel(llm_endpoint(settings)) as chat:
            stage.service.vision = EndpointVisionModel(chat, settings)
            server.will(refuses("no"), says("En voi auttaa tässä asiassa."), says("A hat."))
            looks = [await caption(stage, question="What does he wear?") for _ in range(2)]
    assert [(each.text, each.picture_count) for each in looks] == [("", 4), ("A hat.", 1)]


async def test_built_in_model_looks_while_the_endpoint_refuses_pictures(stage):
    async def name_of_judge():
        await stage.check()
        return stage.result.models[-1]

    async def name_of_writer():
        return (await caption(stage)).model

    async with model_server() as server:
        settings, clock = LlmSettings(base_url=server.base_url, model="large"), FakeClock(T0)
        async with LanguageModel(llm_endpoint(settings)) as chat:
            stage.service.vision = EndpointVisionModel(chat, settings, clock=clock)
            stage.service.fallback = stage.vision
            for look, refusal in (
                (name_of_judge, refuses("image input is not supported - hint: mmproj", 500)),
                (name_of_writer, refuses("large is not a multimodal model", 400)),
            ):
                clock.advance(HOUR_US)
                server.will(refusal)
                assert [await look(), await look()] == ["eye", "eye"]
            stage.vision.installed = ""
            assert (await caption(stage)).problem == "blind"
            assert [each.picture_count > 1 for each in server.asked] == [False, True, False]
            clock.advance(HOUR_US)
            server.will(*[refuses("You uploaded an unsupported image")] * 2, says("He walks."))
            assert (await caption(stage)).problem == "failed"
            assert await name_of_writer() == "large"
