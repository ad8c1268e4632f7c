# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks a Magento what its database lacks. ``setup:db:status`` asks the same classes, and tells only yes or no."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.services.application import hooks, instance
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.schema import CONFIGURATION

SECONDS = 300.0
BUILT = (CONFIGURATION, "app/etc/di.xml", "app/etc/db_schema.xml")
"""In their mount these are the old release's until the deploy hook has run."""

BEGIN = r"""
use Magento\Framework as F;
use Magento\Framework\Setup\Declaration\Schema as S;

require 'app/bootstrap.php';
$objects = F\App\Bootstrap::create(BP, $_SERVER)->getObjectManager();
$connection = $objects->get(F\App\ResourceConnection::class)->getConnection();
// The cache does not know of a column that was added a moment ago.
$connection->disallowDdlCache();
$answer = ['reasons' => [], 'statements' => [], 'triggers' => []];
"""
SCHEMA = r"""
$checks = [
    F\Setup\Patch\UpToDateSchema::class => 'a schema patch is to be applied',
    F\Setup\Patch\UpToDateData::class => 'a data patch is to be applied',
    F\Setup\OldDbValidator::class => 'a module has another setup_version',
];
foreach ($checks as $class => $reason) {
    if (!$objects->get($class)->isUpToDate()) {
        $answer['reasons'][] = $reason;
    }
}
if ($objects->get(Magento\Deploy\Model\DeploymentConfig\ChangeDetector::class)->hasChanges()) {
    $answer['reasons'][] = 'settings of app/etc are to be imported';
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
        // A Magento that does not know the server's version takes utf8 and utf8mb3 for two things, in every table.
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
        // The triggers of a table serve all views that listen to it.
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
    """SQL that changes one table."""

    table: str
    text: str


@dataclass(frozen=True)
class Pending:
    """What a database lacks.

    Attributes:
        reasons: for what ``setup:upgrade`` alone can do, in words.
        statements: make the tables as they are declared. Some may change nothing.
        triggers: make the triggers as the indexers want them, for the tables as they are now.
    """

    reasons: tuple[str, ...] = ()
    statements: tuple[Statement, ...] = ()
    triggers: tuple[Statement, ...] = ()


def ask(found: Instance, *questions: str) -> Pending:
    """Put :data:`SCHEMA`, :data:`TRIGGERS` or both to a release. Changes nothing of the database.

    Raises:
        AgentError: it does not say.
    """
    for path in BUILT:
        instance.need_mount_point(found, path, hooks.account_of(found))
    seen = (instance.built(found, path) for path in BUILT)
    said = hooks.ask_php(found, "".join((BEGIN, *questions)), SECONDS, *seen)
    statements, triggers = (tuple(Statement(*item) for item in said[key]) for key in ("statements", "triggers"))
    return Pending(tuple(dict.fromkeys(said["reasons"])), statements, triggers)
