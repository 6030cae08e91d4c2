"""The one lexicon of searches, questions and alerts: nouns, colours and verbs.

A word that is missing here still works: pictures decide about it. These lists tell which class it
has, and whether a single picture can show it.
"""

import difflib
import re
from functools import lru_cache

from kilocam.core.types.object_classes import OBJECT_GROUPS, SOUND, SPEECH, TEXT, UNKNOWN
from kilocam.events.search.vocabulary import (
    CLOTHING_WORDS,
    COMMON_WORDS,
    SOUND_WORDS,
    STOP_WORDS,
    word_set,
)

CLASS_GROUPS = {**OBJECT_GROUPS, TEXT: (TEXT,), SPEECH: (SPEECH,), SOUND: (SOUND,)}
"""Classes and groups that a question can name, with their labels."""
CYCLIST = "cyclist"
"""A pseudo class for searches: bicycles that moved with a person on or beside them."""
UNKNOWN_THING = "unknown-thing"
"""The noun of the class `UNKNOWN`, whose name alone is an adjective: "unknown people"."""
_SYNONYMS = {
    UNKNOWN_THING: UNKNOWN,
    "people": "person", "man": "person", "men": "person", "woman": "person", "women": "person",
    "human": "person", "somebody": "person", "someone": "person", "anybody": "person",
    "anyone": "person", "walker": "person", "pedestrian": "person", "child": "person",
    "children": "person", "boy": "person", "girl": "person", "lady": "person", "guy": "person",
    "gentleman": "person", "kid": "person", "visitor": "person", "intruder": "person",
    "burglar": "person", "thief": "person",
    "customer": "person", "stranger": "person", "everybody": "person", "everyone": "person",
    "automobile": "car", "van": "car", "taxi": "car", "suv": "car", "lorry": "truck",
    "lorries": "truck", "coach": "bus", "ship": "boat", "bike": "bicycle",
    "motorbike": "motorcycle", "moped": "motorcycle", "scooter": "motorcycle", "puppy": "dog",
    "kitten": "cat", "luggage": "suitcase", "rucksack": "backpack", "purse": "handbag",
    "traffic": "vehicle", "said": "speech", "says": "speech", "say": "speech", "saying": "speech",
    "spoke": "speech", "spoken": "speech", "heard": "speech", "hear": "speech", "speak": "speech",
    "speaking": "speech", "talk": "speech", "talked": "speech", "talking": "speech",
    "mention": "speech", "mentioned": "speech", "shout": "speech", "shouted": "speech",
    "shouting": "speech", "sign": "text", "lettering": "text",
    "plate": "text", "written": "text", "reads": "text", "sounds": "sound", "noise": "sound",
}  # fmt: skip
"""Other names of classes. No class of an event from outside may have one of them."""
TEXT_AND_AUDIO_CLASSES = frozenset({SPEECH, TEXT, SOUND})
"""Classes of OCR text, transcripts and sounds."""
_SPELL_CHECKED = [
    word
    for word in (*CLASS_GROUPS, CYCLIST, *_SYNONYMS)
    if _SYNONYMS.get(word, word) != UNKNOWN and _SYNONYMS.get(word) not in TEXT_AND_AUDIO_CLASSES
]
"""Words whose misspellings are recognised; "spraying" is not "saying"."""
_NOT_CLASSES = ("beard", "coat")
"""Words that must not be taken for misspelt classes, here "bear" and "cat"."""


def _forms(verbs: str) -> dict[str, str]:
    """Map all forms of verbs such as "taking/take/took" to the first; regular ones are added."""
    forms = {}
    for entry in verbs.split():
        participle, base, *irregular = entry.split("/")
        third = f"{base}es" if base.endswith(("sh", "ch", "ss")) else f"{base}s"
        regular = (participle, base, third, f"{participle.removesuffix('ing')}ed")
        forms.update(dict.fromkeys((*regular, *irregular), participle))
    return forms


ARTICLES = word_set("a an the my our his her their its your some any")
PREPOSITIONS = word_set("""
    with without in on at near by under over behind beside into onto inside from of through against
    around across to for
""")
CONJUNCTIONS = frozenset({"and", "or", ","})
LINKS = ARTICLES | PREPOSITIONS | CONJUNCTIONS | {"wearing"}
"""Words that only count before a word with content."""
SHADES = word_set("dark light bright pale all coloured colored")
COLOUR_NAMES = {
    "gray": "grey", "silver": "grey", "navy": "blue", "maroon": "red", "burgundy": "red",
    "violet": "purple",
}  # fmt: skip
"""Further names of the colours that events have."""

_KINDS = {
    "person": """
        mailman postman postwoman postie carrier courier driver deliveryman messenger milkman worker
        workman employee staff contractor builder gardener landscaper cleaner janitor plumber
        electrician technician mechanic handyman repairman engineer painter roofer officer cop
        policeman policewoman firefighter fireman paramedic nurse doctor guard cashier clerk waiter
        chef operator salesman salesperson solicitor binman collector inspector jogger runner
        skateboarder teenager teen toddler baby adult youth senior student female male smoker
        woman lady girl boy child kid crew user
    """,
    "car": "cab convertible limousine jeep tesla bmw audi toyota honda ford mercedes porsche",
    "truck": "pickup semi tanker semi-truck",
    "vehicle": "ambulance camper motorhome",
    "dog": "labrador poodle terrier retriever husky bulldog",
    "bird": "pigeon crow chicken duck seagull owl hummingbird",
}
VISIBLE_KINDS = {word: kind for kind, words in _KINDS.items() for word in words.split()}
"""Nouns for some objects of a class; only a picture tells which."""
BODY_STYLES = word_set("van minivan sedan saloon hatchback suv coupe taxi")
"""Kinds of cars. Only a picture tells which; no text is searched for them."""
UNKNOWN_PEOPLE = word_set("intruder stranger burglar thief prowler trespasser shoplifter")
_FURTHER_NOUNS = {
    **dict.fromkeys(BODY_STYLES | {"auto"}, "car"),
    **dict.fromkeys(UNKNOWN_PEOPLE, "person"),
    **dict.fromkeys(word_set("""
        shopper guest client caller folk individual passerby passer-by bloke dude chap patron
    """), "person"),
    **dict.fromkeys(word_set("pet wildlife critter creature"), "animal"),
    **dict.fromkeys(word_set("biker bicyclist"), CYCLIST),
    "motorcyclist": "motorcycle", "kitty": "cat", "pup": "dog", "doggy": "dog", "hgv": "truck",
    "e-bike": "bicycle", "ebike": "bicycle",
}  # fmt: skip
LARGE_GARMENTS = word_set("""
    jacket coat shirt t-shirt tshirt hoodie jumper sweater sweatshirt pullover top trousers pants
    jeans shorts dress skirt suit uniform clothes clothing outfit raincoat blouse overalls tracksuit
""")
"""Garments whose colour is a main colour of the person, unlike that of a hat."""
GARMENTS = (
    LARGE_GARMENTS
    | CLOTHING_WORDS
    | word_set("""
    mask balaclava beanie hardhat goggles sunglasses boots shoes sneakers trainers apron tie hi-vis
    high-vis ppe harness hairnet headphones gear badge lanyard
""")
)
DELIVERED_THINGS = word_set("package parcel box delivery letter envelope newspaper pizza mail")
WILD_ANIMALS = word_set("""
    raccoon fox deer coyote squirrel rabbit rat mouse skunk possum badger hedgehog boar snake wolf
    bobcat
""")
THINGS = (
    DELIVERED_THINGS
    | WILD_ANIMALS
    | word_set("""
    ladder umbrella forklift pallet
    trolley cart stroller pram pushchair wheelchair skateboard crate container trailer tractor crane
    excavator mower lawnmower wheelbarrow bin dumpster cone rack door window light tool crowbar
    knife gun weapon torch flashlight phone laptop clipboard bottle cup ball toy cigarette leash
    card logo beard drone spill puddle hose fence wall roof couch sofa costume shipment
""")
)
"""Things without a class that people often ask for."""
MASS_NOUNS = word_set("""
    smoke fire snow rain water ice fog mail post trash garbage rubbish litter graffiti food police
    ppe gear clothing hair luggage staff equipment hi-vis high-vis protection something anything
""")
BRANDS = word_set("amazon fedex ups usps dhl dpd gls hermes evri uber doordash")

VISIBLE_VERBS = _forms("""
    carrying/carry/carries/carried holding/hold/held pushing/push pulling/pull dragging/drag
    climbing/climb jumping/jump running/run/ran jogging/jog sitting/sit/sat lying/lie/lay
    sleeping/sleep/slept playing/play smoking/smoke eating/eat/ate drinking/drink/drank
    digging/dig/dug fighting/fight/fought falling/fall/fell/fallen crawling/crawl kneeling/kneel
    riding/ride/rode using/use mowing/mow sweeping/sweep/swept washing/wash loading/load
    unloading/unload lifting/lift waving/wave swimming/swim/swam towing/tow spraying/spray
    slipping/slip tripping/trip bending/bend cutting/cut cleaning/clean kicking/kick
    hiding/hide/hid crouching/crouch throwing/throw/threw shovelling/shovel photographing/photograph
""")
"""Verbs for actions that a single picture can show."""
PLACING_VERBS = _forms("""
    leaving/leave/left dropping/drop abandoning/abandon dumping/dump forgetting/forget/forgot
    putting/put
""")
HANDLING_VERBS = PLACING_VERBS | _forms("""
    taking/take/took/taken stealing/steal/stole/stolen grabbing/grab removing/remove
    delivering/deliver bringing/bring/brought collecting/collect picking/pick swiping/swipe
    emptying/empty/empties/emptied fetching/fetch nicking/nick
""")
"""Verbs for handling a thing. A picture cannot show the action, only somebody with the thing."""
UNSEEN_VERBS = HANDLING_VERBS | _forms("""
    opening/open closing/close/shut locking/lock unlocking/unlock touching/touch
    breaking/break/broke trying/try/tries/tried tampering/tamper messing/mess damaging/damage
    scratching/scratch hitting/hit bumping/bump escaping/escape exiting/exit entering/enter
    departing/depart disappearing/disappear peeking/peek peering/peer snooping/snoop sneaking/sneak
    speeding/speed/sped reversing/reverse blocking/block chasing/chase following/follow
    tailgating/tailgate vandalising/vandalise vandalizing/vandalize paying/pay/paid
    buying/buy/bought looking/look checking/check shoplifting/shoplift feeding/feed/fed
""")
"""Verbs for actions that no single picture can show."""
UNSEEN_QUALITIES = word_set("""
    unknown unfamiliar unattended stray strange wrong slowly fast repeatedly group two three four
    five
""")
PARTICLES = word_set("up off out away down behind")
LINGERING_VERBS = _forms("loitering/loiter lingering/linger lurking/lurk prowling/prowl")
PRESENCE_VERBS = frozenset(
    _forms("""
    walking/walk driving/drive/drove/driven arriving/arrive approaching/approach stepping/step
    standing/stand/stood staying/stay waiting/wait wandering/wander roaming/roam strolling/stroll
    visiting/visit appearing/appear returning/return heading/head travelling/travel/traveled
    getting/get/gotten going/go/gone remaining/remain seeing/see spotting/spot detecting/detect
    noticing/notice occurring/occur finding/find/found receiving/receive showing/show logging/log
    counting/count spending/spend registering/register triggering/trigger reaching/reach
    containing/contain featuring/feature involving/involve sighting/sight catching/catch
    landing/land rolling/roll chilling/chill
""")
)
"""Verbs that only say that something is there, and so do not narrow a search."""
FILLERS = word_set("""
    am outside outdoors nearby somewhere home lately approximately roughly possibly even too as well
    instances instance detections detection sightings videos recordings images image photos
    snapshots snapshot results feed locate doing towards toward down off away back ok okay quickly
    kindly usually typically normally lot lots each those these whenever either might describe
    rough exact honestly basically literally definitely anyway though round sometime anytime
    triggers stuff mic microphone cctv whatsoever tally totals amount
    whatever asap numbers audible cams sort audio timestamps timestamp arrival arrivals
""")
_KNOWN = (
    COMMON_WORDS | GARMENTS | THINGS | MASS_NOUNS | UNSEEN_QUALITIES | PRESENCE_VERBS | FILLERS
).union(VISIBLE_VERBS, UNSEEN_VERBS, SOUND_WORDS) - {
    "traffic",
    "luggage",
    "cycle",
    "said",
    "written",
}
"""Known words, which are never taken for misspelt classes: "carts" is not "cars"."""
_IRREGULAR = {
    "people": "person", "children": "child", "thieves": "thief", "knives": "knife", "mice": "mouse",
    "wolves": "wolf", "passersby": "passerby", "passers-by": "passer-by",
}  # fmt: skip
_NOUNS = (GARMENTS | THINGS | {CYCLIST}).union(
    VISIBLE_KINDS, _FURTHER_NOUNS, CLASS_GROUPS, ("man", "guy", "bike", "scooter", "motorbike")
)

ALL_WORDS = _KNOWN.union(
    _NOUNS,
    _SYNONYMS,
    _IRREGULAR,
    LINKS,
    SHADES,
    COLOUR_NAMES,
    BRANDS,
    PARTICLES,
    LINGERING_VERBS,
    (f"{each}s" for each in (*_NOUNS, *_SYNONYMS) if not each.endswith(("s", "ed", "ing", "y"))),
    ("buses", "lorries", "deliveries", "boxes"),
)


@lru_cache(maxsize=4096)
def singular(word: str) -> str:
    """Return the singular of a noun of these lists, and other words as they are."""
    forms = (
        word.removesuffix("s"),
        word.removesuffix("es"),
        re.sub("ies$", "y", word),
        re.sub("men$", "man", word),
    )
    found = next((each for each in forms if each != word and each in _NOUNS), word)
    return _IRREGULAR.get(word, found)


@lru_cache(maxsize=4096)
def class_of(word: str) -> str | None:
    """Return the class that a word names: by name, plural, synonym or a small misspelling."""
    for form in (word, word.removesuffix("s"), word.removesuffix("es"), re.sub("ies$", "y", word)):
        known = _SYNONYMS.get(form, form)
        if form == UNKNOWN:
            return None
        if known in CLASS_GROUPS or known == CYCLIST:
            return known
    if len(word) < 5 or word in STOP_WORDS:
        return None
    singular = word.removesuffix("s")
    if singular in _NOT_CLASSES:
        return None
    near = difflib.get_close_matches(singular, _SPELL_CHECKED, n=1, cutoff=0.85) or [
        each
        for each in _SPELL_CHECKED
        if each[0] == singular[0] and sorted(each) == sorted(singular)
    ]  # swapped letters: "bycicle", "costumer"
    return _SYNONYMS.get(near[0], near[0]) if near else None


@lru_cache(maxsize=4096)
def kind_of(word: str) -> str | None:
    """Return the class or group to which a noun belongs."""
    one = singular(word)
    if kind := VISIBLE_KINDS.get(one) or _FURTHER_NOUNS.get(one):
        return kind
    return None if one in _KNOWN or "'" in word or not word.isascii() else class_of(word)


def is_visible_kind(word: str) -> bool:
    """Whether a noun says more than its class, as "courier" does."""
    return singular(word) in VISIBLE_KINDS and not class_of(word)


def labels_of(word: str) -> tuple[str, ...]:
    """Return the labels of a noun; none if it has no class."""
    kind = kind_of(word)
    return CLASS_GROUPS.get(kind, (kind,)) if kind else ()


def is_thing(word: str) -> bool:
    """Whether a word is a known noun without a class."""
    one = singular(word)
    return not kind_of(word) and (one in THINGS or one in GARMENTS or one in MASS_NOUNS)
