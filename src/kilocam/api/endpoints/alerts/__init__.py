"""Alerts, their actions and the inbox."""
