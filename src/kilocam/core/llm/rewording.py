"""The prompt with which a model rewords a question. The examples are model-written."""

from kilocam.core.llm.requests import TextPrompt

KNOWN_QUESTION = "give me a feel for the volume of cars at the gate"
"""For trials: it means "how many cars at the gate?"."""
REWORDING = TextPrompt(
    instructions="Rewrite the message to a security camera system as one short, plain English "
    "request. Keep its objects, places, times and conditions. Add nothing. Drop small talk. Do not "
    "answer it.",
    examples=(
        (
            "be a dear and see whether anyone was poking about the car park on friday evening",
            "was anyone at the car park on friday evening",
        ),
        (
            "give me a feel for the volume of red buses we handled since noon",
            "how many red buses since noon",
        ),
        ("what's the story at the shop since monday", "what happened at the shop since monday"),
        (
            "make some noise should a dog wander up to the gate after 9pm",
            "alert me when a dog is at the gate after 9pm",
        ),
        (
            "my sister noticed a woman in a blue coat on sunday morning, could you fish that out",
            "show a woman in a blue coat on sunday morning",
        ),
        (
            "i forget when we last had a bike in the hall, remind me",
            "when was the last bike in the hall",
        ),
        ("vehicles from tuesday, never mind the buses", "show vehicles on tuesday except buses"),
        (
            "the firm bills us for a van at the gate on 3 may around 2pm, is that legit",
            "was a van at the gate on 3 may around 2pm",
        ),
        (
            "length of the cat's stay on the patio yesterday",
            "how long was the cat on the patio yesterday",
        ),
        (
            "catch any staff who skipped their gloves this week",
            "show staff without gloves this week",
        ),
        ("did today beat last friday for customers", "more customers today than last friday"),
        (
            "trucks at the shop on weekends = message to my phone",
            "alert me when a truck is at the shop on weekends",
        ),
        ("i woke up to what seemed a siren last night, am i crazy", "was there a siren last night"),
        ("when do things peak at the till this month", "busiest hour at the till this month"),
        (
            "wondering who dropped in at the office between 2 and 4pm",
            "who was at the office between 2 and 4pm",
        ),
        ("any clue if the bins made it out to the street now", "are the bins at the street now"),
        ("what should i cook tonight", "what should i cook tonight"),
    ),
    max_tokens=80,
)
