"""Words of searches, questions and alerts that are no class, camera or time, by their meaning."""

import re

from kilocam.events.kinds.reported_events import FAULT_LABELS, SIGNAL_LABELS


def word_set(text: str) -> frozenset[str]:
    """Return the words of a list."""
    return frozenset(re.findall(r"[a-z'-]+", text))


COLOURS = word_set("black grey white red orange brown yellow green blue purple pink")
STOP_WORDS = word_set("""
    a an the at in on by of near to from with and or any all some is was were are there did do does
    who what when where which show me find see seen every camera cameras cam event events it that
    this has have had been be for my our your please i you we they can could
""")
RECORDING_WORDS = word_set("""
    dark offline online outage outages gap gaps recording recorded coverage missing
    connected disconnected working alive frozen live running up down footage lose lost work worked
    status state health healthy
""")
"""Words for what was recorded."""
STATUS_WORDS = word_set("status state health healthy")
OUTAGE_WORDS = word_set("dark offline outage outages gap gaps coverage frozen disconnected")
CAMERA_WORDS = word_set("offline online recording connected disconnected working running")
IGNORED_WORDS = word_set("""
    how many much often count number long time times duration which first earliest last
    latest newest most recent recently begin began start started end ended since seen saw
    spotted detected noticed observed appear appeared appears show showed shown shows up
    present visible pass passed passes passing come came comes coming go went goes visit
    visited visits visible view around total altogether overall ever happen happened happens
    happening going summary summarise summarize overview activity activities traffic tell
    list give display get look looked search footage video clip clips picture pictures
    recording recorded moment moments exactly kind kinds type types were been being day so
    far yet just now currently right still there's what's colour colours color colors
    anything something everything thing things object objects us also into out through about
    very really along across past today's yesterday's per together ago would should if then
    hearing read said reading written word words phrase stay stayed stand stood remain
    remained spend spent was were here other another please kilocam hello hi thanks
    them they he she him her his their got own wear wears wearing wore worn dressed hang hanging
    hung
    anywhere somewhere everywhere actually maybe perhaps whole entire rn one ones
    catch caught capture captured film filmed pick picked record notice detect spot observe
    different already earlier new news current
""")
"""Words that do not change what is searched."""
MOTION_WORDS = word_set("""
    parked parking standing stationary motionless walk walked walking drive drove driven
    driving ride rode riding run ran running move moved moving cycle cycled cycling travel
    travelled arrive arrived arriving doing stop stopped stopping stops moves runs
""")
"""Words for movement, which events do not distinguish."""
MOVEMENT_WORDS = word_set(
    "run ran running move moved moving stop stopped stopping stops moves runs"
)
"""Movements that are more than being there."""
PERSON_WORDS = word_set("""
    man men woman women boy boys girl girls child children kid kids lady ladies gentleman guy guys
    intruder intruders stranger strangers burglar burglars thief
""")
"""Words for people, whom events do not distinguish."""
ANY_PERSON_WORDS = word_set("man men guy guys")
"""Words that often mean any person."""
PRESENCE_WORDS = word_set("""
    come comes coming came go goes going went walk walks walking walked drive drives driving drove
    pull pulls pulling arrive arrives arriving arrived appear appears appeared approach approaches
    approaching pass passes passing passed past show shows turn turns visit visits get gets step
    steps detected detects detect spotted spots spot sees noticed visible present around nearby
    along across onto inside towards toward next something anything happens activity there's
    somebody's someone's anyone's ever new wear wears wearing dressed whenever anywhere thanks
""")
"""Words that only say that something is there."""
EVENT_WORDS = word_set(" ".join((*SIGNAL_LABELS, *FAULT_LABELS)))
"""Words of events that are no objects, and that can be found by their class."""
SOUND_WORDS = word_set("""
    bark barks barked barking meow meowing scream screams screamed screaming gunshot gunshots siren
    sirens alarm alarms doorbell bell horn explosion thunder fireworks knock knocked knocking crying
    bang bangs banging honk honks honked honking beeping yelling howling gunfire footsteps music
""")
"""Words for sounds: "did the dog bark?" does not ask for a picture of a dog."""
SOUND_VERBS = word_set(
    "ring rings ringing rang rung off sounded sounding like beep beeps beeped blaring"
)
"""Verbs for some sounds."""
CLOTHING_WORDS = word_set("""
    jacket jackets coat coats shirt shirts t-shirt hoodie hoodies jumper sweater pullover top
    trousers pants jeans shorts dress skirt suit vest hat cap hood helmet uniform glasses scarf
    gloves clothes clothing
""")
"""Clothes; events only have their main colours."""
COMMON_WORDS = IGNORED_WORDS | MOTION_WORDS | RECORDING_WORDS | COLOURS | CLOTHING_WORDS
"""Words that do not name a camera by themselves."""
