"""Decides which window is analysed next and which is skipped. Start at `scheduler.py`.

A window is *offered* when it arrives from the queue, and *pending* until it is *settled*: analysed
or skipped. It is *busy* if the sizes of its packets suggest activity, and *quiet* otherwise. A
*check* is the regular analysis of a quiet camera. The *step* is the level of `Effort`.
"""
