"""Notifications for users about events and about the problems that Health shows.

Owns: notification rules, each user's inbox, web push, Apprise.
Never does: tell a user more than the user may see in the page.
Start reading at: `rules.py`, `stored_rules.py`, then `service.py`.
"""

from kilocam.alerts.notifications.apprise_services import check_service_url
from kilocam.alerts.notifications.inbox import Inbox, Notification
from kilocam.alerts.notifications.rules import (
    NotificationRule,
    Occurrence,
    Presence,
    RuleConditions,
)
from kilocam.alerts.notifications.sender import NotificationSender
from kilocam.alerts.notifications.service import NotificationService
from kilocam.alerts.notifications.web_push import PushDevice, PushSender

__all__ = [
    "Inbox",
    "Notification",
    "NotificationRule",
    "NotificationSender",
    "NotificationService",
    "Occurrence",
    "Presence",
    "PushDevice",
    "PushSender",
    "RuleConditions",
    "check_service_url",
]
