# SPDX-License-Identifier: GPL-3.0-or-later
"""OPcache preloading of the classes that the previous instance used most on this node.

PHP-FPM links a preloaded class once when it starts. Otherwise every request autoloads and binds it again.
"""

from __future__ import annotations

from pathlib import Path

SETTINGS = "05-preload.ini"
"""An instance with this file preloads. PHP-FPM reads it first, so the inventory and the project can override it."""
SCRIPT = "php/preload.php"
LIST = "php/preload.json"
"""The paths to preload, most used first. Each node has its own list."""
MAX_FILES = 3000
"""Exceeds ``opcache.PRELOADED_FILES``, so that each release chooses some files again."""

PRELOAD = r"""<?php
(static function (string $list, string $classMap): void {
    // Before PHP 8.1, a class whose constants or property types are not resolved cannot be preloaded.
    if (PHP_VERSION_ID < 80100 || !class_exists('PhpToken') || !is_file($list) || !is_file($classMap)) {
        return;
    }
    // PHP never includes the file of a preloaded class, so any other statement in it would be lost.
    $onlyDeclares = static function (string $code): bool {
        [$first, $depth] = [null, 0];
        foreach (PhpToken::tokenize($code) as $token) {
            $id = $token->id;
            if ($first === null) {
                if ($token->isIgnorable()) {
                    continue;
                }
                $first = $token;
                if (!$first->is([T_DECLARE, T_NAMESPACE, T_USE, T_ATTRIBUTE, T_ABSTRACT, T_FINAL, T_READONLY,
                                 T_CLASS, T_INTERFACE, T_TRAIT, T_ENUM])) {
                    return false;
                }
            } elseif ($id === 123 || $id === T_CURLY_OPEN || $id === T_DOLLAR_OPEN_CURLY_BRACES) { // {
                if ($depth++ === 0 && $first->is([T_DECLARE, T_NAMESPACE])) {
                    return false;
                }
            } elseif ($id === 125 && --$depth === 0 && !$first->is(T_USE) || $id === 59 && $depth === 0) { // } ;
                $first = null;
            }
        }
        return true;
    };
    ini_set('memory_limit', '-1');
    // The class map says from which file this release loads a class.
    $classFiles = array_flip(require $classMap);
    // PHP-FPM does not start if the compiled code exceeds OPcache. Half is left for linking and other files.
    $bytes = (ini_get('opcache.memory_consumption') - ini_get('opcache.interned_strings_buffer')) * 2 ** 20 / 2;
    $files = @FILES@;
    foreach (json_decode(file_get_contents($list), true) ?? [] as $path) {
        if (isset($classFiles[$path]) && is_file($path) && $onlyDeclares(file_get_contents($path))) {
            if (--$files < 0 || memory_get_usage() > $bytes) {
                return;
            }
            opcache_compile_file($path);
        }
    }
})('@LIST@', '@HOME@/vendor/composer/autoload_classmap.php');
"""


def render_files(directory: Path, home: str, user: str) -> dict[str, str]:
    """Return the files that make an instance preload, by name in its directory."""
    script = PRELOAD.replace("@FILES@", str(MAX_FILES)).replace("@LIST@", str(directory / LIST))
    return {
        SETTINGS: f'opcache.preload = "{directory / SCRIPT}"\nopcache.preload_user = "{user}"\n',
        SCRIPT: script.replace("@HOME@", home),
    }
