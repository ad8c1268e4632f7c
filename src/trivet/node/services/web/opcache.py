# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, fill and invalidate the OPcache of a running instance, given by its name.

OPcache is empty after PHP-FPM starts or reloads, and warm-up pages never reach some code, such as the checkout.
"""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Sequence
from typing import Any

from trivet.node.services.web import fastcgi
from trivet.node.specs.application import INSTANCES, SOCKETS

LISTED_FILES = 10_000
PRELOADED_FILES = 2700
"""OPcache counts no hits of preloaded files, so they are listed first, up to this number."""
BATCH_FILES = 100
COMPILE_SECONDS = 45.0
SCRIPT_SECONDS = 30.0

USAGE, COMPILE, INVALIDATE = "php/usage.php", "php/compile.php", "php/invalidate.php"
SCRIPTS = {
    USAGE: f"""<?php
$status = opcache_get_status();
$hits = array_filter(array_column($status['scripts'], 'hits', 'full_path'));
arsort($hits);
$preloaded = array_slice($status['preload_statistics']['scripts'] ?? [], 0, {PRELOADED_FILES});
$paths = array_slice(array_unique([...$preloaded, ...array_keys($hits)]), 0, {LISTED_FILES});
echo json_encode($paths, JSON_INVALID_UTF8_SUBSTITUTE);
""",
    COMPILE: """<?php
error_reporting(0);
$done = 0;
// Compiling declares a file's classes and functions. A name that is declared twice is a fatal error.
register_shutdown_function(function () use (&$done) { echo $done; });
foreach (json_decode(file_get_contents('php://input')) as $path) {
    $done++;
    try {
        is_file($path) && !opcache_is_script_cached($path) && opcache_compile_file($path);
    } catch (CompileError $error) {
    }
}
""",
    INVALIDATE: """<?php
$directories = json_decode(file_get_contents('php://input'));
foreach (array_keys(opcache_get_status()['scripts']) as $path) {
    foreach ($directories as $directory) {
        strpos($path, "$directory/") === 0 && opcache_invalidate($path, true);
    }
}
function_exists('apcu_clear_cache') && apcu_clear_cache();
echo 'true';
""",
}
"""By name in the instance's directory. Each reads and prints JSON."""


def used_files(instance: str) -> list[str]:
    """Return the PHP files that an instance uses, most used first; none if it does not respond."""
    return list(_run(instance, USAGE) or ())


def compile_files(instance: str, paths: Sequence[str], seconds: float = COMPILE_SECONDS) -> int:
    """Compile files in order without running them. Return how many were handled before the time ran out."""
    deadline, done = time.monotonic() + seconds, 0
    while done < len(paths) and time.monotonic() < deadline:
        if not (handled := _run(instance, COMPILE, paths[done : done + BATCH_FILES])):
            break
        done += handled
    return done


def invalidate(instance: str, directories: Sequence[str]) -> bool:
    """Discard APCu and the files compiled from some directories. Return whether that was done."""
    return _run(instance, INVALIDATE, directories) is True


def _run(instance: str, script: str, argument: Sequence[str] = ()) -> Any:
    """Return a script's result. It is None if OPcache is off, or if an earlier Trivet version wrote the instance."""
    endpoint, path = SOCKETS.default / f"{instance}.sock", INSTANCES.default / instance / script
    with contextlib.suppress(OSError, ValueError):
        return json.loads(fastcgi.run_script(endpoint, path, json.dumps(argument).encode(), SCRIPT_SECONDS))
    return None
