"""Refuses what a plan cannot express: an answer to a part of a question may be wrong."""

import re

from kilocam.ask.plan import (
    EXAMPLES,
    MAX_REMAINDER_WORDS,
    MAX_SEARCH_WORDS,
    MAX_STAY_S,
    NO_CONDITION,
    RECOGNISED_FIELDS,
    ImpossibleQuestion,
    Intent,
    QuestionPlan,
    UnsupportedQuestion,
)
from kilocam.core.languages import translatable, translate
from kilocam.core.languages.formats import quote
from kilocam.events.search.back_translation import translate_phrase_back

NOT_UNDERSTOOD = translatable("I don't understand the question.")
TOO_MUCH = translatable("That is too much at once. Please ask in fewer words.")
NO_STATES = translatable("I can tell how things were only for a box that is taught under States.")
NO_COMPARISON = translatable("I can only compare counts of two times, cameras or classes.")
NO_NUMBER = translatable(
    "I can't check a number, only count. Ask 'how many people were there at once?'"
)
NO_RELATION = translatable("I can't connect two things, or leave one out, in this way.")
NO_DATE = translatable("An alert can have times of day and weekdays, but no date.")
NO_LIST = translatable("Name one plate, or a list of plates that exists.")
NO_SEQUENCE = translatable("An alert can neither count nor wait for one thing after another.")
ONE_AT_A_TIME = translatable("These are two alerts. Make one for each.")
WHO = translatable("I can't tell who somebody is.")
UNREAD_WORDS = translatable("I don't understand {words} here.")
_ONE_QUESTION = translatable("Please ask one question at a time.")
_COMMAND = (
    r"^(?:delete|remove|erase|wipe|stop(?! sign)|start(?! alert| notif| tell)|restart|disable"
    r"|enable|turn|switch|add(?! up)|create|change|set|(?:open|close|record|sound) (?:the|my|all)"
    r"|unlock|lock|send|e-?mail|call|reboot|export|forget|arm|disarm|mute|download|save|share|zoom"
    r"|pan|cancel|rename|ignore|do not(?! let me)|never|say\b|(?:post|shut|text|forward|upload"
    r"|print|move|point|rotate|tilt|pause|reset|clear|blur|ring|phone|raise|lower|let(?!.* know)"
    r"|put|make|tell|buzz|silence|activate|spray|scare) (?:the|that|this|my|all|him|her|them|off"
    r"|\w+'s|last night)|get rid|get .* (?:towed|removed|fixed|arrested)|play (?:some|a song|music)"
    r"|put plate|order|buy|book)\b"
)
_IMPOSSIBLE = (
    (r"^(?:keep|save|preserve|protect|hold|export|download|do not delete)\b(?! an eye| me| watch)"
     r".*\b(?:footage|video|clip|recording)s?\b",
     translatable('To keep footage, open the camera at that time and press "Save a clip". The clip '
                  'then stays in a case under "Saved", where you can also download it.')),
    (_COMMAND, translatable("I can only answer questions, not change, send or switch anything.")),
    (r"\b(?:address|phone number|password|salary|criminal|religion|nationality|ethnicity|married"
     r"|registered|insur(?:ed|ance)|immigra\w+|pregnant|instagram|revenue|invoice|weigh\w*|costs?"
     r"|temperature|for a living)\b(?!.*\b(?:said|mentioned))|^where do(?:es)? .* (?:live|work)\b"
     r"|^how much (?:did|does|do|was|is|money)\b|^what (?:is|was) in(?:side)? th\w+ (?:\w+ )?(?:box"
     r"|pa[cr])",
     translatable("I can tell only what was seen, read and heard, and nothing about {words}.")),
    (r"\bwhose\b|\bfaces?\b(?! (?:mask|cover))(?<!covered face)|recogni[sz]|\bidentify\b"
     r"|\bname of\b|(?:'s|\bhis|\bher|\btheir) names?\b|\bwho owns\b", WHO),
    (r"\b(?:my|our) (?:\w+ )?(?:son|daughter|kids?|child(?:ren)?|baby|wife|husband|partner|mother"
     r"|father|mum|mom|dad|parents?|brother|sister|uncle|aunt|cousin|grand\w+|family|\w*friends?"
     r"|boss|colleagues?|neighbou?rs?|guests?|cleaner|nanny|tenants?|ex|roommate|landlord)\b(?!'s)"
     r"|\bthe (?:neighbou?rs?|owner|boss|manager|landlord|babysitter|nanny)\b(?!'s)"
     r"|\bdid (?:i|we) (?:come|arrive|get (?:home|back|in)|go|leave\W*(?:$|the house|home|for))",
     WHO),
    (r"\b(?:angry|happy|sad|upset|afraid|scared|nervous|drunk|tired|bored|friendly|suspicious\w*"
     r"|dangerous|honest|feel\w*|think\w*|(?<!not )(?<!\bi )(?<!\bwe )want\w*|trust\w*|intend\w*"
     r"|plan(?:s|ned|ning))\b",
     translatable("I can't tell what somebody feels, thinks or plans.")),
    (r"\bpermi(?:t\w*|ssion)\b|\ballowed\b|\b(?:un)?authori[sz]|\b(?:il)?legal|\btrespass"
     r"|\bsupposed to\b", translatable("I can't tell who is allowed to be where.")),
    (r"^why\b|\bbecause\b", translatable("I can't tell why something happened.")),
    (r"\bwill\b|\bgoing to (?!the\b|~)|\bpredict|\bforecast|\bexpect",
     translatable("I can't tell what will happen.")),
)  # fmt: skip
UNSUPPORTED = (
    (r"^(?:make|write|help|explain|order|what time is it)\b|\bare you\b", NOT_UNDERSTOOD),
    (r"\b(?:notif\w+|alert(?:ed)?|warn(?:ed)?|ping|remind|let \w+ know|keep an eye)\b",
     translatable("No alert was made. For one, write 'tell me when somebody is at the door'.")),
    (r"\bhow (?:fast|tall|old|heavy|big|large|far|warm|cold|hot|much (?:money|is|does))\b"
     r"|\bup or down\b|\bgo(?:ing|ne) (?:up|down)\W*$|\brepeatedly\b"
     r"|\baverage\b|\bat once\b|\bsame time\b|\b(?:per|each|by) (?:second|minute|hour|day|week)\b"
     r"|\bmost (?!recent)|\bmaximum\b|\bpeak\b|\bbus(?:y|ier)\b|\bquiet\w*\b|\btrend"
     r"|\bcompare|\bmore\b|\bfewer\b|\bless\b|\bpercent|\bdifference\b|\b(?:un)?usual\b",
     UNREAD_WORDS),
    (r"^(?:is|are|was|were)\b.*\b(?:all ?right|okay|ok|fine|safe|in order)\b",
     translatable("I can't tell how things are, only what was seen, read and heard.")),
    (r"\bfirst\b.*\blast\b|\blast\b.*\bfirst\b", _ONE_QUESTION),
    (r"\b(?:just|only|exactly) (?:one|an?|\d+)\b|\b(?:only|single|once|twice|several|multiple)\b"
     r"|\b(?:two|three|four|five|\d+) times\b|\b(?:groups?|couple|pair) of\b|\bcrowds?\b",
     NO_NUMBER),
    (r"\b(?:second|third|fourth|fifth|\d+(?:nd|rd|th))\b(?! (?:floor|door|gate))"
     r"|\b(?:long|short)est\b|\b(?:next|previous)\b",
     translatable("I can tell the first and the last one, and none in between.")),
    (r"\b(?:each|every) (?:hour|day|night|morning|evening|time)\b|\b(?:always|daily|regularly)\b"
     r"|^(?:is|are|was|were|did|do|does|has|have|had) (?:all|every(?:one|body)?)\b"
     r"(?!.*\b(?:cam|record|work(?:ing)?\b|online|offline))",
     translatable("I can tell whether there was any, not whether it was all or always.")),
    (r"\bfrom (?:the )?~.* to (?:the )?~|~.* into (?:the )?~",
     translatable("To follow somebody from one camera to another, find them and ask 'where did "
                  "they go next?'")),
    (r"\b(?:talk|speak|spoke)\w* (?:to|with)\b|\b(?:him|her|it|them)sel\w+"
     r"|(?<!say )(?<!said )(?<!says )(?<!saying )\bno\b|\bwithout (?:the )?~"
     r"|\b(?:but|besides|excluding|exclude|apart|instead|other|another|same|later|not|except|nobody"
     r"|nothing|none|neither|nor|never|than|while|between|before|after|afterwards|until|since"
     r"|during|followed|together|both|unless|if|alone|again|else)\b",
     UNREAD_WORDS),
)  # fmt: skip
"""Words that change a question, if they are left without its time; `~` is a camera."""
_ASKABLE = frozenset(
    {"excluded_classes", "with_classes", "min_count", "rules", "direction", "absence"}
).union(RECOGNISED_FIELDS)
"""The fields of `further` for questions. They have their own way to say each of the others."""
_TOPIC = re.compile(r"(?:(?<=\bsaid )|(?<=\bsay )|(?<=\bsays )|(?<=\bmention )).*")
TWO_QUESTIONS = (
    # The answer about the busiest names its time anyway.
    r"^(?!.*\b(?:most|busiest)\b.*(?:and when|what time)\W*$)(how many|)(?!and|.*\").+?\w[,?]? "
    r"and (?:if so,? |at |on |in |tell me )?(?!\1 \w+s\W*$)"
    r"(?:how|when|where|which|what|who|why|if|whether|did|was (?:it|s?he))\b",
    _ONE_QUESTION,
)
THROUGHOUT = (  # one minute of "all night" would give the answer "yes"
    r"^(?:is|are|was|were|(?:did|has|have|had)(?=.*\b(?:been|stay\w*|remain\w*|stand|stood"
    r"|parked)\b))\b.*\b(?:all|the (?:whole|entire)) (?:day|night|time|morning|afternoon|evening"
    r"|week)\b",
    translatable(
        "I can tell how long something was there, not whether it was there all the time. "
        "Ask 'how long was the car there?'"
    ),
)


def refusal(
    reason: str, kind: type[UnsupportedQuestion] = UnsupportedQuestion, **values: object
) -> UnsupportedQuestion:
    """Return the error for a translatable reason, with examples of questions that work."""
    return kind(f"{translate(reason, **values)} {translate(EXAMPLES)}")


def is_command(text: str) -> bool:
    """Whether a sentence asks to change or send something."""
    return bool(re.match(_COMMAND, text))


def refuse_impossible(text: str) -> None:
    """Refuse actions, names, motives and the future; no other wording can help."""
    refuse_words(_TOPIC.sub("", text), *_IMPOSSIBLE, kind=ImpossibleQuestion)


def refuse_words(
    text: str, *rules: tuple[str, str], kind: type[UnsupportedQuestion] = UnsupportedQuestion
) -> None:
    """Refuse a text that has the pattern of a rule; its reason may quote the `{words}`."""
    for pattern, reason in rules:
        if found := re.search(pattern, text):
            raise refusal(reason, kind, words=quote(translate_phrase_back(found[0].strip("? "))))


def check_plan(plan: QuestionPlan, now_us: int) -> None:
    """Refuse a plan that cannot be answered, whoever made it."""
    for side in filter(None, (plan, plan.versus)):
        if side.from_us is not None and side.from_us > now_us:
            raise refusal(translatable("That time has not come yet."), ImpossibleQuestion)
        if side.from_us is not None and side.from_us < 0:
            raise refusal(translatable("That time is too long ago."))
    if len(plan.words) > MAX_SEARCH_WORDS or len(plan.remainder) > MAX_REMAINDER_WORDS:
        raise refusal(TOO_MUCH)
    if plan.min_seconds > MAX_STAY_S:
        raise refusal(translatable("I can't check a stay of more than one day."))
    if plan.intent in (Intent.EVENT, Intent.SIMILAR) and not plan.event:
        raise refusal(translatable("There is no event to which this refers."), ImpossibleQuestion)
    if plan.intent is Intent.COMPARE and (not plan.versus or _side(plan) == _side(plan.versus)):
        raise refusal(NO_COMPARISON)
    if plan.intent is Intent.ALERT and (plan.related or plan.per):
        raise refusal(NO_SEQUENCE)
    has_condition = plan.labels or plan.remainder or plan.cameras or plan.zones or plan.plate_words
    if plan.has_conditions and not _ASKABLE.issuperset(plan.further.filled_fields()):
        raise refusal(translatable("Only an alert can wait for that. Please ask in full."))
    if plan.intent is Intent.ALERT and not has_condition and plan.further == NO_CONDITION:
        raise refusal(translatable("Please say what the alert waits for."))


def _side(plan: QuestionPlan) -> tuple[object, ...]:
    return set(plan.labels), set(plan.cameras), plan.from_us, plan.to_us
