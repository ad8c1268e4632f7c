#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Print what a caller of one release of Trivet loses in a later one, from two outputs of `read.py`.

    tools/surface/compare.py OLD.jsonl NEW.jsonl

It also compares two recordings by tests/unit/surface/record.py, such as those in `recorded/`.

Additions and undocumented variables are left out; hidden commands count.
Exit code 0: nothing is lost. 1: something is, one line each.
2: a file cannot be read. A line that begins with "default" is another result for who leaves a value out: with
--no-defaults these are neither printed nor counted.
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
"""Types that take all that another takes."""
CONTAINERS = {"Sequence", "Iterable", "Mapping", "Collection"}
CLASS = re.compile(r"\b[a-z_]+\.[A-Z]\w*")
"""A class of Trivet in a type, or at the beginning of a member's address."""

RENAMED: dict[str, dict[str, str]] = json.loads(Path(__file__).with_name("renamed.json").read_text(encoding="utf-8"))
"""By kind, the current names of things that `read.py` names after a class, a module or a row of the manual."""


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
    """One line for each thing that is gone or takes less."""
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
        for what in CHECKS.get(kind, lambda before, after: ())(_with_names(before, renamed), after):
            word, _, rest = what.partition(": ")
            yield f"{word:<8} {kind} {name}: {rest}"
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
    """Classes that have another name or module now, by what stands in their place in the same types.

    No caller notices: he gets their objects, and what he may import is a thing of its own ("class trivet.api.…").
    """
    found: dict[str, str] = {}
    for _ in range(4):  # What a renamed class leads to is seen once its own name is known.
        for (kind, name), before in old.items():
            after = new.get((kind, name)) or new.get((kind, _renamed(name, found)))
            if after is None or kind not in ("class", "function", "method", "attribute"):
                continue
            for one, other in zip(_types(before, after), _types(after, before), strict=False):
                words, others = CLASS.findall(one), CLASS.findall(other)
                if CLASS.sub("", one) == CLASS.sub("", other):
                    found |= {a: b for a, b in zip(words, others, strict=True) if a != b}
    return found


def _types(item: Item, other: Item) -> list[str]:
    """Of the parameters that both have: a new one must not move the others out of their pairs."""
    both = {parameter["name"] for parameter in other.get("parameters", ())}
    shared = (parameter for parameter in item.get("parameters", ()) if parameter["name"] in both)
    parameters = sorted(shared, key=lambda parameter: str(parameter["name"]))
    return [item.get("type") or item.get("returns") or "", *(parameter["type"] for parameter in parameters)]


def _renamed(name: str, renamed: dict[str, str]) -> str:
    """The address of a member of a class that was renamed."""
    found = CLASS.match(name)
    return renamed.get(found[0], found[0]) + name[found.end() :] if found else name


def _with_names(item: Item, renamed: dict[str, str]) -> Item:
    """What was, in the names of now."""
    if not renamed or not {"type", "returns", "parameters"} & item.keys():
        return item
    text = CLASS.sub(lambda found: renamed.get(found[0], found[0]), json.dumps(item))
    return json.loads(text)  # type: ignore[no-any-return]


def _told_before(kind: str, name: str, lost: set[tuple[str, str]], old: Surface) -> bool:
    """Whether the line about a lost command, class or error says it already."""
    if kind in ("option", "argument", "command"):
        return ("command", name.rpartition(" ")[0]) in lost
    if kind == "exit code" and name.startswith("error "):
        return ("class", f"trivet.errors.{name.removeprefix('error ')}") in lost
    if kind in ("method", "attribute") and (found := CLASS.match(name)):
        owners = {address for (what, address), item in old.items() if what == "class" and item["type"] == found[0]}
        return any(("class", address) in lost for address in owners)
    return False


def _moved_arguments(old: Surface, new: Surface) -> Iterator[str]:
    """Arguments that have another position. A new name in the same position is no loss."""
    positions = {
        (name.rpartition(" ")[0], item["called"]): name for (kind, name), item in new.items() if kind == "argument"
    }
    for (kind, name), before in sorted(old.items()):
        if kind == "argument" and (now := positions.get((name.rpartition(" ")[0], before["called"]), name)) != name:
            yield f"changed  argument {name}: {before['called']} is now number {now.rpartition(' ')[2]}"


def _new_demands(old: Surface, new: Surface) -> Iterator[str]:
    """What a command, a role or a plugin that was there wants now and did not know before."""
    for (kind, name), after in sorted(new.items()):
        if (kind, name) in old or not after.get("required"):
            continue
        if kind in ("option", "argument") and ("command", name.rpartition(" ")[0]) in old:
            yield f"demanded {kind} {name}"
        if kind == "role variable" and ("role", after["role"]) in old:
            yield f"demanded {kind} {name}"


def _value(before: Item, after: Item) -> Iterator[str]:
    """An option, an argument, a variable."""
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
    if before.get("takes") != after.get("takes"):
        yield f"type: {before.get('takes')} → {after.get('takes')}"
    if before.get("default") != after.get("default") and not after.get("required"):
        yield f"default: {_short(before.get('default'))} → {_short(after.get('default'))}"


def _other_type(before: str, after: str) -> str:
    if before.startswith("one of ") and after.startswith("one of "):
        return f"refused: {' '.join(word for word in before.split() if word not in after.split())}"
    return f"type: {before} → {after}"


def _takes_all(before: str, after: str) -> bool:
    if before.startswith("one of ") and after.startswith("one of "):
        return set(before.split()) <= set(after.split())
    return (before, after) in WIDER or (before.startswith("one of ") and after in ("text", "str"))


def _call(before: Item, after: Item) -> Iterator[str]:
    """A function, a method, the making of an object."""
    known = {parameter["name"]: parameter for parameter in after["parameters"]}
    kinds = {parameter["takes"] for parameter in after["parameters"]}
    places = [name for name, parameter in known.items() if parameter["takes"].startswith("positional")]
    for place, parameter in enumerate(p for p in before["parameters"] if p["takes"].startswith("positional")):
        name = parameter["name"]
        if name in known and (place >= len(places) or places[place] != name) and "var_positional" not in kinds:
            yield f"changed: parameter {name} is no longer number {place + 1}"
    for parameter in before["parameters"]:
        name = parameter["name"]
        now = known.get(name)
        if now is None:
            if not (parameter["takes"] == "keyword_only" and "var_keyword" in kinds):
                yield f"gone: parameter {name}"
            continue
        if "default" in parameter and "default" not in now:
            yield f"demanded: parameter {name} could be left out"
        elif parameter.get("default") != now.get("default"):
            yield f"default: parameter {name}: {_short(parameter.get('default'))} → {_short(now.get('default'))}"
        lost = _members(parameter["type"]) - _members(now["type"])
        if lost and now["type"] and not CONTAINERS & {word.partition("[")[0] for word in _members(now["type"])}:
            yield f"type: parameter {name} took {' or '.join(sorted(lost))}; it takes {now['type']}"
    names = {parameter["name"] for parameter in before["parameters"]}
    for name, parameter in known.items():
        if name not in names and "default" not in parameter and not parameter["takes"].startswith("var"):
            yield f"demanded: parameter {name}"
    yield from _attribute({"type": before["returns"]}, {"type": after["returns"]})


def _attribute(before: Item, after: Item) -> Iterator[str]:
    """What a caller reads: it may say less than before, not something else."""
    old, new = _current_type(before.get("type") or ""), _current_type(after.get("type") or "")
    if old and new and not _members(new) <= _members(old):
        yield f"type: {old} → {new}"
    if before.get("value") != after.get("value"):
        yield f"changed: {before.get('value')!r} → {after.get('value')!r}"


def _members(annotation: str) -> set[str]:
    """The types of a union, without what stands inside of brackets."""
    parts, depth = [""], 0
    for letter in annotation:
        depth += {"[": 1, "]": -1}.get(letter, 0)
        if letter == "|" and not depth:
            parts.append("")
        else:
            parts[-1] += letter
    return {part.strip() for part in parts if part.strip()}


def _keys(before: Item, after: Item) -> Iterator[str]:
    """Keys of printed JSON; where some are known by a run alone, no key counts as gone."""
    for key in sorted(set(before["keys"]) - set(after["keys"])) if not after["open"] else ():
        yield f"gone: key {key}"


def _recording(before: Item, after: Item) -> Iterator[str]:
    """The exit code or HTTP status, the required inputs, and the fields of a recorded output."""
    yield from _exit_code(before, after)
    for name in sorted(set(after.get("needs", ())) - set(before.get("needs", ()))):
        yield f"demanded: {name}"
    gone: tuple[str, ...] = ()
    for path, types in sorted(before["fields"].items()):
        if path.startswith(gone):
            continue
        if path not in after["fields"]:
            gone += (f"{path}.", f"{path}[")
            yield f"gone: field {path}"
        elif lost := sorted(set(types) - set(after["fields"][path])):
            yield f"type: field {path}: no longer {', '.join(lost)}"


def _role(before: Item, after: Item) -> Iterator[str]:
    for entry in sorted(set(before["entries"]) - set(after["entries"])):
        yield f"gone: entry point {entry}"


def _plugin(before: Item, after: Item) -> Iterator[str]:
    for name, option in before["options"].items():
        now = after["options"].get(name)
        if now is None:
            yield f"gone: option {name}"
        elif option["type"] != now["type"] and not _takes_all(option["type"], now["type"]):
            yield f"type: option {name}: {option['type']} → {now['type']}"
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
