<?php
declare(strict_types=1);

echo json_encode([
    'version' => PHP_MAJOR_VERSION . '.' . PHP_MINOR_VERSION,
    'extensions' => get_loaded_extensions(),
    'max_input_vars' => ini_get('max_input_vars'),
    // Not for the probe's requests: starting PHP costs more than the page.
    'child' => PHP_SAPI === 'cli' || isset($_GET['child'])
        ? shell_exec('php -r "echo PHP_MAJOR_VERSION, chr(46), PHP_MINOR_VERSION;"')
        : null,
]), "\n";
