# SPDX-License-Identifier: GPL-3.0-or-later
"""Export the charts as a Grafana dashboard, and the alert rules as a Prometheus rule file."""

from __future__ import annotations

import re
from typing import Any

from trivet.node.services.metrics.alert_rules import ALERT_RULES, CHANGE_QUERY
from trivet.node.services.metrics.charts import CHARTS, Chart

UNITS = {"per second": "ops", "seconds": "s", "ratio": "percentunit", "count": "short"}
SOURCE = {"type": "prometheus", "uid": "${source}"}
ROUTES = Chart(
    "routes",
    "Workers used by the ten busiest routes",
    "count",
    {"{route}": "topk(10, sum by (route) (rate(trivet_route_seconds_sum[$window])))"},
)


def restrict_to_environment(query: str, environment: str) -> str:
    selector = f'{{environment="{environment}"'
    return re.sub(r"\b(trivet_\w+)(\{)?", lambda match: f"{match[1]}{selector}{',' if match[2] else '}'}", query)


def grafana_dashboard(environment: str) -> dict[str, Any]:
    """Build an importable dashboard. Its data source is a dashboard variable."""
    changes = {
        "name": "Changes",
        "datasource": SOURCE,
        "enable": True,
        "iconColor": "purple",
        "expr": restrict_to_environment("max(trivet_change) > 0", environment),
        "titleFormat": "change",
    }
    return {
        "title": f"Trivet: {environment}",
        "schemaVersion": 39,
        "time": {"from": "now-6h", "to": "now"},
        "templating": {"list": [{"name": "source", "type": "datasource", "query": "prometheus"}]},
        "annotations": {"list": [changes]},
        "panels": [_panel(number, chart, environment) for number, chart in enumerate((*CHARTS, ROUTES))],
    }


def _panel(number: int, chart: Chart, environment: str) -> dict[str, Any]:
    targets = [
        {
            "refId": chr(ord("A") + index),
            "expr": restrict_to_environment(query, environment).replace("$window", "$__rate_interval"),
            "legendFormat": name.replace("{", "{{").replace("}", "}}"),
        }
        for index, (name, query) in enumerate(chart.lines.items())
    ]
    return {
        "id": number + 1,
        "type": "timeseries",
        "title": chart.title,
        "datasource": SOURCE,
        "gridPos": {"x": number % 2 * 12, "y": number // 2 * 8, "w": 12, "h": 8},
        "fieldConfig": {"defaults": {"unit": UNITS[chart.unit], "min": 0}, "overrides": []},
        "targets": targets,
    }


def prometheus_rules(environment: str) -> dict[str, Any]:
    """Build a Prometheus rule file, for use with Alertmanager."""
    rules = [
        {
            "alert": f"Trivet{rule.name.capitalize()}",
            "expr": restrict_to_environment(f"({rule.query}) unless on () ({CHANGE_QUERY})", environment),
            "for": f"{rule.seconds}s",
            "labels": {"environment": environment},
            "annotations": {
                "summary": re.sub(r"\{(\w+)(:[^}]*)?\}", _to_prometheus_template, rule.reason),
                "next_command": rule.command.format(environment=environment),
            },
        }
        for rule in ALERT_RULES
    ]
    return {"groups": [{"name": f"trivet-{environment}", "rules": rules}]}


def _to_prometheus_template(field: re.Match[str]) -> str:
    if field[1] != "value":
        return f"{{{{ $labels.{field[1]} }}}}"
    return "{{ $value | humanizePercentage }}" if field[2].endswith("%") else '{{ $value | printf "%.1f" }}'
