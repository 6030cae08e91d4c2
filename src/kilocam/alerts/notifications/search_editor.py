"""Saves and removes saved searches for a caller, with the notification rule that one may own."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace

from kilocam.alerts.condition import Condition, check_condition
from kilocam.alerts.notifications.condition_targets import ConditionTargets, check_places
from kilocam.alerts.notifications.service import NotificationService
from kilocam.alerts.saved_searches import describe_taken_name
from kilocam.alerts.types import SavedSearch
from kilocam.alerts.visibility import visible_searches
from kilocam.core import now_us
from kilocam.core.languages import translate, use_language
from kilocam.events import InvalidEventRequest
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.fleet import InvalidField, InvalidFleetRequest, Principal, Role
from kilocam.fleet.access import Caller


@dataclass(frozen=True, slots=True)
class SearchEditor:
    """Checks, saves and removes the saved searches of a caller.

    The `note` of a returned search says what it does not check, or not everywhere yet. `publish`
    sends the searches to the regions, and returns sentences about those that lack a new one.
    """

    service: NotificationService
    targets: ConditionTargets
    publish: Callable[[Caller, SavedSearch | None], Awaitable[str]]

    async def list_searches(self, caller: Caller) -> Sequence[SavedSearch]:
        """The saved searches, except those with cameras or names that the caller may not see."""
        searches = await self.service.searches.list_searches(caller.tenant)
        return await visible_searches(self.service.cameras, caller, searches)

    async def save_condition(self, caller: Caller, search: SavedSearch) -> SavedSearch:
        """Save a search whose condition the caller has written; it can be repeated."""
        check_condition(condition := search.condition)
        if condition.absence:
            raise InvalidField("absence", "a saved search finds events: use a notification rule")
        await self.targets.check(caller, condition)
        targets = await self.targets.load(caller, [condition])
        check_places(caller, condition, targets, caller.principal)
        search = _with_note(search, await self.targets.review(caller, condition))
        saved, _ = await self.service.searches.add(caller.tenant, search)
        return _with_note(saved, await self.publish(caller, saved))

    async def save_sentence(self, caller: Caller, search: SavedSearch) -> SavedSearch:
        """Save a search whose condition was read from its `query`; its name must be new."""
        condition = search.condition
        if condition.absence or not set(condition.problems) <= set(FAULT_LABELS):
            raise InvalidEventRequest(
                "a saved search finds events, and this is none: put the `condition` of POST "
                "/v1/conditions/read into a notification rule, or confirm it with POST /v1/alerts"
            )
        if faults := " or ".join(kind.rpartition("_")[2] for kind in condition.problems):
            # The faults of cameras are events too.
            condition = condition.model_copy(update={"problems": (), "words": (faults,)})
        await self._check_words(caller, condition)
        warning = await self.targets.review(caller, condition)
        search = _with_note(replace(search, condition=condition), warning)
        saved, is_new = await self.service.searches.add(caller.tenant, search)
        if not is_new:
            raise InvalidEventRequest(describe_taken_name(search.name))
        return _with_note(saved, await self.publish(caller, saved))

    def find_receiver(self, caller: Caller, user_id: str) -> Principal | None:
        """The user to notify: the named one, or else the caller; None if the caller is a token."""
        user_id = user_id or caller.principal.user
        if user_id != caller.principal.user:
            caller.need(Role.ADMIN, "an alert for another user")
        return self.service.receiver(caller.tenant, user_id) if user_id else None

    async def add_alert(
        self, caller: Caller, search: SavedSearch, user: Principal | None, language: str
    ) -> tuple[SavedSearch, str | None]:
        """Save a search and a notification rule for it; return the search and the rule's id.

        Repeating the call adds what is missing. A condition for an absence or a problem gets only
        the rule.
        """
        condition, rules, searches = search.condition, self.service.rules, self.service.searches
        with use_language(language):
            await self.targets.check_zone_objects(caller, condition)
            await self._check_words(caller, condition)
            search = _with_note(search, await self.targets.review(caller, condition, user))
            note = "" if user else translate("Nobody is notified. For that, sign in as a person.")
        if condition.absence or condition.problems:
            if user is None:
                raise InvalidEventRequest(note)
            id_ = await rules.add_search_rule(user, search.name, language, condition)
            return replace(search, created_us=now_us()), id_
        saved, is_new = await searches.add(caller.tenant, search)
        try:
            rule = await rules.add_search_rule(user, saved.name, language) if user else None
        except InvalidFleetRequest:  # the tenant has too many rules
            if is_new:
                await searches.delete(caller.tenant, saved.name)
            raise
        with use_language(language):
            late = await self.publish(caller, saved)
        return _with_note(replace(saved, note=search.note), note, late), rule

    async def remove(self, caller: Caller, name: str) -> None:
        """Remove a saved search. Its notification rules go first, so a crash leaves no orphan."""
        await self.service.rules.remove_search_rules(caller.tenant, name)
        await self.service.searches.delete(caller.tenant, name)
        await self.publish(caller, None)

    async def _check_words(self, caller: Caller, condition: Condition) -> None:
        """Refuse the words of a sentence if full-text search ignores them all."""
        words = " ".join(condition.words)
        if words and not await self.service.searches.can_find(caller.tenant, words):
            raise InvalidEventRequest(
                translate(
                    'This alert would never fire, because I cannot recognise "{words}". Put '
                    "spoken or written words in quotation marks.",
                    words=words,
                )
            )


def _with_note(search: SavedSearch, *sentences: str) -> SavedSearch:
    return replace(search, note=" ".join(filter(None, (search.note, *sentences))).strip())
