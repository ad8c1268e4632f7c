# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the statements of the product that write a file or a database row."""

from __future__ import annotations

import ast
import re
from pathlib import Path

WRITE_CALL = re.compile(
    r"(.*\.)?(replace_file|write_text|write_bytes|write_vault|touch|mkstemp|copyfile|copy2)"
    r"|sqlite3\.connect|(dbm|shelve)\.open|shutil\.copy"
    r"|(.*[sS]tate(\(.*\))?)\.write|repository\.(save|upload|start_upload)"
)
WRITE_MODE = re.compile(r"[wax][bt+]*([:|]\w*)?|r[bt]?\+b?")
WRITE_SQL = re.compile(r"(INSERT|REPLACE) INTO |(?<!SHOW )CREATE (OR REPLACE )?TABLE ")
WRITE_ROLE = re.compile(r"\bto_(nice_)?(json|yaml)\b")


def is_write(node: ast.AST) -> bool:
    """Return whether a node is a call that writes a file, or SQL that stores data."""
    if isinstance(node, ast.Constant):
        return isinstance(node.value, str) and bool(WRITE_SQL.search(node.value))
    if not isinstance(node, ast.Call):
        return False
    name = ast.unparse(node.func)
    if name == "os.open":
        return bool(re.search("O_CREAT|O_WRONLY|O_RDWR", ast.unparse(node)))
    if name.rpartition(".")[2] == "open" and not any(keyword.arg == "fileobj" for keyword in node.keywords):
        arguments = [*node.args, *(keyword.value for keyword in node.keywords if keyword.arg == "mode")]
        constants = (part for argument in arguments for part in ast.walk(argument) if isinstance(part, ast.Constant))
        return any(WRITE_MODE.fullmatch(str(constant.value)) for constant in constants)
    return bool(WRITE_CALL.fullmatch(name))


def find_writes(root: Path) -> dict[str, list[int]]:
    """Return the line numbers of the writes in each source file of a checkout."""
    writes = {}
    for path in [*root.glob("src/**/*.py"), *root.glob("plugins/**/*.py")]:
        nodes = list(ast.walk(ast.parse(path.read_bytes())))
        docstrings = {
            node.value for node in nodes if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
        }
        writes[path] = [node.lineno for node in nodes if is_write(node) and node not in docstrings]
    for path in [*root.glob("roles/**/*"), *root.glob("playbooks/**/*")]:
        if path.suffix in (".yml", ".j2"):
            lines = enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
            writes[path] = [number for number, line in lines if WRITE_ROLE.search(line)]
    return {str(path.relative_to(root)): sorted(set(lines)) for path, lines in sorted(writes.items()) if lines}
