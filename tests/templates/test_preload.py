# SPDX-License-Identifier: GPL-3.0-or-later
"""A real PHP preloads the listed classes, except those for which that would change what the application does."""

from __future__ import annotations

import json
import shutil
import subprocess
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.templates.daemons import Daemons
from trivet.node.services.application import preload
from trivet.node.services.web import opcache

SAFE = {
    "Plain": "class Plain {}",
    "Child": "declare(strict_types=1); use Plain as Base; /** Text */ final class Child extends Base {}\n// End",
    "Shop\\Grouped": "namespace Shop; use Other\\{A, B}; interface Grouped {}",
    "Braces": """#[Marker(['a' => 1])] class Braces { function f($a) { return "{$a} ;" . "$a}" . '}'; } }""",
    "Suit": "enum Suit: string { case A = 'a'; }",
}
UNSAFE = {
    "Before": "define('NEEDED', 1); class Before {}",
    "After": "class After { static $a; } After::$a = 1;",
    "Aliased": "class Aliased {} class_alias(Aliased::class, 'Old');",
    "Hidden": """class Hidden { function f($a) { return "$a{"; } } touch('x');""",
    "Block\\Inside": "namespace Block { class Inside {} touch('x'); }",
    "Output": "class Output {} ?>text",
}
Php = Callable[..., object]


@pytest.fixture(params=["daemons", "daemons_of_trixie"])
def php(request: pytest.FixtureRequest) -> Iterator[Php]:
    """A function that starts PHP with preloading, and returns the JSON that its script prints."""
    daemons: Daemons = request.getfixturevalue(request.param)
    home = Path("/tmp", f"preload-{uuid.uuid4().hex}")

    def start(classes, script, *, listed=None, mapped=None, options=()):
        paths = {name: f"{home}/{number}.php" for number, name in enumerate(classes)}
        class_map = json.dumps({name: paths[name] for name in mapped or classes}).encode().hex()
        files = {
            **opcache.SCRIPTS,
            **preload.render_files(home, str(home), "www-data"),
            **{paths[name]: f"<?php {source}" for name, source in classes.items()},
            "vendor/composer/autoload_classmap.php": f"<?php return json_decode(hex2bin('{class_map}'), true);",
            "main.php": f"<?php $paths = json_decode(hex2bin('{json.dumps(paths).encode().hex()}'), true); {script}",
        }
        if listed != ():
            files[preload.LIST] = json.dumps([f"{home}/removed.php", *(paths[name] for name in listed or classes)])
        daemons.write({str(home / name): text for name, text in files.items()})
        settings = ("zend_extension=opcache", "extension=tokenizer", "opcache.enable_cli=1", *options)
        command = ["php", "-n", "-c", home / preload.SETTINGS, *(f"-d{item}" for item in settings), home / "main.php"]
        result = subprocess.run(["chroot", daemons.root, *command], capture_output=True, text=True, timeout=60)
        assert result.returncode == 0, result.stdout + result.stderr
        names = {path: name for name, path in paths.items()}
        return [names.get(item, item) for item in json.loads(result.stdout.splitlines()[-1])]

    yield start
    shutil.rmtree(daemons.root / home.relative_to("/"))


DECLARED = """echo json_encode(array_values(array_filter(array_keys($paths),
    fn ($name) => class_exists($name, false) || interface_exists($name, false))));"""


def test_only_files_that_do_nothing_but_declare_are_preloaded(php: Php) -> None:
    assert php(UNSAFE | SAFE, DECLARED) == list(SAFE)


def test_a_class_is_preloaded_only_if_it_is_listed_and_in_the_class_map(php: Php) -> None:
    assert php(SAFE, DECLARED, listed=["Plain", "Suit"], mapped=["Plain", "Braces"]) == ["Plain"]


def test_php_starts_without_a_list(php: Php) -> None:
    assert php(SAFE, DECLARED, listed=()) == []


def test_a_class_whose_parent_is_not_preloaded_is_loaded_as_usual(php: Php) -> None:
    classes = {"Before": UNSAFE["Before"], "Heir": "class Heir extends Before {}"}
    script = "spl_autoload_register(fn ($name) => require $paths[$name]); new Heir(); echo json_encode([NEEDED]);"
    assert php(classes, script) == [1]


def test_no_more_is_preloaded_than_opcache_holds(php: Php) -> None:
    methods = "".join(f"function m{number}($a) {{ return $a + {number}; }}" for number in range(1000))
    classes = {f"C{number}": f"class C{number} {{ {methods} }}" for number in range(150)}
    loaded = php(classes, DECLARED, options=["opcache.memory_consumption=32"])
    assert 0 < len(loaded) < len(classes) and loaded == list(classes)[: len(loaded)]


def test_the_next_list_has_the_preloaded_files_and_then_the_most_used(php: Php) -> None:
    classes = {"Plain": SAFE["Plain"], "rare": "", "frequent": "", "once": ""}
    script = f"""foreach (['rare' => 2, 'frequent' => 5, 'once' => 1] as $name => $count)
        while ($count--) include $paths[$name];
        require __DIR__ . '/{opcache.USAGE}';"""
    listed = php(classes, script, listed=["Plain"], options=["opcache.file_update_protection=0"])
    assert [name for name in listed if name in classes] == ["Plain", "frequent", "rare"]
