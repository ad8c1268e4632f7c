# SPDX-License-Identifier: GPL-3.0-or-later
"""Temporary changes that the ece-tools deploy hook makes in the mounts (ece-tools, ``scenario/deploy.xml``).

The hook enables maintenance mode and disables Magento's crons. It reverts both when it finishes or in the post-deploy
hook. A failed hook reverts nothing.
"""

from __future__ import annotations

MAINTENANCE_FLAG, DEPLOY_FAILED_FLAG = "var/.maintenance.flag", "var/.deploy_is_failed"
"""While the first exists, Magento returns 503 for every page. The second makes the post-deploy hook do nothing."""
SETTINGS_DIRECTORY = "app/etc"
SETTINGS = "env.php"
CONSOLE, BOOTSTRAP = "bin/magento", "app/bootstrap.php"
DELETING_PREFIX = "DELETING_"
"""Name prefix of directories that ece-tools removes in the background (``File::backgroundClearDirectory``)."""

REWRITE_ENV_PHP = r"""
[, $file, $before, $kept, $prefix] = $argv;
$names = ['true', 'false', 'null', 'array'];
foreach (token_get_all(file_get_contents($file)) as $token) {
    if (is_array($token) && ($token[0] === T_VARIABLE
        || $token[0] === T_STRING && !in_array(strtolower($token[1]), $names, true))) {
        exit(0);
    }
}
$now = $made = include $file;
$was = is_file($before) ? include $before : [];
if (!is_array($now)) {
    exit(0);
}
unset($made['cron']['enabled']);
if (isset($was['cron']['enabled'])) {
    $made['cron']['enabled'] = $was['cron']['enabled'];
}
if (empty($made['cron'])) {
    unset($made['cron']);
}
if ($kept === 'key' && isset($was['crypt'])) {
    $made['crypt'] = $was['crypt'];
}
$made['cache']['frontend']['default'] ??= [];
$made['cache']['frontend']['page_cache'] ??= [];
foreach ($made['cache']['frontend'] as $name => $frontend) {
    $old = '/^(' . preg_quote($frontend['id_prefix'] ?? "\0", '/') . '|t[0-9a-f]{11}_|[0-9a-f]{3}_)/';
    $renew = function (array $options) use (&$renew, $old, $prefix): array {
        foreach (array_filter($options, 'is_array') as $key => $value) {
            $options[$key] = $key === 'preload_keys' ? preg_replace($old, $prefix, $value) : $renew($value);
        }
        return $options;
    };
    $made['cache']['frontend'][$name] = array_replace($renew($frontend), ['id_prefix' => $prefix]);
}
$made['deployment']['blue_green']['enabled'] ??= true;
$staged = $file . '.' . getmypid();
file_put_contents($staged, "<?php\nreturn " . var_export($made, true) . ";\n");
chmod($staged, fileperms($file) & 0777);
rename($staged, $file);
"""
"""PHP program that rewrites env.php. A file that contains anything but literal values is left unchanged.

Arguments: the file, the active release's file, ``key`` to copy that file's encryption key, and the cache ID prefix.
The prefix is applied to every cache frontend and to its preload keys, which match nothing without it.
Without ``blue_green``, a release returns 500 for every page once another release has imported its configuration or
upgraded a module (``ConfigChangeDetector``, ``DbStatusValidator``): during a hook, after a failed one or a rollback.
"""

CLEAR_BLOCKS = r"""
require 'app/bootstrap.php';
$types = Magento\Framework\App\Cache\TypeListInterface::class;
$answer = ['cleared' => interface_exists($types)];
if ($answer['cleared']) {
    $list = Magento\Framework\App\Bootstrap::create(BP, $_SERVER)->getObjectManager()->get($types);
    $list->cleanType('block_html');
    $list->cleanType('collections');
}
"""
"""PHP program that clears cached blocks. Unlike ``cache:clean``, it does not purge the page cache."""


def is_temporary_change(path: str, *, is_removal: bool, had_failed_deploy: bool) -> bool:
    """Return whether a hook's change to a file is temporary and must not be published.

    Maintenance mode that an operator enabled stays on. Maintenance mode left by a failed hook is turned off.

    Args:
        path: Relative to the application root.
        is_removal: The hook removed the file rather than creating or changing it.
        had_failed_deploy: The failed-deploy marker existed before the hook ran.
    """
    if any(part.startswith(DELETING_PREFIX) for part in path.split("/")):
        return not is_removal
    if path == MAINTENANCE_FLAG:
        return not (is_removal and had_failed_deploy)
    return path == DEPLOY_FAILED_FLAG and not is_removal
