# SPDX-License-Identifier: GPL-3.0-or-later
"""Run commands in the sandbox, and reduce their output to what a caller's program depends on."""

from __future__ import annotations

import contextlib
import io
import json
import re
import shlex
import sys
import tempfile
import time
from pathlib import Path

from tests.unit.surface import sandbox

ENUMERATIONS = {"event", "state", "step", "kind", "service", "rule", "unit", "verb", "alert", "key"}
"""Keys whose values programs compare. For other keys, only the type is recorded."""
MAPS = {
    "phases",
    "kinds",
    "served_by",
    "gateway_gaps",
    "failures_by_kind",
    "failures_by_request",
    "last_failure_seconds_by_request",
    "serving_again_seconds",
}
"""Objects with nondeterministic keys."""
TYPES = {bool: "boolean", int: "number", float: "number", str: "string", list: "array", dict: "object"}
VARYING = re.compile(r"[0-9a-f]{8,}")


def fields_of(value, path="", found=None):
    """Map the path of each JSON value to its types. `null` has none, so any type may replace it."""
    found = {} if found is None else found
    types = found.setdefault(path or ".", set())
    if value is not None:
        types.add(TYPES[type(value)])
    name = path.rpartition(".")[2]
    if isinstance(value, str) and name in ENUMERATIONS:
        types.add(f"={value}")
    for key, item in value.items() if isinstance(value, dict) else ():
        fields_of(item, f"{path}.{'*' if name in MAPS else VARYING.sub('*', key)}", found)
    for item in value if isinstance(value, list) else ():
        fields_of(item, f"{path}[]", found)
    return found


class Recorder:
    def __init__(self, root, main):
        self._root = root
        self._main = main
        self._output = sys.stdout
        self._names = set()

    def add(self, kind, name, documents=(), **more):
        """Print one line in the format of tools/surface/read.py. The fields of an event begin with its name."""
        assert (kind, name) not in self._names, f"{name} is recorded twice"
        self._names.add((kind, name))
        fields = {}
        for document in documents:
            fields_of(document, document.get("event", "") if isinstance(document, dict) else "", fields)
        fields = {path.replace(str(self._root), ""): sorted(types) for path, types in sorted(fields.items())}
        print(json.dumps({"kind": kind, "name": name, **more, "fields": fields}), file=self._output, flush=True)

    def run(self, line, stdin=""):
        """Run `trivet LINE`; return its exit code, standard output and standard error."""
        sandbox.skip(3)  # Trivet caches an inventory only when its files are some seconds old.
        before = sys.argv, sys.stdin
        sys.argv, sys.stdin = ["trivet", *shlex.split(line)], io.TextIOWrapper(io.BytesIO(stdin.encode()))
        with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
            try:
                with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
                    self._main()
            except SystemExit as end:
                code = end.code or 0
            finally:
                sys.argv, sys.stdin = before
            out.seek(0)
            err.seek(0)
            return code, out.read(), err.read()

    def __call__(self, line, case="", stdin="", **values):
        """Run and record a command; return its last JSON document. `values` fill the braces of `line`."""
        began = time.perf_counter()
        code, out, err = self.run(line.format(**values), stdin)
        name = f"trivet {line}" + f" ({case})" * bool(case)
        print(f"{name}: exit {code}, {time.perf_counter() - began:.1f} s", err[-600:] * bool(code), file=sys.stderr)
        if log := re.search(r"(\S+\.log)", err):
            print(Path(log[1]).read_text()[-1000:], file=sys.stderr)
        if re.search("No such (command|option)", err):
            return {}  # An earlier release does not have this command.
        documents = []
        if "--json" in line:
            try:
                documents = [json.loads(text) for text in out.splitlines()]
            except ValueError:
                print(f"{name} printed something other than JSON lines", file=sys.stderr)
        self.add("output", name, documents, code=code)
        return documents[-1] if documents else {}
