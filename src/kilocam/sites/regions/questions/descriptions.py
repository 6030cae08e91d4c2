"""Search by description in all regions: each compares its pictures with its own model."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated

from pydantic import Field

from kilocam.core.languages import translate
from kilocam.events import EventFilter
from kilocam.events.search.hybrid import PictureSearch, RankPictures
from kilocam.events.search.merging import merge_picture_matches
from kilocam.events.types import MAX_PAGE_SIZE, PictureMatches
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Caller
from kilocam.sites.calls.region_calls import CENTRAL
from kilocam.sites.regions.questions.inquiries import Inquiry, join_problems
from kilocam.sites.regions.questions.queries import LONGEST_COMPARISON_S, SharedQueries


@dataclass(frozen=True, slots=True)
class _DescriptionRequest:
    text: str
    wanted: EventFilter
    limit: Annotated[int, Field(ge=1, le=MAX_PAGE_SIZE)]
    wait_s: Annotated[float, Field(le=LONGEST_COMPARISON_S)]


@dataclass(frozen=True, slots=True)
class _DescriptionAnswer:
    matches: PictureMatches | None
    """None: there is no model for it."""


class SharedDescriptions:
    """The search by description, as each region and this server make it."""

    def __init__(
        self, queries: SharedQueries, pictures: PictureSearch, cameras: CameraLookup
    ) -> None:
        self._pictures = pictures
        self._cameras = cameras
        self._queries = queries
        self.rank = queries.regions.share(
            "search_description",
            _DescriptionRequest,
            _DescriptionAnswer,
            self._rank,
            longest_s=LONGEST_COMPARISON_S,
        )

    async def _rank(self, caller: Caller, request: _DescriptionRequest) -> _DescriptionAnswer:
        wanted = await self._queries.narrow(caller, request.wanted)
        rank = await self._pictures.prepare(caller.tenant, request.text, wanted)
        if rank is None or (found := await rank(request.limit, request.wait_s)) is None:
            return _DescriptionAnswer(None)
        good = await self._cameras.redact_picture_matches(caller, found.good)
        closest = await self._cameras.redact_picture_matches(caller, found.closest)
        return _DescriptionAnswer(replace(found, good=good, closest=closest))


@dataclass(frozen=True, slots=True)
class RegionalDescriptions:
    """The search in all regions, for a caller who has `cameras`."""

    shared: SharedDescriptions
    inquiry: Inquiry
    cameras: Sequence[str]

    async def prepare(self, _tenant: str, text: str, wanted: EventFilter) -> RankPictures:
        """See `PictureSearch`."""
        return partial(self._rank, text, wanted)

    async def _rank(
        self, text: str, wanted: EventFilter, limit: int, wait_s: float
    ) -> PictureMatches | None:
        request = _DescriptionRequest(text, wanted, limit, wait_s)
        answers = await self.shared.rank.gather(self.inquiry.caller, request, wanted.cameras)
        if not self.inquiry.concerns_central(wanted.cameras or self.cameras):
            del answers[CENTRAL]
        problems = {
            name: each.matches.problem if each.matches else translate("the model is missing")
            for name, each in answers.items()
        }
        parts = [each.matches for each in answers.values() if each.matches]
        return merge_picture_matches(parts, join_problems(problems)) if parts else None
