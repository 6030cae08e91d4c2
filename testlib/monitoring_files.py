"""Reads the alert rules and the dashboard in `deploy/`."""

import json
from typing import Any

import yaml
from testlib.helm_chart import DEPLOY

ALERTS = DEPLOY / "prometheus/alerts.yml"


def alert_rules() -> list[dict[str, Any]]:
    groups = yaml.safe_load(ALERTS.read_text())["groups"]
    return [rule for group in groups for rule in group["rules"]]


def dashboard_queries() -> dict[str, str]:
    """Each query by the name of its panel, with values for Grafana's variables."""
    panels = json.loads((DEPLOY / "grafana/dashboard.json").read_text())["panels"]
    return {
        f"{panel['title']} ({panel['id']}{target['refId']})": target["expr"]
        .replace("$job", "kilocam")
        .replace("$__rate_interval", "1m")
        for panel in panels
        for target in panel.get("targets", [])
    }
