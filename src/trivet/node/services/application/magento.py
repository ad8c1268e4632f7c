# SPDX-License-Identifier: GPL-3.0-or-later
"""What a deploy hook of ece-tools leaves in the mounts for the time of the deploy (ece-tools, ``scenario/deploy.xml``).

It closes the shop, switches Magento's crons off, and undoes both at its end or in the post-deploy hook. One that fails
undoes nothing.
"""

from __future__ import annotations

CLOSED, FAILED = "var/.maintenance.flag", "var/.deploy_is_failed"
"""Magento answers every page with 503 while the first is there; the second makes the post-deploy hook do nothing."""
SETTINGS_FOLDER = "app/etc"
SETTINGS = "env.php"
CONSOLE = "bin/magento"
GOING = "DELETING_"
"""Begins the name of a folder that ece-tools removes in the background (``File::backgroundClearDirectory``)."""

SETTLE = r"""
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
"""A program of PHP that writes settings anew, if they are values alone: what is computed must stay so.

Its arguments are the file, the one that serves, ``key`` to have that one's key, and what names in the cache begin with.
Every cache frontend gets that prefix, and so do its preload keys, which match nothing without it.
Without ``blue_green`` a release answers every page with 500 once another one has imported its settings, or upgraded a
module (``ConfigChangeDetector``, ``DbStatusValidator``): beside a hook, after one that failed, and after a rollback.
"""


def ends_with_hook(path: str, *, is_removal: bool, closed_by_failure: bool) -> bool:
    """Whether what a hook did to a file is for the time of the deploy alone.

    A shop that somebody has closed by hand stays closed. One that is closed since a hook failed is opened.

    Args:
        path: relative to the application's root.
        is_removal: the file went; else it came, or changed.
        closed_by_failure: the mark of a failed deploy was there before.
    """
    if any(part.startswith(GOING) for part in path.split("/")):
        return not is_removal
    if path == CLOSED:
        return not (is_removal and closed_by_failure)
    return path == FAILED and not is_removal
