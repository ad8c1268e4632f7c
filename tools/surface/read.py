#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Print the public interface of Trivet as sorted JSON lines. `released.jsonl` is the output for the last release.

    tools/surface/read.py CHECKOUT PYTHON > tools/surface/released.jsonl

CHECKOUT is a directory with Trivet's source; it is not modified. PYTHON is an interpreter that has its dependencies
(.venv/bin/python). Exit codes: 0 success, 2 part of the interface could not be read (nothing is printed).

Each line is identified by its "kind" and "name". Kinds:

    command, argument, option, word     of trivet, trivet-agent and bin/demo
    class, function, method, attribute  of the modules named in docs/reference/python.md, and of the classes that
                                        their functions accept or return
    exit code, json                     keys that --json prints
    role, role variable, setting        with type and default
    inventory variable, environment variable
    key                                 of trivet_application, trivet_projects and a project's files
    playbook, plugin
"""

from __future__ import annotations

import argparse
import ast
import contextlib
import enum
import importlib
import inspect
import json
import os
import re
import subprocess
import sys
import types
import typing
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

Item = dict[str, Any]
PARTS: list[Callable[[Path], Iterator[Item]]] = []
"""Collectors, in no particular order. Each takes the checkout and yields the items of one part of the interface."""
API = ("trivet.api", "trivet.errors")
"""API modules that are read even if the checkout has no docs/reference/python.md."""
CODE = ("src", "plugins", "roles", "playbooks", "inventories", "bin")
UNWRITTEN = {"journal", "results", "contributing", "internals"}
"""Subdirectories of docs/ for contributors. They do not define the public interface."""
WORDS = {
    "trivet recover ENV": "trivet.api.recover:SERVICES",
    "trivet chaos ENV": "trivet.chaos.scenarios:catalogue",
    "--size": "trivet.model.size:SIZES",
    "--contract": "trivet.probe.workloads:CONTRACTS",
}
"""Free-text arguments, and the source attribute that lists their valid values (names, or objects with a name)."""
EARLIER_PACKAGES = {"trivet.node.specs": "trivet.node.contracts", "trivet.probe.workloads": "trivet.probe.contracts"}
COMPLETION = ("--install-completion", "--show-completion")
"""Typer's own options."""
PLUGIN_KINDS = ("action", "filter", "inventory", "lookup", "modules", "test")


def main() -> int:
    """Run this script again under PYTHON, because each checkout must be imported in a separate process."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checkout", type=Path, help="folder with Trivet's source")
    parser.add_argument("python", help="Python that has Trivet's dependencies")
    args = parser.parse_args()
    root = args.checkout.resolve()
    if not (root / "src" / "trivet").is_dir():
        parser.error(f"{args.checkout} has no src/trivet")
    environment = {name: value for name, value in os.environ.items() if not name.startswith("TRIVET_")}
    environment |= {"PYTHONPATH": str(root / "src"), "PYTHONDONTWRITEBYTECODE": "1", "COLUMNS": "200"}
    try:
        result = subprocess.run(
            [args.python, __file__, "--inside", str(root)], env=environment, stdout=subprocess.PIPE, check=False
        )
    except OSError as error:
        parser.error(f"{args.python}: {error.strerror}")
    if result.returncode == 0:
        sys.stdout.buffer.write(result.stdout)
    return 2 if result.returncode else 0


def inside(root: Path) -> int:
    """Collect and print all items. This runs in the child process, which has Trivet's dependencies."""
    import trivet

    if root not in Path(trivet.__file__).resolve().parents:
        print(f"surface: another Trivet is imported: {trivet.__file__}", file=sys.stderr)
        return 2
    items: dict[tuple[str, str], Item] = {}
    for collect in PARTS:
        for item in collect(root):
            key = (item["kind"], item["name"])
            if key in items and items[key] != item:
                item = _merged(items[key], item)
            items[key] = item
    for _, item in sorted(items.items()):
        # A default may contain the current user's home directory.
        line = json.dumps(item, ensure_ascii=False, sort_keys=True, default=str)
        print(line.replace(str(root), "$CHECKOUT").replace(str(Path.home()), "~"))
    return 0


def _import(name: str) -> types.ModuleType:
    """Import a module by its current name, or by the name that it has in an earlier checkout."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        if error.name not in EARLIER_PACKAGES:
            raise
        return importlib.import_module(name.replace(error.name, EARLIER_PACKAGES[error.name]))


def _merged(one: Item, other: Item) -> Item:
    """Merge two items with the same kind and name, such as an event that is printed in two places."""
    if "keys" not in one:
        return {**one, **other}
    return {**one, "keys": sorted({*one["keys"], *other["keys"]}), "open": one["open"] or other["open"]}


# Commands


@PARTS.append
def commands(root: Path) -> Iterator[Item]:
    """Yield the commands of ``trivet`` and ``bin/demo``, as Typer builds them."""
    import typer

    yield from _command(typer.main.get_command(importlib.import_module("trivet.cli.main").app), "trivet")
    with contextlib.suppress(ModuleNotFoundError):
        yield from _command(typer.main.get_command(importlib.import_module("trivet.cli.demo").app), "bin/demo")


def _command(command: Any, name: str, hidden: bool = False) -> Iterator[Item]:
    hidden = hidden or bool(command.hidden)
    yield {"kind": "command", "name": name, "hidden": hidden}
    position = 0
    for parameter in command.params:
        properties = {
            "required": bool(parameter.required),
            "type": _kind_of_value(parameter),
            "default": _default(parameter.default),
            "values": parameter.nargs,
            "several": bool(getattr(parameter, "multiple", False)),
            "environment": parameter.envvar,
            "hidden": hidden or bool(getattr(parameter, "hidden", False)),
        }
        if parameter.param_type_name == "argument":
            yield {"kind": "argument", "name": f"{name} {position + 1}", "called": parameter.name, **properties}
            position += 1
            continue
        flag = bool(getattr(parameter, "is_flag", False))
        for word in (*parameter.opts, *parameter.secondary_opts):
            if word not in COMPLETION:
                yield {"kind": "option", "name": f"{name} {word}", "flag": flag, **properties}
    for word, subcommand in sorted(getattr(command, "commands", {}).items()):
        yield from _command(subcommand, f"{name} {word}", hidden)


def _kind_of_value(parameter: Any) -> str:
    """Return a parameter's type name, the same for Click-based Typer (up to 0.2x) and Typer with its own parser."""
    kind = getattr(parameter, "type", None)
    if kind is None:
        kind = parameter.type_descriptor.annotation
    if inspect.isclass(kind) and issubclass(kind, enum.Enum):
        return "one of " + " ".join(str(member.value) for member in kind)
    if choices := getattr(kind, "choices", None):
        return "one of " + " ".join(str(getattr(choice, "value", choice)) for choice in choices)
    name = kind.__name__ if inspect.isclass(kind) else str(getattr(kind, "name", kind)).removesuffix(" range")
    return {"str": "text", "int": "integer", "bool": "boolean", "Path": "path"}.get(name, name)


def _default(value: Any) -> Any:
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, list | tuple | set | frozenset):
        return [_default(item) for item in value]
    if isinstance(value, Path):
        return str(value)
    # Click's UNSET sentinel, a function or another object. Its repr may have an address that changes on every run.
    return None if "UNSET" in repr(value).upper() else f"<{type(value).__name__}>"


@PARTS.append
def words(root: Path) -> Iterator[Item]:
    """Yield the valid values of free-text arguments."""
    for command, location in WORDS.items():
        module, _, name = location.partition(":")
        with contextlib.suppress(ModuleNotFoundError):
            values = getattr(_import(module), name)
            for word in values() if callable(values) else values:
                yield {"kind": "word", "name": f"{command} {getattr(word, 'name', word)}"}


@PARTS.append
def agent_commands(root: Path) -> Iterator[Item]:
    """Yield the commands of ``trivet-agent``, from its argparse parser."""
    parser = importlib.import_module("trivet.node.agent.commands").build_parser()
    yield from _parser(parser, "trivet-agent")


def _parser(parser: argparse.ArgumentParser, name: str) -> Iterator[Item]:
    yield {"kind": "command", "name": name, "hidden": False}
    position = 0
    for action in parser._actions:  # argparse has no public API for this.
        if isinstance(action, argparse._SubParsersAction):
            for word, subparser in sorted(action.choices.items()):
                yield from _parser(subparser, f"{name} {word}")
            continue
        choices = action.choices and "one of " + " ".join(map(str, action.choices))
        properties = {
            # Python 3.11 marks these as required, although it accepts them without a value.
            "required": bool(action.required) and action.nargs not in (argparse.ZERO_OR_MORE, argparse.REMAINDER),
            "type": choices or getattr(action.type, "__name__", "text"),
            "default": None if action.default == argparse.SUPPRESS else _default(action.default),
            "values": 1 if action.nargs is None else action.nargs,
            "several": isinstance(action, argparse._AppendAction),
            "hidden": action.help == argparse.SUPPRESS,
        }
        if not action.option_strings:
            yield {"kind": "argument", "name": f"{name} {position + 1}", "called": action.dest, **properties}
            position += 1
        for word in action.option_strings:
            yield {"kind": "option", "name": f"{name} {word}", "flag": action.nargs == 0, **properties}


# The Python API


@PARTS.append
def python_api(root: Path) -> Iterator[Item]:
    """Yield the exports of the documented modules, and the members of every class that they accept or return."""
    page = root / "docs" / "reference" / "python.md"
    documented = _modules(page.read_text(encoding="utf-8")) if page.exists() else set()
    pending: list[tuple[type, bool]] = []
    for name in sorted(documented | set(API)):
        module = importlib.import_module(name)
        exported = getattr(module, "__all__", None) or [
            key
            for key, value in vars(module).items()
            if not key.startswith("_") and getattr(value, "__module__", None) == name
        ]
        for key in exported:
            value = getattr(module, key)
            address = f"{name}.{key}"
            if inspect.isclass(value):
                yield {"kind": "class", "name": address, "type": _name(value)}
                pending.append((value, True))
            elif callable(value):
                yield {"kind": "function", "name": address, **_signature(value)}
                pending += _classes_of(value)
            else:
                yield {"kind": "attribute", "name": address, "type": type(value).__name__}
    seen: dict[type, bool] = {}
    while pending:
        kind, constructed = pending.pop()
        if kind in seen and (seen[kind] or not constructed):
            continue
        seen[kind] = constructed
        for item, classes in _members(kind, constructed):
            pending += classes
            yield item


def _modules(text: str) -> set[str]:
    """Return the modules that a page mentions. ``trivet.errors.TrivetError`` counts as ``trivet.errors``."""
    modules = set()
    for name in re.findall(r"\btrivet(?:\.[A-Za-z_]\w*)+", text):
        while "." in name:
            with contextlib.suppress(ImportError):
                importlib.import_module(name)
                modules.add(name)
                break
            name = name.rpartition(".")[0]
    return modules


def _name(kind: type) -> str:
    """Return ``module.Class``, with only the last part of the module's name. `compare.py` detects renames by it."""
    if kind.__module__.partition(".")[0] != "trivet":
        return "None" if kind is type(None) else kind.__name__
    return f"{kind.__module__.rpartition('.')[2]}.{kind.__name__}"


def _members(kind: type, made: bool) -> Iterator[tuple[Item, list[tuple[type, bool]]]]:
    """Yield the public members of a class, each with the classes that it references.

    Args:
        made: whether callers construct instances, rather than only receive them.
    """
    name = _name(kind)
    trivet_bases = [base for base in kind.__mro__ if base.__module__.partition(".")[0] == "trivet"]
    if issubclass(kind, enum.Enum):
        for key, member in kind.__members__.items():
            yield {"kind": "attribute", "name": f"{name}.{key}", "value": _default(member.value)}, []
    elif made and any("__init__" in vars(base) for base in trivet_bases):
        yield {"kind": "method", "name": f"{name}()", **_signature(kind)}, _classes_of(kind.__init__)
    hints = _hints(kind)
    annotated = {key for base in trivet_bases for key in inspect.get_annotations(base)}
    for key in sorted(annotated | set(dir(kind))):
        defined_in = next((base for base in kind.__mro__ if key in vars(base)), None)
        if (
            key.startswith("_")
            or key in getattr(kind, "__members__", {})
            or (key not in annotated and defined_in not in trivet_bases)
        ):
            continue
        address = f"{name}.{key}"
        value = inspect.getattr_static(kind, key, None)
        if key in annotated:
            classes = _classes_in(hints.get(key), made)
            yield {"kind": "attribute", "name": address, "type": _type_of(key, hints)}, list(classes)
        elif isinstance(value, property) and value.fget:
            returned = _hints(value.fget)
            classes = _classes_in(returned.get("return"), False)
            yield {"kind": "attribute", "name": address, "type": _type_of("return", returned)}, list(classes)
        elif isinstance(value, staticmethod | classmethod | types.FunctionType):
            method = getattr(kind, key)
            signature = _signature(method)
            if isinstance(value, types.FunctionType):
                signature["parameters"] = signature["parameters"][1:]
            yield {"kind": "method", "name": address, **signature}, _classes_of(method)
        elif not inspect.isclass(value):
            yield {"kind": "attribute", "name": address, "type": type(value).__name__}, []


def _signature(value: Callable[..., Any]) -> Item:
    unknown = {"parameters": [], "returns": ""}
    # Whether a type alias has a signature depends on the Python version.
    if typing.get_origin(value):
        return unknown
    try:
        signature = inspect.signature(value)
    except (TypeError, ValueError):
        return unknown
    hints = _hints(value.__init__ if inspect.isclass(value) else value)
    parameters = []
    for parameter in signature.parameters.values():
        properties = {
            "name": parameter.name,
            "takes": parameter.kind.name.lower(),
            "type": _type_of(parameter.name, hints),
        }
        if parameter.default is not inspect.Parameter.empty:
            properties["default"] = _default(parameter.default)
        parameters.append(properties)
    returns = "" if inspect.isclass(value) else _type_of("return", hints)
    return {"parameters": parameters, "returns": returns}


def _hints(value: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(value)
    except Exception:  # A name imported only under TYPE_CHECKING. The types are then omitted.
        return {}


def _type_of(name: str, hints: dict[str, Any]) -> str:
    return _text(hints[name]) if name in hints else ""


def _text(hint: Any) -> str:
    """Format a type hint with its aliases resolved, which reveals the event types that a listener accepts."""
    if hint is None:
        return "None"
    if isinstance(hint, list):
        return f"[{', '.join(map(_text, hint))}]"
    arguments = typing.get_args(hint)
    if typing.get_origin(hint) in (types.UnionType, typing.Union):
        return " | ".join(map(_text, arguments))
    if arguments and not isinstance(hint, typing.TypeVar):
        origin = typing.get_origin(hint)
        joined = ", ".join("..." if item is ... else _text(item) for item in arguments)
        return f"{getattr(origin, '__name__', origin)}[{joined}]"
    if inspect.isclass(hint):
        return _name(hint)
    return getattr(hint, "__name__", None) or re.sub(r"^typing\.", "", str(hint))


def _classes_of(value: Callable[..., Any]) -> list[tuple[type, bool]]:
    """Return the Trivet classes in a signature, each with whether the caller constructs it."""
    hints = _hints(value)
    returned = hints.pop("return", None)
    return [*(item for hint in hints.values() for item in _classes_in(hint, True)), *_classes_in(returned, False)]


def _classes_in(hint: Any, made: bool) -> Iterator[tuple[type, bool]]:
    arguments = typing.get_args(hint)
    if inspect.isclass(hint) and not arguments:
        if hint.__module__.partition(".")[0] == "trivet":
            yield hint, made
    elif arguments and isinstance(arguments[0], list):
        # For a callback, the roles are reversed: the caller receives the arguments.
        for item in arguments[0]:
            yield from _classes_in(item, not made)
        yield from _classes_in(arguments[1], made)
    else:
        for item in arguments:
            yield from _classes_in(item, made)


# Exit codes and JSON


@PARTS.append
def exit_codes(root: Path) -> Iterator[Item]:
    """Yield the exit codes of the error classes, and the documented exit codes of each command."""
    for name, kind in vars(importlib.import_module("trivet.errors")).items():
        if inspect.isclass(kind) and hasattr(kind, "exit_code"):
            yield {"kind": "exit code", "name": f"error {name}", "code": kind.exit_code}
    page = root / "docs" / "reference" / "exit-codes.md"
    if not page.exists():
        return
    codes: list[str] = []
    for line in page.read_text(encoding="utf-8").splitlines():
        cells = [cell.strip() for cell in line.strip().strip("|").split("|")]
        if not line.startswith("|") or set(line) <= set("|-: "):
            continue
        if cells[0] == "command":
            codes = cells[1:]
            continue
        program = ""
        for command in re.findall(r"`([^`]+)`", cells[0]):
            program = command.split()[0] if command.startswith(("trivet", "bin/")) else program
            name = command if command.startswith(program) else f"{program} {command}"
            for code, meaning in zip(codes, cells[1:], strict=False):
                if meaning not in ("", "-"):
                    yield {"kind": "exit code", "name": f"{name.rstrip(' …')}: {code}", "means": meaning}


@PARTS.append
def json_keys(root: Path) -> Iterator[Item]:
    """Yield the keys that ``--json`` prints, found by parsing the source.

    Keys are grouped by event, by the class that has ``to_dict``, or else by the CLI module that prints them. "open"
    means that there are further keys, known only at run time.
    """
    trees = {path: ast.parse(path.read_text("utf-8")) for path in sorted((root / "src" / "trivet").rglob("*.py"))}
    classes = [node for tree in trees.values() for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    by_name = {node.name: node for node in classes}
    for node in classes:
        yield from _keys_of_class(node, by_name)
    for path, tree in trees.items():
        for inner in ast.walk(tree):
            if isinstance(inner, ast.Dict) and (event := _event_of(inner)):
                yield _printed(f"event {event}", _keys(inner), _is_open(inner))
            elif isinstance(inner, ast.Call) and path.parent.name == "cli":
                yield from _keys_printed(inner, path.stem)


def _printed(name: str, keys: Iterable[str], is_open: bool) -> Item:
    return {"kind": "json", "name": name, "keys": sorted(set(keys)), "open": is_open}


def _keys_of_class(node: ast.ClassDef, by_name: dict[str, ast.ClassDef]) -> Iterator[Item]:
    hierarchy = [node]
    while bases := [
        by_name[base.id] for base in hierarchy[-1].bases if isinstance(base, ast.Name) and base.id in by_name
    ]:
        if bases[0] in hierarchy:
            break
        hierarchy.append(bases[0])
    body = [item for ancestor in hierarchy for item in ancestor.body]
    method = next((item for item in body if getattr(item, "name", "") in ("to_dict", "to_json")), None)
    if method is None:
        return
    keys = set(_keys(method))
    # The class's own fields override those of its bases.
    annotated = [item for item in reversed(body) if isinstance(item, ast.AnnAssign)]
    fields = {item.target.id: item for item in annotated if isinstance(item.target, ast.Name)}
    kind = fields["kind"].value if "kind" in fields else None
    if any(isinstance(call, ast.Call) and _called(call) in ("asdict", "fields") for call in ast.walk(method)):
        keys |= {name for name, item in fields.items() if "ClassVar" not in ast.unparse(item.annotation)}
    event = str(kind.value) if "event" in keys and isinstance(kind, ast.Constant) else ""
    yield _printed(f"event {event}" if event else f"class {node.name}", keys, _is_open(method))


def _keys_printed(call: ast.Call, module: str) -> Iterator[Item]:
    if _called(call) == "event" and call.args and isinstance(call.args[0], ast.Constant):
        keys = {"event", "at", *(keyword.arg for keyword in call.keywords if keyword.arg)}
        has_unpacking = any(keyword.arg is None for keyword in call.keywords)
        yield _printed(f"event {call.args[0].value!s}", keys, has_unpacking)
    elif _called(call) == "data":
        yield _printed(f"commands of {module}", _keys(call), _is_open(call))


def _event_of(node: ast.Dict) -> str | None:
    for key, value in zip(node.keys, node.values, strict=True):
        if isinstance(key, ast.Constant) and key.value == "event" and isinstance(value, ast.Constant):
            return str(value.value)
    return None


def _called(call: ast.Call) -> str:
    return str(getattr(call.func, "attr", None) or getattr(call.func, "id", ""))


def _keys(node: ast.AST) -> Iterator[str]:
    for inner in ast.walk(node):
        if isinstance(inner, ast.Dict):
            yield from (str(key.value) for key in inner.keys if isinstance(key, ast.Constant))


def _is_open(node: ast.AST) -> bool:
    """Return whether a dictionary unpacks another one whose keys are not the fields of its own class."""
    unpacked = [
        value
        for inner in ast.walk(node)
        if isinstance(inner, ast.Dict)
        for key, value in zip(inner.keys, inner.values, strict=True)
        if key is None
    ]
    return any(
        not isinstance(value.value, ast.Name)
        if isinstance(value, ast.DictComp)
        else not (isinstance(value, ast.Call) and _called(value) == "asdict")
        for value in unpacked
    )


# The collection


@PARTS.append
def roles(root: Path) -> Iterator[Item]:
    """Yield every role with its entry points, and its variables with their types and defaults."""
    import yaml

    for directory in sorted(path for path in (root / "roles").iterdir() if path.is_dir()):
        specification = next(directory.glob("meta/argument_specs.y*ml"), None)
        entries = (yaml.safe_load(specification.read_text("utf-8")) or {}) if specification else {}
        entries = entries.get("argument_specs", {})
        yield {"kind": "role", "name": directory.name, "entries": _verbs(root, directory)}
        defaults: dict[str, Any] = {}
        for path in sorted(directory.glob("defaults/**/*.y*ml")):
            defaults |= yaml.safe_load(path.read_text("utf-8")) or {}
        options: dict[str, Item] = {name: {} for name in defaults}
        for entry in entries.values():
            for name, option in (entry.get("options") or {}).items():
                options[name] = option
        for name, option in options.items():
            yield {
                "kind": "role variable",
                "name": name,
                "role": directory.name,
                "type": option.get("type", "str"),
                "choices": option.get("choices"),
                "required": bool(option.get("required")) and name not in defaults,
                "default": defaults.get(name, option.get("default")),
            }


def _verbs(root: Path, role: Path) -> list[str]:
    """Return the task files that a role's page lists for ``tasks_from``, or all of them if it lists none."""
    page = root / "docs" / "roles" / f"{role.name}.md"
    text = page.read_text(encoding="utf-8") if page.exists() else ""
    lines = [line for line in text.splitlines() if "tasks_from" in line]
    task_files = {path.stem for path in role.glob("tasks/*.yml")}
    return sorted(task_files & set(re.findall(r"\w+", " ".join(lines))) or task_files)


@PARTS.append
def settings(root: Path) -> Iterator[Item]:
    """Yield the service settings that an inventory may set."""
    try:
        registry = _import("trivet.node.specs.registry")
    except ModuleNotFoundError:
        return
    defaults = registry.settings_of(registry.terms_of({}))
    for name, setting in registry.SETTINGS.items():
        yield {
            "kind": "setting",
            "name": name,
            "type": type(setting).__name__,
            "takes": getattr(setting, "pattern", None),
            "default": _default(defaults[name]),
        }


@PARTS.append
def inner_keys(root: Path) -> Iterator[Item]:
    """Yield the keys of the inventory's dictionary variables and of the project files."""
    page = root / "docs" / "reference" / "application.md"
    for line in page.read_text(encoding="utf-8").splitlines() if page.exists() else ():
        if line.startswith("| `"):
            for name in re.findall(r"`(\w+)`", line.split("|")[1]):
                yield {"kind": "key", "name": f"trivet_application.{name}"}
    with contextlib.suppress(ModuleNotFoundError):
        for name in importlib.import_module("trivet.model.projects").KEYS:
            yield {"kind": "key", "name": f"trivet_projects.*.{name}"}
        for file, groups in importlib.import_module("trivet.release.project.keys").FILES.items():
            for group in groups:
                for key in group.keys:
                    path = ".".join(filter(None, (group.path, key.name)))
                    yield {"kind": "key", "name": f"{file}: {path}", "use": key.use.value}


@PARTS.append
def variables(root: Path) -> Iterator[Item]:
    """Yield the ``trivet_*`` and ``TRIVET_*`` names in the code, and whether the user documentation mentions each."""
    # Skip paths, file names and function calls: /var/lib/trivet_x, trivet_x.py, trivet_x(.
    pattern = re.compile(r"(?<![\w/.-])(trivet_[a-z0-9_]*[a-z0-9]|TRIVET_[A-Z0-9_]*[A-Z0-9])(?![\w(/-]|\.py)")
    documented = set(pattern.findall(_all_text(root, ("docs", "inventories", "README.md"))))
    for name in sorted(set(pattern.findall(_all_text(root, CODE)))):
        kind = "environment variable" if name.isupper() else "inventory variable"
        yield {"kind": kind, "name": name, "documented": name in documented}


def _all_text(root: Path, parts: tuple[str, ...]) -> str:
    texts = []
    for part in parts:
        for path in [root / part] if (root / part).is_file() else sorted((root / part).rglob("*")):
            segments = path.relative_to(root).parts
            if path.is_file() and not path.is_symlink() and not (segments[0] == "docs" and segments[1] in UNWRITTEN):
                with contextlib.suppress(UnicodeDecodeError):
                    texts.append(path.read_text(encoding="utf-8"))
    return "\n".join(texts)


@PARTS.append
def files(root: Path) -> Iterator[Item]:
    """Yield the playbooks and plugins, which users' plays may reference."""
    for path in sorted((root / "playbooks").rglob("*.yml")):
        name = path.relative_to(root)
        if not {"tasks", "templates", "vars"} & set(name.parts):
            yield {"kind": "playbook", "name": str(name)}
    for kind in PLUGIN_KINDS:
        for path in sorted((root / "plugins" / kind).glob("*.py")):
            if not path.stem.startswith("_"):
                yield {"kind": "plugin", "name": f"{kind}/{path.stem}", "options": _plugin_options(path)}


def _plugin_options(path: Path) -> Item:
    """Return the documented options of a plugin, each with its type and whether it is required."""
    import yaml

    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        if not isinstance(node, ast.Assign) or not isinstance(node.value, ast.Constant):
            continue
        if "DOCUMENTATION" in [target.id for target in node.targets if isinstance(target, ast.Name)]:
            options = (yaml.safe_load(str(node.value.value)) or {}).get("options") or {}
            return {
                name: {"type": option.get("type", "str"), "required": bool(option.get("required"))}
                for name, option in options.items()
            }
    return {}


if __name__ == "__main__":
    sys.exit(inside(Path(sys.argv[2])) if sys.argv[1:2] == ["--inside"] else main())
