# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate docs/roles/ and the usage section of each role's README, from its argument specs and task files."""

from __future__ import annotations

import re
from typing import Any

import yaml

from pages.paths import ROOT

TASK_FILES = (
    *("main", "validate", "install", "configure", "start", "stop"),
    *("bootstrap", "start_async", "stop_async", "disable", "heal", "forget"),
)
HOSTS = {"edge": "trivet_edge", "grid": "trivet_grid"}
"""The roles that do not run on ``trivet_nodes``."""
LONGEST_DEFAULT = 40
GENERATED = "<!-- Written by bin/docs from roles/{role}/. Do not edit. -->"
INTRODUCTION = "Each page has a role's variables, with their default in parentheses unless it is long or computed."


def pages() -> dict[str, str]:
    """Return the index and each role's page, by path."""
    roles = sorted(path.parents[1].name for path in (ROOT / "roles").glob("*/defaults/main.yml"))
    specs = {role: _argument_spec(role) for role in roles}
    texts = {"README": _index(specs), **{role: _page(role, specs[role]) for role in roles}}
    return {f"docs/roles/{name}.md": text for name, text in texts.items()}


def usage(role: str) -> str:
    """Return an example play, and links to the role's variables and to the inventory that it needs."""
    return f"""```yaml
- hosts: {HOSTS.get(role, "trivet_nodes")}
  become: true
  roles: [trivet.commerce.{role}]
```

Run it on [a converged inventory](../../docs/how-to/ansible.md). See [its variables](../../docs/roles/{role}.md).
"""


def _argument_spec(role: str) -> dict[str, Any]:
    path = ROOT / "roles" / role / "meta" / "argument_specs.yml"
    spec: dict[str, Any] = yaml.safe_load(path.read_text(encoding="utf-8"))["argument_specs"]["main"]
    return spec


def _index(specs: dict[str, dict[str, Any]]) -> str:
    items = [f"- [{role}]({role}.md): {_markdown(spec['short_description'])}" for role, spec in specs.items()]
    return "\n".join([GENERATED.format(role="*"), "", "# Roles", "", INTRODUCTION, "", *items, ""])


def _page(role: str, spec: dict[str, Any]) -> str:
    task_files = [f"`{name}`" for name in TASK_FILES if (ROOT / "roles" / role / "tasks" / f"{name}.yml").is_file()]
    blocks = [
        GENERATED.format(role=role),
        f"# Role `trivet.commerce.{role}`",
        f"{_markdown(spec['short_description'])}. See [its README](../../roles/{role}/README.md).",
        *_paragraphs(spec),
        f"Task files (`tasks_from`): {', '.join(task_files)}.",
    ]
    if options := spec.get("options"):
        blocks.append(f"Variables ([all defaults](../../roles/{role}/defaults/main.yml)):")
        blocks.append("\n".join(f"- `{name}`{_default(item)}: {_description(item)}" for name, item in options.items()))
    return "\n\n".join(blocks).rstrip("\n") + "\n"


def _default(option: dict[str, Any]) -> str:
    """Return the default in parentheses, or an empty string if it is long or a template."""
    if "default" not in option:
        return " (required)" if option.get("required") else ""
    value = option["default"]
    if not isinstance(value, str):
        value = yaml.safe_dump(value, default_flow_style=True, width=10**6, sort_keys=False)
        value = value.strip().removesuffix("...").strip()
    if len(value) > LONGEST_DEFAULT or re.search(r"[`\n]|\{\{", value):
        return ""
    return f" (`{value}`)" if value else ' (`""`)'


def _description(option: dict[str, Any]) -> str:
    sentences = _paragraphs(option)
    if choices := option.get("choices"):
        quoted = ['`""`' if choice == "" else f"`{choice}`" for choice in choices]
        sentences.append(f"One of {', '.join(quoted)}.")
    sentences += [f"`{key}`: {_description(inner)}" for key, inner in (option.get("options") or {}).items()]
    return " ".join(sentences)


def _paragraphs(spec: dict[str, Any]) -> list[str]:
    description = spec.get("description") or []
    return [_markdown(part) for part in ([description] if isinstance(description, str) else description)]


def _markdown(text: str) -> str:
    """Convert Ansible's markup: C(code), V(value), O(option), E(variable), I(italics), B(bold)."""
    text = re.sub(r"\b[CVOE]\(([^()]*)\)", r"`\1`", " ".join(text.split()))
    text = re.sub(r"\bI\(([^()]*)\)", r"*\1*", text)
    return re.sub(r"\bB\(([^()]*)\)", r"**\1**", text)
