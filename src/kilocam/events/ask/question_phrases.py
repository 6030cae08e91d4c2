"""Phrases of questions: idioms are replaced by plain words, and unsupported topics are refused.

Words that may restrict the search are never removed. Without the refusals, Kilocam would answer
only a part of some questions, which may be wrong.
"""

import re
from collections.abc import Callable, Sequence

from kilocam.events.ask.plan import (
    EXAMPLES,
    TEXT_CLASSES,
    IdentityQuestion,
    ImpossibleQuestion,
    UnsupportedQuestion,
)
from kilocam.events.search.alert_requests import asks_for_alert
from kilocam.events.search.query_parser import COLOURS, class_of
from kilocam.events.search.time_parser import NUMBERS

_NUMBER = re.compile(
    rf"\b({'|'.join(NUMBERS)})(?= (?:second|sec|minute|min|hour|hr|day|week|month)s?\b)"
)
_GREETING = re.compile(
    r"^(?:hi|hello|hey|excuse me|sorry|thanks|thank you|good (?:morning|afternoon|evening|day))"
    r"\b(?: there| kilocam)?[\s,.!]*"
)
_REASON_CLAUSE = re.compile(r"^(?:i|we|i'm|we're|i've|we've)\b[^,.;!?]*[,.;!]\s*")
"""A clause in which people say why they ask."""
_DETOUR = re.compile(
    r"^(?:(?:can|could|would|will) you |do you |i(?: want|'d like| would like) to |i |let me )?"
    r"(?:please )?(?:tell me|check|know|see|say|look|find out|wonder)(?: for me)? "
    r"(?=(?:whether|if|when|where|how|which|what|who|why)\b)"
    r"|^is it (?:true|right|correct)(?: that)? "
)
_WHETHER = re.compile(r"^(?:whether|if)\b")
_NOT_WORKING = re.compile(
    r"\b(?:not|isn't|aren't|wasn't) (?:working|recording|online|connected|running|available)\b"
    r"|\bbroken\b"
)

_CAMERA_STATE = re.compile(
    r"(\bcam(?:era)?s?\b(?: (?:at|in) (?:the )?\S+)?)"
    r"(?: (?:is|are|still|all|turned|switched|gone))* (on|ok|okay|fine|off)\W*$"
)
_VAGUE_NUMBER = r"(?:no|many|(?:a )?lots? of|(?:a )?few|several|enough)"
_PLACE = r"((?:the |my |our )?[\w~-]+(?: [\w-]+)?)"
_HOW_MUCH = re.compile(r"\bhow much (\w+)")
_REPLACEMENTS = tuple(
    (re.compile(pattern), plain)
    for pattern, plain in (
        (r"\b(people|persons?|(?:wo)?m[ae]n|kids?|child(?:ren)?|\w+(?:body|one)|those|all) who\b",
         r"\1"),
        (rf"\b(?:the )?(?:last|latest|newest) (?!one\b)(?:\d+|few|couple of|{'|'.join(NUMBERS)}) "
         r"(?!(?:\w+ ){0,3}(?:second|sec|minute|min|hour|hr|h|day|week|month)s?\b)", "recent "),
        (r"\b(?:(?:short|quick|brief) )?(?:recap|run-?down|round-?up|digest|briefing|highlights)\b"
         r"|^(?:please )?(?:sum up|catch (?:me|us) up|fill (?:me|us) in)\b"
         r"|^(?:please )?(?:update|brief) (?:me|us)\b"
         r"|^what (?:did|have) (?:i|we) miss(?:ed)?\b"
         r"|(?:^|\b(?:an?|the) )(?:(?:short|quick|daily) )?(?:report|update|review)"
         r"(?= (?:of|on|for|about)\b)", "summary"),
        (r"^how (?:is|are) (?=.*(?:\bcam(?:era)?s?\b|~))(.+?)(?: doing)?\W*$", r"status of \1"),
        (r"\bsystem(?= (?:status|health)\b)|(?<=status of the )system\b", "cameras"),
        (r"\bjust now\b|\b(?:just )?a (?:moment|minute) ago\b", "in the last 5 minutes"),
        (r"\b(?:movements?|motion)\b", "people, vehicles or animals"),
        (r"^when did (.+?) (?:leave|disappear|go away)\b", r"when was \1 last seen"),
        (r"^(when did .+?) (?:stop|finish) (?=\w+ing\b)", r"\1 last "),
        (r"^(when .+?) (?:taken (?:away|down)|removed)\b", r"\1 last seen"),
        (r"\b(c[ao]mes?|coming|go|goes|went|gone|get|got) back\b", r"\1"),
        (r"^\s*is everything (?:okay|ok|fine|working|running|all right)\W*$",
         "are all cameras recording?"),
        (r"^\s*do(?:es)? (.*\bcam(?:era)?s?\b.*) work\W*$", r"are \1 recording?"),
        (r"\b(?:licen[cs]e|number|registration) plate", "plate"),
        # The answer to all of these is a number.
        (r"^(?:is|are) (?:there )?(?:nobody|no one)\b", "how many people now"),
        (r"^(?:(?:was|were|has|have|did) )?(?:there )?(?:nobody|no one)\b", "how many people"),
        (rf"^(?:is|are) there {_VAGUE_NUMBER} (?=\w)", "how many now "),
        (rf"^(?:(?:was|were) there|did|have|has) {_VAGUE_NUMBER} (?=\w)", "how many "),
        (rf"^(?:is|are) {_PLACE} (?:empty|deserted)\b", r"how many people now at \1"),
        (rf"^(?:was|were) {_PLACE} (?:empty|deserted)\b", r"how many people at \1"),
        (r"^(?:on |at |in )?(?:which|what) (?:day|date|hour)s?\b", "when"),
        (r"\bhow many (?:seconds|minutes|hours)\b", "how long"),
        (r"\bsince when\b", "how long now"),
        (r"^how long (?:(?:is|has) it (?:been )?)?(?:since|ago (?:was|were|is|did))\b",
         "when was the last"),
        (r"\bat least (?:one|an?)\b", "a"),
        (r"^i(?:'m| am)? (?:need|want|looking for)(?: to see)? ", "show me "),
    )
)  # fmt: skip
"""Idioms and their plain form. "Last 5 cars" becomes "cars", as the newest are shown first
anyway."""


def normalise_question(question: str, says_nothing: Callable[[str], bool]) -> str:
    """Return the question in lower case and in the words that the parser knows.

    Args:
        question: the question.
        says_nothing: whether a clause names no class, camera, time or colour.
    """
    question = _GREETING.sub("", question)
    if (clause := _REASON_CLAUSE.match(question)) and says_nothing(clause[0]):
        question = question[clause.end() :]
    question = _WHETHER.sub("did", _DETOUR.sub("", question))
    if re.search(r"\bcam(?:era)?s?\b", question):
        question = _CAMERA_STATE.sub(_replace_state, _NOT_WORKING.sub("offline", question))
    for pattern, plain in _REPLACEMENTS:
        question = pattern.sub(plain, question)
    question = _HOW_MUCH.sub(lambda of: f"how many {of[1]}" if class_of(of[1]) else of[0], question)
    question = question.replace("half an hour", "30 minutes")
    return _NUMBER.sub(lambda found: str(NUMBERS[found[0]]), question)


def _replace_state(found: re.Match[str]) -> str:
    return f"{found[1]} {'offline' if found[2] == 'off' else 'recording'}"


# -- refused topics --------------------------------------------------------------------------------

_WHO = "I can't tell who somebody is"
_NO_STATES = "I can't tell how things are, only what was seen, read and heard"
_NO_ALERT = (
    "I only answer questions about the past, so no alert was made. For an alert, search for what "
    "you wait for, such as 'person at gate', and choose 'Alert me'"
)
_NO_MEMORY = "I don't remember earlier questions, so please ask in full"
_NO_COMPARISON = "I can't compare counts or times"
_COMPARISON = re.compile(
    r"\b(?:more|fewer|less|busier|quieter)\b.*\bthan\b|\bas (?:many|much|busy)\b.*\bas\b"
    r"|\bcompar|\bversus\b|\bvs\b|\bdifference\b"
)
_FOLLOW_UP = re.compile(
    r"^\s*(?:(?:ok|okay|so|now|but|well),? )?(?:(?:what|how) about|and|then|also|same|only|just the"
    r"|now (?:the|for|at|in|only|just)|what of)\b"
    r"|\bof (?:them|these|those)\b|\b(?:next(?! to)|previous)\b"
    r"|^(?:is|are|was|were) (?:this|that|these|those)\b(?! cam)"
    r"|\b(?:tell|show|give) (?:me|us) more\b|\bmore (?:about|details?|of|like)\b"
    r"|^\s*(?:any|show) (?:more|others?)\W*$|\b(?:that|this|these|those|other) ones?\b"
)
_POINTER = re.compile(
    rf"(?:([a-z]+) )?\b(?:that|this|these|those) (?:(?:{'|'.join(COLOURS)}) )?([a-z]+)"
)
_SUBJECT = re.compile(r"\b(?:events?|objects?|\w*things?|activit\w+|c[ao]me|visit\w*|pass\w*)\b")
_FRAGMENT = re.compile(
    r"^\s*(?:at|in|on|for|by|near) .*\?\s*$|\bones?\b|\b(?:that|this|these|those)\W*$"
    r"|\bthe (?:clip|video|picture)\W*$"
)
"""Without a class, these continue a question: "in the yard?", "the white ones"."""
_RELATION = "I can't connect two things in one question, or leave one out"
_UNSUPPORTED = (
    (r"\bwho(?:se|m)?\b|\bface|recogni[sz]|\bname of\b|'s name\b",
     _WHO),
    (r"\b(?:my|our) (?:\w+ )?(?:son|daughter|kids?|child(?:ren)?|baby|wife|"
     r"husband|partner|mother|father|mum|mom|dad|parents?|brother|sister|uncle|aunt|cousin|"
     r"grand\w+|family|friends?|boss|colleagues?|neighbou?rs?|guests?|cleaner|nanny|tenants?)\b",
     _WHO),
    (r"\b(?:angry|happy|sad|upset|afraid|scared|nervous|drunk|tired|bored|friendly|suspicious|"
     r"dangerous|honest|feel\w*|think\w*|want\w*|intend\w*|plan(?:s|ned|ning))\b",
     "I can't tell what somebody feels, thinks or plans"),
    (r"\bpermi(?:t\w*|ssion)\b|\ballowed\b|\bauthori[sz]|\b(?:il)?legal|\btrespass|\bsupposed to\b",
     "I can't tell who is allowed to be where"),
    (r"\b(?:un)?usual\b|\bstrange\b|\bweird\b|\bodd\b",
     "The page 'Day' shows what was unusual"),
    (r"^\s*why\b|\bbecause\b", "I can't tell why something happened"),
    (r"^\s*(?:please\s+)?(?:delete|remove|erase|stop|start|restart|disable|enable|turn|add|create|"
     r"change|set|open|close|unlock|lock|send|e-?mail|call|notify|alert|reboot|export|forget)\b",
     "I can only answer questions, not change, send or switch anything"),
    (r"^(?:when|did) (?!.*\b(?:did|was|were|had)\b).*"
     r"\b(?:comes|arrives|appears|shows|enters|leaves|passes)\b",
     _NO_ALERT),
    (r"\bwill\b|\bgoing to\b|\bpredict|\bforecast|\bexpect", "I can't tell what will happen"),
    (r"\bhow (?:fast|tall|old|heavy|big|large|far|much (?:money|is|does))\b",
     "I can't measure that"),
    (r"\bbusiest\b|\baverage\b|\bat once\b|\b(?:at the )?same time\b|\bper (?:second|minute|hour|"
     r"day|week)\b|\beach (?:hour|day)\b|\bmost (?!recent)|\bmaximum\b|\bpeak\b|"
     r"\bbusy\b|\bquiet\w*\b|\bempty\b|\b(?:group|couple|pair) of\b|\bseveral\b|"
     r"\bcompare|\bmore \w+ than\b|\bfewer\b|\bpercent|\bdifference\b",
     _NO_COMPARISON),
    (r"^(?:is|are|was|were)\b.*\b(?:all ?right|okay|ok|fine|safe|in order)\b", _NO_STATES),
    (r"\bfirst\b.*\blast\b|\blast\b.*\bfirst\b"
     r"|^\s*(how \w+|when|where|which|what)\b.*\band (?!\1)(?:how|when|where|which|what|why)\b",
     "Please ask one question at a time"),
    (r"\b(?:just|only|exactly) (?:one|an?|\d+)\b|\b(?:only|single|once|twice)\b"
     r"|\b(?:two|three|four|five|\d+) times\b",
     "I can't check a number, only count"),
    (r"\b(?:second|third|fourth|fifth|\d+(?:nd|rd|th))\b(?! (?:floor|door|gate))"
     r"|\b(?:long|short)est\b",
     "I can tell the first and the last one, and none in between"),
    (r"\b(?:each|every) (?:hour|day|night|morning|evening|time)\b|\b(?:always|daily|regularly)\b"
     r"|^(?:is|are|was|were|did|do|does|has|have|had) (?:all|every(?:one|body))\b"
     r"(?!.*\b(?:cam|record|work|online|offline))",
     "I can tell whether there was any, not whether it was all or always"),
    (r"\bfrom (?:the )?~.* to (?:the )?~|~.* into (?:the )?~",
     "I can't follow anybody from one camera to another"),
    (r"\b(?:talk|speak|spoke)\w* (?:to|with)\b|\b(?:him|her|it|them)sel\w+"
     r"|\b(?:but|besides|excluding|apart|instead|other|another|same|later)\b"
     r"|(?<!say )(?<!said )(?<!says )(?<!saying )\bno\b",
     _RELATION),
    (r"\b(?:not|without|except|nobody|nothing|none|no one|neither|nor|never|didn't|wasn't|weren't|"
     r"isn't|than|while|between|before|after|until|since|followed|together|both|unless|if|alone|"
     r"again|else)\b",
     _RELATION),
)  # fmt: skip
_THROUGHOUT = re.compile(
    r"^(?:is|are|was|were|(?:did|has|have|had)\b.*\b(?:been|stay\w*|remain\w*|stand|stood|parked))\b"
    r".*\b(?:all|the (?:whole|entire)) (?:day|night|time|morning|afternoon|evening|week)\b"
)
_PARTS = re.compile(r"[a-z'-]+|[,&/]")
_CONJUNCTIONS = frozenset(("and", "or", ",", "&", "/"))
_SPEAKER = re.compile(
    r"\b(?:did|does|do|has) (?:the|an?) ([a-z]+)\b.* (?:sa[iy]|mention|shout|sp[eo]|talk)"
)
_STATE_QUESTION = re.compile(r"\s*(?:is|are|was|were) (?:(?:the|my|our) |it\b|~)")
_PRONOUNS = re.compile(r"\b(?:it|he|she|him|her|they|them)\b")
_PERSON_PRONOUNS = re.compile(r"\b(?:he|she|him|her)\b")


def refuse_unsupported(timeless: str) -> None:
    """Raise `UnsupportedQuestion` for topics that events cannot answer.

    Args:
        timeless: the question without its time, with `~` for each camera.
    """
    points_back = any(
        class_of(word) not in (None, *TEXT_CLASSES)
        and not word.endswith(("one", "body"))
        and not class_of(before)
        for before, word in _POINTER.findall(timeless)
    )  # "that car", but not "a man that cycled"
    if _FOLLOW_UP.search(timeless) or (points_back and not re.search(r"\bwho\b", timeless)):
        raise ImpossibleQuestion(f"{_NO_MEMORY}. {EXAMPLES}")
    errors = {_WHO: IdentityQuestion, _NO_ALERT: ImpossibleQuestion}
    for pattern, why in _UNSUPPORTED:
        if re.search(pattern, timeless):
            raise errors.get(why, UnsupportedQuestion)(f"{why}. {EXAMPLES}")


def refuse_alert(question: str) -> None:
    """Refuse "tell me when somebody comes": events of the past would look like a promise."""
    if asks_for_alert(_GREETING.sub("", question)):
        raise ImpossibleQuestion(f"{_NO_ALERT}. {EXAMPLES}")


def refuse_comparison(question: str) -> None:
    """Refuse "more cars today than yesterday?" for what it asks, not for its second time."""
    if _COMPARISON.search(question):
        raise UnsupportedQuestion(f"{_NO_COMPARISON}. Ask for each count by itself. {EXAMPLES}")


def refuse_fragment(timeless: str, *, needs_subject: bool) -> None:
    """Refuse "how many yesterday?", which names nothing to look for: it continues a question."""
    if _FRAGMENT.search(timeless) or (needs_subject and not _SUBJECT.search(timeless)):
        raise ImpossibleQuestion(f"{_NO_MEMORY}. {EXAMPLES}")


def refuse_speaker(bare: str, words: Sequence[str]) -> None:
    """Refuse "what did the driver say?": pictures do not show who speaks."""
    if (speaker := _SPEAKER.search(bare)) and speaker[1] in words:
        raise UnsupportedQuestion(f"{_WHO}, so not who spoke. {EXAMPLES}")


def refuse_state(bare: str) -> None:
    """Refuse "is the door open?": events have no state of things."""
    if _STATE_QUESTION.match(bare):
        raise UnsupportedQuestion(f"{_NO_STATES}. {EXAMPLES}")


def refuse_whole_time(bare: str) -> None:
    """Refuse "was it there all night?": one minute of it would give the answer "yes"."""
    if _THROUGHOUT.search(bare):
        raise UnsupportedQuestion(
            "I can tell how long something was there, not whether it was there all the time. Ask "
            "'how long was the car there?'"
        )


def refuse_relations(bare: str) -> None:
    """Refuse "people with a dog": these are not all people and all dogs."""
    before, between = None, set[str]()
    for part in _PARTS.findall(bare):
        kind = class_of(part)
        if kind is None:
            between.add(part)
            continue
        if before not in (None, kind) and between and not between & _CONJUNCTIONS:
            raise UnsupportedQuestion(
                f"I can't tell whether one thing was with another. Ask for one of them. {EXAMPLES}"
            )
        before, between = kind, set()


def refuse_pronouns(bare: str, labels: Sequence[str], *, nothing: bool) -> None:
    """Refuse "did it come?": everything that came would be an answer."""
    is_about_things = labels and not {"person", *TEXT_CLASSES} & set(labels)
    pronoun = (
        _PRONOUNS.search(bare)
        if nothing
        else _PERSON_PRONOUNS.search(bare)
        if is_about_things
        else None
    )
    if pronoun:
        raise ImpossibleQuestion(
            f"I don't remember earlier questions, so please name what you mean by {pronoun[0]!r}. "
            f"{EXAMPLES}"
        )
