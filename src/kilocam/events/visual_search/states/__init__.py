"""The states of boxes: their classifier, and their periods as events."""
