"""Applies the rules drawn on a camera's picture to tracked objects: zones, lines, crowds, speed.

A hit is one occasion on which an object met such a rule. Notification rules are in `alerts`.
"""
