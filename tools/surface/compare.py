#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Print the breaking changes between two releases of Trivet, given two outputs of `read.py`.

    tools/surface/compare.py OLD.jsonl NEW.jsonl

It also compares two recordings by tests/unit/surface/record.py, such as those in `recorded/`.

Additions and undocumented variables are ignored; hidden commands are compared. A line that begins with "default"
reports a changed default value. With --no-defaults, such lines are neither printed nor counted.

Exit codes: 0 no breaking changes, 1 breaking changes (one per line), 2 a file cannot be read.
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

Item = dict[str, Any]
Surface = dict[tuple[str, str], Item]
WIDER = {("integer", "float"), ("int", "float"), ("bool", "str"), ("int", "str"), ("float", "str"), ("path", "text")}
"""Pairs of old and new types where the new type accepts every value of the old one."""
CONTAINERS = {"Sequence", "Iterable", "Mapping", "Collection"}
CLASS = re.compile(r"\b[a-z_]+\.[A-Z]\w*")
"""Matches a Trivet class in a type annotation, or at the start of a member's qualified name."""

RENAMED: dict[str, dict[str, str]] = json.loads(Path(__file__).with_name("renamed.json").read_text(encoding="utf-8"))
"""Current names, by kind, of the items that `read.py` names after a class, a module or a row in the docs."""


def main() -> int:
    """Compare two surfaces."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    parser.add_argument("--no-defaults", action="store_true", help="leave changed defaults out")
    args = parser.parse_args()
    try:
        old, new = _read(args.old), _read(args.new)
    except (OSError, ValueError, KeyError, TypeError) as error:
        parser.error(f"cannot read what `read.py` prints: {error}")
    lost = [line for line in losses(old, new) if not (args.no_defaults and line.startswith("default"))]
    for line in lost:
        print(line)
    return 1 if lost else 0


def _read(path: Path) -> Surface:
    items = [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines() if line.strip()]
    if not items:
        raise ValueError(f"{path} is empty")
    return {(item["kind"], item["name"]): item for item in items}


def losses(old: Surface, new: Surface) -> Iterator[str]:
    """Yield one line for each item that was removed or changed incompatibly."""
    old = {(key if key in new else _current_address(*key)): item for key, item in old.items()}
    renamed = renames(old, new)
    lost = {key for key in old if key not in new and (key[0], _renamed(key[1], renamed)) not in new}
    for (kind, name), before in sorted(old.items()):
        if before.get("documented") is False:
            continue
        if (kind, name) in lost:
            if not _told_before(kind, name, lost, old):
                yield f"gone     {kind} {name}"
            continue
        after = new.get((kind, name)) or new[kind, _renamed(name, renamed)]
        for change in CHECKS.get(kind, lambda before, after: ())(_with_names(before, renamed), after):
            label, _, detail = change.partition(": ")
            yield f"{label:<8} {kind} {name}: {detail}"
    yield from _moved_arguments(old, new)
    yield from _new_demands(old, new)


def _current_address(kind: str, name: str) -> tuple[str, str]:
    subject, colon, code = name.partition(":")
    return kind, RENAMED.get(kind, {}).get(subject, subject) + colon + code


def _current_type(annotation: str) -> str:
    for old, new in RENAMED["type"].items():
        annotation = annotation.replace(old, new)
    return annotation


def renames(old: Surface, new: Surface) -> dict[str, str]:
    """Map the old names of renamed or moved classes to the new ones, by comparing corresponding annotations.

    Such a rename breaks no caller, who only receives instances. Importable names are separate items
    ("class trivet.api.…").
    """
    mapping: dict[str, str] = {}
    for _ in range(4):  # Each pass finds the classes referenced by those found in the previous pass.
        for (kind, name), before in old.items():
            after = new.get((kind, name)) or new.get((kind, _renamed(name, mapping)))
            if after is None or kind not in ("class", "function", "method", "attribute"):
                continue
            for old_type, new_type in zip(_types(before, after), _types(after, before), strict=False):
                old_classes, new_classes = CLASS.findall(old_type), CLASS.findall(new_type)
                if CLASS.sub("", old_type) == CLASS.sub("", new_type):
                    mapping |= {a: b for a, b in zip(old_classes, new_classes, strict=True) if a != b}
    return mapping


def _types(item: Item, other: Item) -> list[str]:
    """Return an item's own type and the types of the parameters in both items, so that added ones are skipped."""
    other_names = {parameter["name"] for parameter in other.get("parameters", ())}
    shared = (parameter for parameter in item.get("parameters", ()) if parameter["name"] in other_names)
    parameters = sorted(shared, key=lambda parameter: str(parameter["name"]))
    return [item.get("type") or item.get("returns") or "", *(parameter["type"] for parameter in parameters)]


def _renamed(name: str, renamed: dict[str, str]) -> str:
    """Apply class renames to a member's qualified name."""
    match = CLASS.match(name)
    return renamed.get(match[0], match[0]) + name[match.end() :] if match else name


def _with_names(item: Item, renamed: dict[str, str]) -> Item:
    """Apply class renames to an item's type annotations."""
    if not renamed or not {"type", "returns", "parameters"} & item.keys():
        return item
    text = CLASS.sub(lambda found: renamed.get(found[0], found[0]), json.dumps(item))
    return json.loads(text)  # type: ignore[no-any-return]


def _told_before(kind: str, name: str, lost: set[tuple[str, str]], old: Surface) -> bool:
    """Return whether the removal of the item's command, class or error is already reported."""
    if kind in ("option", "argument", "command"):
        return ("command", name.rpartition(" ")[0]) in lost
    if kind == "exit code" and name.startswith("error "):
        return ("class", f"trivet.errors.{name.removeprefix('error ')}") in lost
    if kind in ("method", "attribute") and (match := CLASS.match(name)):
        owners = {
            address for (item_kind, address), item in old.items() if item_kind == "class" and item["type"] == match[0]
        }
        return any(("class", address) in lost for address in owners)
    return False


def _moved_arguments(old: Surface, new: Surface) -> Iterator[str]:
    """Report arguments that moved to another position. Renaming one in place is compatible."""
    positions = {
        (name.rpartition(" ")[0], item["called"]): name for (kind, name), item in new.items() if kind == "argument"
    }
    for (kind, name), before in sorted(old.items()):
        if (
            kind == "argument"
            and (new_name := positions.get((name.rpartition(" ")[0], before["called"]), name)) != name
        ):
            yield f"changed  argument {name}: {before['called']} is now number {new_name.rpartition(' ')[2]}"


def _new_demands(old: Surface, new: Surface) -> Iterator[str]:
    """Report new required options, arguments and variables of existing commands and roles."""
    for (kind, name), after in sorted(new.items()):
        if (kind, name) in old or not after.get("required"):
            continue
        if kind in ("option", "argument") and ("command", name.rpartition(" ")[0]) in old:
            yield f"demanded {kind} {name}"
        if kind == "role variable" and ("role", after["role"]) in old:
            yield f"demanded {kind} {name}"


def _value(before: Item, after: Item) -> Iterator[str]:
    """Compare two versions of an option, argument, variable or setting."""
    if after.get("required") and not before.get("required"):
        yield "demanded: it could be left out"
    old_type, new_type = _current_type(str(before.get("type"))), _current_type(str(after.get("type")))
    if old_type != new_type and not _takes_all(old_type, new_type):
        yield _other_type(old_type, new_type)
    choices = set(map(str, before.get("choices") or ())) - set(map(str, after.get("choices") or ()))
    if choices and after.get("choices"):
        yield f"refused: {' '.join(sorted(choices))}"
    for key, meaning in {"flag": "whether it takes a value", "values": "how many values it takes"}.items():
        if before.get(key) != after.get(key):
            yield f"changed: {meaning}: {before.get(key)} → {after.get(key)}"
    if before.get("several") and not after.get("several"):
        yield "changed: it could be given several times"
    if before.get("environment") and before["environment"] != after.get("environment"):
        yield f"changed: ${before['environment']} stood for it"
    if not _matches_all(before.get("takes"), after.get("takes")):
        yield f"type: {before.get('takes')} → {after.get('takes')}"
    if before.get("default") != after.get("default") and not after.get("required"):
        yield f"default: {_short(before.get('default'))} → {_short(after.get('default'))}"


def _matches_all(before: Any, after: Any) -> bool:
    """Return whether a setting's pattern is unchanged, or is a list of words that has only gained some."""
    if all(isinstance(pattern, str) and re.fullmatch(r"\w+(\|\w+)*", pattern) for pattern in (before, after)):
        return set(before.split("|")) <= set(after.split("|"))
    return bool(before == after)


def _other_type(before: str, after: str) -> str:
    if before.startswith("one of ") and after.startswith("one of "):
        return f"refused: {' '.join(word for word in before.split() if word not in after.split())}"
    return f"type: {before} → {after}"


def _takes_all(before: str, after: str) -> bool:
    if before.startswith("one of ") and after.startswith("one of "):
        return set(before.split()) <= set(after.split())
    return (before, after) in WIDER or (before.startswith("one of ") and after in ("text", "str"))


def _call(before: Item, after: Item) -> Iterator[str]:
    """Compare two signatures of a function, method or constructor."""
    new_parameters = {parameter["name"]: parameter for parameter in after["parameters"]}
    kinds = {parameter["takes"] for parameter in after["parameters"]}
    positional = [name for name, parameter in new_parameters.items() if parameter["takes"].startswith("positional")]
    for index, parameter in enumerate(p for p in before["parameters"] if p["takes"].startswith("positional")):
        name = parameter["name"]
        if (
            name in new_parameters
            and (index >= len(positional) or positional[index] != name)
            and "var_positional" not in kinds
        ):
            yield f"changed: parameter {name} is no longer number {index + 1}"
    for parameter in before["parameters"]:
        name = parameter["name"]
        current = new_parameters.get(name)
        if current is None:
            if not (parameter["takes"] == "keyword_only" and "var_keyword" in kinds):
                yield f"gone: parameter {name}"
            continue
        if "default" in parameter and "default" not in current:
            yield f"demanded: parameter {name} could be left out"
        elif parameter.get("default") != current.get("default"):
            yield f"default: parameter {name}: {_short(parameter.get('default'))} → {_short(current.get('default'))}"
        lost = _members(parameter["type"]) - _members(current["type"])
        if lost and current["type"] and not CONTAINERS & {word.partition("[")[0] for word in _members(current["type"])}:
            yield f"type: parameter {name} took {' or '.join(sorted(lost))}; it takes {current['type']}"
    old_names = {parameter["name"] for parameter in before["parameters"]}
    for name, parameter in new_parameters.items():
        if name not in old_names and "default" not in parameter and not parameter["takes"].startswith("var"):
            yield f"demanded: parameter {name}"
    yield from _attribute({"type": before["returns"]}, {"type": after["returns"]})


def _attribute(before: Item, after: Item) -> Iterator[str]:
    """Compare two versions of an attribute or return value. Its type may only become narrower."""
    old, new = _current_type(before.get("type") or ""), _current_type(after.get("type") or "")
    if old and new and not _members(new) <= _members(old):
        yield f"type: {old} → {new}"
    if before.get("value") != after.get("value"):
        yield f"changed: {before.get('value')!r} → {after.get('value')!r}"


def _members(annotation: str) -> set[str]:
    """Split a union annotation into its top-level members."""
    parts, depth = [""], 0
    for char in annotation:
        depth += {"[": 1, "]": -1}.get(char, 0)
        if char == "|" and not depth:
            parts.append("")
        else:
            parts[-1] += char
    return {part.strip() for part in parts if part.strip()}


def _keys(before: Item, after: Item) -> Iterator[str]:
    """Report removed JSON keys, unless the new output has keys that are known only at run time."""
    for key in sorted(set(before["keys"]) - set(after["keys"])) if not after["open"] else ():
        yield f"gone: key {key}"


def _recording(before: Item, after: Item) -> Iterator[str]:
    """Compare the exit code or HTTP status, the required inputs and the fields of two recordings."""
    yield from _exit_code(before, after)
    for name in sorted(set(after.get("needs", ())) - set(before.get("needs", ()))):
        yield f"demanded: {name}"
    removed_prefixes: tuple[str, ...] = ()
    for path, types in sorted(before["fields"].items()):
        if path.startswith(removed_prefixes):
            continue
        if path not in after["fields"]:
            removed_prefixes += (f"{path}.", f"{path}[")
            yield f"gone: field {path}"
        elif lost := sorted(set(types) - set(after["fields"][path])):
            yield f"type: field {path}: no longer {', '.join(lost)}"


def _role(before: Item, after: Item) -> Iterator[str]:
    for entry in sorted(set(before["entries"]) - set(after["entries"])):
        yield f"gone: entry point {entry}"


def _plugin(before: Item, after: Item) -> Iterator[str]:
    for name, option in before["options"].items():
        current = after["options"].get(name)
        if current is None:
            yield f"gone: option {name}"
        elif option["type"] != current["type"] and not _takes_all(option["type"], current["type"]):
            yield f"type: option {name}: {option['type']} → {current['type']}"
    for name, option in after["options"].items():
        if option["required"] and not before["options"].get(name, {}).get("required"):
            yield f"demanded: option {name}"


def _key(before: Item, after: Item) -> Iterator[str]:
    if before.get("use") == "served" and after.get("use") != "served":
        yield f"ignored: {after['use']}"


def _exit_code(before: Item, after: Item) -> Iterator[str]:
    if before.get("code") != after.get("code"):
        yield f"changed: {before['code']} → {after['code']}"


def _short(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 90 else text[:87] + "…"


CHECKS: dict[str, Callable[[Item, Item], Iterator[str]]] = {
    "option": _value,
    "argument": _value,
    "role variable": _value,
    "setting": _value,
    "function": _call,
    "method": _call,
    "attribute": _attribute,
    "json": _keys,
    "role": _role,
    "plugin": _plugin,
    "exit code": _exit_code,
    "key": _key,
    **dict.fromkeys(
        ("output", "rest", "rest route", "webhook", "metric", "hook variables", "provider command"), _recording
    ),
}

if __name__ == "__main__":
    sys.exit(main())
