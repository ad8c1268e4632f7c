# SPDX-License-Identifier: GPL-3.0-or-later
"""Query Magento for pending database changes. ``setup:db:status`` uses the same classes but reports only yes or no."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.services.application import hooks
from trivet.node.services.application.instance import Instance, built_file_settings
from trivet.node.services.application.schema import CONFIGURATION

TIMEOUT_SECONDS = 300.0
BUILT_FILES = (CONFIGURATION, "app/etc/di.xml", "app/etc/db_schema.xml")
"""Until the deploy hook has run, the mount still has the old release's versions of these files."""

BOOTSTRAP = r"""
use Magento\Framework as F;
use Magento\Framework\Setup\Declaration\Schema as S;

require 'app/bootstrap.php';
$objects = F\App\Bootstrap::create(BP, $_SERVER)->getObjectManager();
$connection = $objects->get(F\App\ResourceConnection::class)->getConnection();
// The DDL cache would miss a column that was just added.
$connection->disallowDdlCache();
$answer = ['reasons' => [], 'statements' => [], 'triggers' => []];
"""
SCHEMA = r"""
$checks = [
    F\Setup\Patch\UpToDateSchema::class => 'a schema patch is pending',
    F\Setup\Patch\UpToDateData::class => 'a data patch is pending',
    F\Setup\OldDbValidator::class => 'the setup_version of a module has changed',
];
foreach ($checks as $class => $reason) {
    if (!$objects->get($class)->isUpToDate()) {
        $answer['reasons'][] = $reason;
    }
}
if ($objects->get(Magento\Deploy\Model\DeploymentConfig\ChangeDetector::class)->hasChanges()) {
    $answer['reasons'][] = 'configuration from app/etc must be imported';
}
$writer = new class extends S\Db\MySQL\DbSchemaWriter {
    public $banks = [];
    public function __construct() {}
    public function compile(S\Db\StatementAggregator $statements, $dryRun): void {
        array_push($this->banks, ...array_values($statements->getStatementsBank()));
    }
};
$schemas = $objects->get(S\SchemaConfigInterface::class);
$found = $schemas->getDbConfig();
$objects->create(S\OperationsExecutor::class, ['dbSchemaWriter' => $writer])->execute(
    $objects->get(S\Diff\SchemaDiff::class)->diff($schemas->getDeclarationConfig(), $found),
    ['dry-run' => true]
);
foreach ($writer->banks as $bank) {
    $clauses = [];
    foreach ($bank as $part) {
        $table = $part->getTableName();
        if ($part->getTriggers()) {
            $answer['reasons'][] = "data is moved into $table";
        }
        if ($part->getResource() !== 'default' && count($objects->get(S\Sharding::class)->getResources()) > 1) {
            $answer['reasons'][] = "$table is in another database";
        }
        // If Magento does not know the server version, it treats utf8 and utf8mb3 as different in every table.
        if (preg_match("/^DEFAULT (?:CHARSET|COLLATE)='?utf8(_\w+)?'?$/", $part->getStatement(), $named)) {
            $is = $found->getTableByName($table);
            if (in_array('utf8mb3' . ($named[1] ?? ''), [$is->getCharset(), $is->getCollation()], true)) {
                continue;
            }
        }
        $clauses[] = $part->getStatement();
    }
    if ($clauses) {
        $verb = strtoupper($part->getType());
        $rest = $verb === 'DROP' ? '' : implode(', ', $clauses);
        $answer['statements'][] = [$table, "$verb TABLE `" . str_replace('`', '``', $table) . "` $rest"];
    }
}
"""
TRIGGERS = r"""
$present = $connection->fetchPairs(
    'SELECT TRIGGER_NAME, ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE()'
);
$lines = fn ($text) => array_filter(array_map('trim', explode("\n", $text)));
$seen = [];
foreach ($objects->create(F\Mview\View\Collection::class)->getViewsByStateMode('enabled') as $view) {
    foreach ($view->getSubscriptions() as $subscription) {
        // A table's triggers cover all views that subscribe to it.
        if (isset($seen[$subscription['name']])) {
            continue;
        }
        $seen[$subscription['name']] = true;
        foreach ($view->initSubscriptionInstance($subscription)->create(false)->getTriggers() as $one) {
            $body = implode("\n", $one->getStatements());
            if (array_diff($lines($body), $lines($present[$one->getName()] ?? ''))) {
                $head = "{$one->getName()} {$one->getTime()} {$one->getEvent()} ON {$one->getTable()} FOR EACH ROW";
                $answer['triggers'][] = [$one->getTable(), "CREATE OR REPLACE TRIGGER $head\nBEGIN\n$body\nEND"];
            }
        }
    }
}
"""


@dataclass(frozen=True)
class Statement:
    table: str
    text: str


@dataclass(frozen=True)
class Pending:
    """Pending database changes.

    Attributes:
        reasons: Descriptions of the changes that only ``setup:upgrade`` can make.
        statements: SQL that brings the tables to their declared schema. Some statements may have no effect.
        triggers: SQL that creates the indexers' triggers for the current tables.
    """

    reasons: tuple[str, ...] = ()
    statements: tuple[Statement, ...] = ()
    triggers: tuple[Statement, ...] = ()


def query(target: Instance, *questions: str) -> Pending:
    """Run the :data:`SCHEMA` check, the :data:`TRIGGERS` check or both in a release, without changing the database."""
    bind_mounts = built_file_settings(target, BUILT_FILES)
    result = hooks.evaluate_php(target, "".join((BOOTSTRAP, *questions)), TIMEOUT_SECONDS, *bind_mounts)
    statements, triggers = (tuple(Statement(*item) for item in result[key]) for key in ("statements", "triggers"))
    return Pending(tuple(dict.fromkeys(result["reasons"])), statements, triggers)
