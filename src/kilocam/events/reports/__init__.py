"""Summaries of stored events: review, charts, the daily digest and the timeline."""
