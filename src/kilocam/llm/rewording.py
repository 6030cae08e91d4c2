"""The prompt with which a model rewords a question. The examples are model-written."""

from kilocam.llm.requests import TextPrompt

KNOWN_QUESTION = "hey, tot up the cars at the gate for me"
"""For trials: it means "how many cars at the gate?"."""
REWORDING = TextPrompt(
    instructions="Rewrite the message to a security camera system as one short, plain English "
    "request. Keep its objects, places, times and conditions. Add nothing. Drop small talk. Do not "
    "answer it.",
    examples=(
        ("our fence got sprayed, ugh. be a dear and see whether anyone was poking about the car "
         "park on friday evening", "was anyone at the car park on friday evening?"),
        ("gimme a tally of the red buses we got since noon", "how many red buses since noon?"),
        ("i was on holiday since monday so what's the story", "what happened since monday?"),
    ),
    max_tokens=80,
)  # fmt: skip
