"""Yes, no or "I can't tell": doubtful classes, details, missing footage and sounds."""

from dataclasses import replace

import pytest
from tests.unit.ask.test_answer_kinds import MIDNIGHT, House, at, gap
from tests.unit.ask.test_service import NOW, ask, cited, unheard

from kilocam.events.backfill.requests import DisabledClassSpan
from kilocam.events.visual_search.picture_checks.types import PictureResult

BUS, CAR, MAN = at("bus", 9, "bus"), at("car", 10, "car"), at("man", 11)
BICYCLE = at("bicycle", 11, "bicycle")


class Judged(House):
    """A model says yes, is unsure or is late for some events, and no to the others."""

    def __init__(self, *events, yes=(), unsure=(), late=()):
        super().__init__(*events, shown=yes)
        self.groups = yes, unsure, late

    async def events(self, wanted, *, newest_only=False):
        return ([], True) if wanted.labels == ("cyclist",) else await super().events(wanted)

    async def check_pictures(self, request, report):
        self.requests.append(request)
        yes, unsure, late = ([e for e in request.events if e in each] for each in self.groups)
        rejected = tuple(e.id for e in request.events if e not in (*yes, *unsure, *late))
        return PictureResult(
            confirmed=tuple(yes),
            rejected_count=len(rejected),
            rejected_ids=rejected,
            unchecked_count=len(unsure) + len(late),
            unclear_count=len(unsure),
            unsure_ids=tuple(each.id for each in unsure),
            models=("eye",),
        )


class Likely(Judged):
    """The text-image model takes each car for a match."""

    async def check_pictures(self, request, report):
        result = await super().check_pictures(request, report)
        cars = tuple(each for each in request.events if each.label == "car")
        return replace(result, likely=cars, unchecked_count=0, unclear_count=0)


@pytest.mark.parametrize(
    ("label", "score", "asked", "is_sure"),
    [
        ("bus", 0.95, "a bus", False), ("bus", 0.6, "a vehicle", True),
        ("handbag", 0.9, "a bag", False), ("dog", 0.6, "a dog", False), ("dog", 0.8, "a dog", True),
        ("person", 0.45, "anyone", False), ("person", 0.6, "anyone", True),
    ],
)  # fmt: skip
def test_rare_or_weak_class_is_no_plain_yes_without_a_model(label, score, asked, is_sure):
    reply = ask(f"was there {asked} today?", House(replace(at("a", 9, label), score=score)))
    assert reply.verdict == ("yes" if is_sure else "cannot tell")
    assert reply.headline.startswith("Yes." if is_sure else "Perhaps.")
    assert bool(reply.missing_model) == ("mistaken" in reply.doubt) != is_sure
    assert cited(reply) == ["a"]


@pytest.mark.parametrize(
    ("data", "verdict", "begins", "cites"),
    [
        (Judged(BUS, CAR, yes=[BUS]), "yes", "Yes. A bus", ["bus"]),
        (Judged(BUS, CAR), "no", "Probably not. The detector reported 1 bus", ["bus"]),
        (Judged(BUS, unsure=[BUS]), "cannot tell", "Perhaps.", ["bus"]),
        (Judged(BUS, late=[BUS]), "cannot tell", "Perhaps.", ["bus"]),
        (Judged(BUS, CAR, yes=[CAR]), "yes", "Yes.", ["car"]),
        (Judged(CAR, MAN), "no", "No bus was seen", []),
        (Judged(CAR, unsure=[CAR]), "cannot tell", "I can't tell", ["car"]),
        (Judged(CAR, late=[CAR]), "cannot tell", "No bus was seen", []),
    ],
)
def test_pictures_decide_about_a_bus(data, verdict, begins, cites):
    reply = ask("was there a bus today?", data)
    assert (reply.verdict, cited(reply), reply.unchecked) == (verdict, cites, len(data.groups[2]))
    assert reply.headline.startswith(begins)
    assert all(each.description == "a bus" and MAN not in each.events for each in data.requests)


def test_opposites_count_towards_the_tokens_of_a_later_check():
    data = House(BUS, CAR, shown=[])
    ask("was there a red bus today?", data)
    assert (data.requests[1].sent_count, data.requests[1].spent_tokens // 1200) == (1, 2)


def test_confirmed_class_does_not_deny_the_other():
    reply = ask("was there a bus or a train today?", Judged(BUS, at("t", 8, "train"), yes=[BUS]))
    assert reply.headline.startswith("Yes. A bus was")


def test_sure_match_needs_no_picture():
    data = Judged(CAR, replace(at("weak", 12, "car"), score=0.4))
    assert (ask("was there a car today?", data).verdict, data.requests) == ("yes", [])


def test_model_never_rules_a_person_out():
    for event in (replace(MAN, score=0.4), at("thing", 9, "unknown")):
        assert ask("was anyone here today?", Judged(event)).verdict == "cannot tell"
    assert ask("was there a dog today?", Judged(at("thing", 9, "unknown"))).verdict == "no"


def test_weak_person_in_the_dark_may_be_an_animal():
    deer = replace(at("deer", 2), score=0.65, colours=())
    assert ask("was anyone here today?", House(deer)).verdict == "cannot tell"
    data = Judged(deer, MAN, yes=[deer])
    assert ask("was there an animal today?", data).verdict == "yes"
    assert data.requests[0].events == [deer]


def test_colour_is_looked_for_in_similar_classes():
    data = Judged(BUS, yes=[BUS])
    reply = ask("was there a red car today?", data)
    assert reply.verdict == "yes"
    assert "took it for something else" in reply.doubt
    assert [each.description for each in data.requests] == ["a red car"]


def test_unsure_model_does_not_outweigh_a_measured_colour():
    reply = ask("was there a blue car today?", Judged(CAR, unsure=[CAR]))
    assert (reply.verdict, cited(reply)) == ("no", [])


def test_car_without_a_colour_may_be_the_blue_one():
    assert ask("was there a blue car today?", House(CAR)).verdict == "no"
    reply = ask("was there a blue car today?", House(replace(CAR, colours=())))
    assert (reply.verdict, cited(reply)) == ("cannot tell", ["car"])
    assert "colour is not known" in reply.doubt


def test_detail_does_not_make_the_cyclist_disappear():
    question = "was there a cyclist with a helmet today?"
    reply = ask(question, Judged(BICYCLE, MAN))
    assert (reply.verdict, cited(reply)) == ("cannot tell", ["bicycle"])
    assert "No cyclist" not in reply.answer
    reply = ask(question, Judged(BICYCLE, MAN, yes=[MAN]))
    assert (reply.verdict, cited(reply)) == ("yes", ["man"])


@pytest.mark.parametrize(
    ("question", "data", "verdict", "part"),
    [
        ("was there a man in a vest today?", Judged(MAN), "no", "does not show"),
        ("was there a man in a vest today?", Judged(), "no", "No person"),
        ("was there a man in a vest today?", Judged(MAN, late=[MAN]), "cannot tell", "checked yet"),
        ("was there a man with a ladder?", Judged(MAN, late=[MAN]), "cannot tell", "checked yet"),
        ("was there a man with a ladder?", Judged(MAN, unsure=[MAN]), "cannot tell", "clearly"),
        ("was there a ladder today?", Judged(), "cannot tell", "no picture"),
        ("was there a ladder today?", Judged(MAN), "cannot tell", "only check"),
        ("did someone steal a package today?", Judged(MAN), "cannot tell", "1 person"),
    ],
)
def test_installed_model_is_not_denied(question, data, verdict, part):
    reply = ask(question, data)
    assert (reply.verdict, reply.missing_model) == (verdict, "")
    assert part in reply.headline + reply.doubt
    assert "recognise" not in reply.answer


@pytest.mark.parametrize(
    "question",
    ["was anyone here", "how many cars came", "was there a ladder", "was there a siren",
     "what happened", "show me people with hats", "what was the busiest hour"],
)  # fmt: skip
def test_answer_begins_with_missing_footage(question):
    data = House()
    data.gaps = (gap(-24, 0),)
    reply = ask(f"{question} yesterday?", data)
    assert reply.headline.startswith("Nothing was recorded yesterday")
    assert "was seen" not in reply.answer
    assert reply.verdict == ("cannot tell" if question.startswith("was") else "")


@pytest.mark.parametrize(("hours", "verdict"), [(1, "no"), (20, "cannot tell")])
def test_no_needs_most_of_the_footage(hours, verdict):
    data = House()
    data.gaps = (gap(-22, hours - 22),)
    reply = ask("was anyone here yesterday?", data)
    assert reply.verdict == verdict
    assert reply.doubt.startswith("Nothing was recorded")


@pytest.mark.parametrize(("late_reads", "verdict"), [(100, "cannot tell"), (1, "no")])
def test_no_needs_analysed_sound(late_reads, verdict):
    data = House()
    data.unheard = [unheard(500, 0)] * late_reads
    assert ask("did anybody speak in the last 10 minutes?", data).verdict == verdict


@pytest.mark.parametrize(
    "question", ["when was the last man with a hat?", "what is the man with a hat doing?"]
)
def test_unconfirmed_candidate_is_not_taken_for_the_one(question):
    reply = ask(question, Judged(MAN, late=[MAN]))
    assert reply.headline.startswith("I can't tell")
    assert not reply.citations


@pytest.mark.parametrize("which", ["last", "first"])
def test_unsure_candidate_beyond_the_match_is_its_doubt(which):
    early = at("early", 9)
    data = Judged(early, MAN, yes=[early], unsure=[MAN])
    reply = ask(f"when was the {which} man with a hat today?", data)
    assert cited(reply) == ["early"]
    assert reply.doubt.startswith("It may also be") is (which == "last")


@pytest.mark.parametrize(("group", "verdict"), [("unsure", "no"), ("late", "cannot tell")])
def test_other_colours_outweigh_a_match_that_the_vision_model_does_not_confirm(group, verdict):
    car = replace(CAR, colours=("blue",))
    assert ask("was there a yellow car today?", Likely(car, **{group: [car]})).verdict == verdict


def test_likely_match_is_not_displaced_by_another_class():
    reply = ask("was there a taxi today?", Likely(CAR, BUS, yes=[BUS], unsure=[CAR]))
    assert (reply.verdict, cited(reply)) == ("cannot tell", ["car"])


def test_no_needs_the_class_switched_on():
    class Off(House):
        async def analysis(self, cameras, from_us):
            off = DisabledClassSpan(camera="door-0", label="dog", start_us=MIDNIGHT, end_us=NOW)
            return [replace(e, disabled=(off,)) for e in await super().analysis(cameras, from_us)]

    assert ask("was there a dog today?", Off()).verdict == "cannot tell"
    assert ask("was there a cat today?", Off()).verdict == "no"


@pytest.mark.parametrize("data", [Judged(MAN), House(MAN)])
def test_no_needs_all_regions(data):
    data.silent = ["north"]
    for question in ("was there a man with a ladder?", "was there a dog?", "is anybody here?"):
        reply = ask(question, data)
        assert reply.verdict == "cannot tell"
        assert "north" in reply.doubt


def test_crowd_is_no_lower_bound():
    data = House(*(at(f"p{number}", 9) for number in range(10)))
    data.gaps = (gap(1, 2),)
    reply = ask("how many people were there at once today?", data)
    assert reply.headline.startswith("About 10 at once")
    assert "count twice" in reply.doubt
