# SPDX-License-Identifier: GPL-3.0-or-later
"""The keys of all project files, used both for validation and to generate the reference documentation.

A key that is not listed here produces a warning that suggests a similar key.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum


class Use(StrEnum):
    """Whether Trivet supports a key."""

    SERVED = "served"
    IGNORED = "ignored, with a warning"


@dataclass(frozen=True)
class Key:
    """A key of a project file.

    Attributes:
        what: Description for the reference, without a final period.
        refused: Values that are errors, apart from a wrong type.
        instead: For an ignored key, the alternative that the warning mentions.
    """

    name: str
    what: str
    use: Use = Use.SERVED
    refused: str = ""
    instead: str = ""


@dataclass(frozen=True)
class Group:
    """The keys of one mapping.

    Attributes:
        path: Dotted path of the mapping, with ``*`` for a user-defined name; empty for the top level.
    """

    path: str
    keys: tuple[Key, ...]


def names(keys: Iterable[Key]) -> tuple[str, ...]:
    return tuple(key.name for key in keys)


def _ignored(name: str, what: str, instead: str = "", refused: str = "") -> Key:
    return Key(name, what, Use.IGNORED, refused, instead)


_JOB_NAME = "a name that is not 1 to 64 letters, digits, `_` and `-`"
_NODE_SIZE = "the environment's size determines this"
_QUOTA = "disk quota in megabytes in a branch environment; nodes have no quota"

APPLICATION = (
    Key("name", "application name, used by routes", refused="missing, duplicate or too long"),
    Key("type", "`<runtime>:<version>`", refused="missing, or an unsupported runtime"),
    Key("build", "build settings"),
    Key("dependencies", "global build tools, under `php` and `nodejs`", refused="a package without a version"),
    Key("runtime", "PHP extensions"),
    Key("relationships", "service endpoints that the application uses, by name", refused="an unknown target"),
    Key("disk", _QUOTA, refused="less than 128"),
    Key("mounts", "writable directories", refused="outside the application, or nested in a mount of another source"),
    Key("hooks", "build and deploy commands"),
    Key("crons", "scheduled commands", refused=_JOB_NAME),
    Key("workers", "commands that run continuously", refused=_JOB_NAME),
    Key("variables", "environment variables and PHP settings"),
    Key("web", "how HTTP requests are served"),
    _ignored("access", "who can log in", "the inventory grants access"),
    _ignored("size", "container size", _NODE_SIZE),
    Key("timezone", "time zone of the cron schedules; default: UTC", refused="an unknown time zone"),
    Key("source", "location of the source code"),
    _ignored("additional_hosts", "extra host name mappings"),
    _ignored("firewall", "outbound firewall rules"),
    _ignored("operations", "named commands to run on demand"),
    _ignored("preflight", "checks for known vulnerabilities"),
    _ignored("resources", "number of containers"),
)
BUILD = (Key("flavor", "`none`, or `composer` to install packages before the build hook", refused="any other value"),)
RUNTIME = (
    Key("extensions", "PHP extensions to enable"),
    Key("disabled_extensions", "PHP extensions to disable"),
    _ignored("sizing_hints", "memory per request", _NODE_SIZE),
)
EXTENSION = (
    Key("name", "extension name, in the long form"),
    _ignored("configuration", "extension settings", "use `variables.php`"),
)
PHP_DEPENDENCIES = (
    Key("require", "packages, in the long form"),
    _ignored("repositories", "Composer repositories", "require the package in `composer.json`"),
)
RELATIONSHIP = (
    Key("service", "service id or application name"),
    Key("endpoint", "endpoint name; default: the service's first endpoint"),
)
MOUNT = (
    Key(
        "source",
        "`shared` (by all nodes), `local`, `instance`, `storage`, `tmp` or `service`",
        refused="any other value",
    ),
    Key("source_path", "directory within the source", refused="a path outside the source"),
    Key("service", "id of a network storage service; the shared volume is used instead, with a warning"),
)
HOOKS = (
    Key("build", "runs after dependencies are installed, without services; the code is writable"),
    Key("deploy", "runs on one node before the release gets traffic; the code is read-only"),
    Key("post_deploy", "runs on one node after the release gets traffic"),
)
CRON = (
    Key("spec", "five-field cron expression; supports `0/5`, names and `H`", refused="missing or malformed"),
    Key("cmd", "command to run", refused="neither this nor `commands.start` is set"),
    Key("commands", "`commands.start` is the newer form of `cmd`"),
    Key("shutdown_timeout", "seconds between SIGTERM and SIGKILL"),
    Key("timeout", "maximum run time in seconds", refused="more than 86400"),
)
CRON_COMMANDS = (
    Key("start", "command to run"),
    _ignored("stop", "stop command; Trivet sends SIGTERM instead"),
)
WORKER = (
    Key("commands", "holds the worker's command, `commands.start`", refused="missing"),
    *(
        _ignored(name, "per-worker override of the application's setting")
        for name in (
            "size",
            "disk",
            "mounts",
            "relationships",
            "variables",
            "access",
            "timezone",
            "runtime",
            "resources",
        )
    ),
)
WORKER_COMMANDS = (
    Key("start", "command to run"),
    *(_ignored(name, "commands before and after the start") for name in ("pre_start", "post_start")),
)
VARIABLES = (
    Key("env", "environment variables", refused="an invalid name, a value above 128 KiB"),
    Key("php", "PHP settings", refused="an invalid name, a value with a control character or `${`"),
)
WEB = (
    Key("locations", "request handling by URL path prefix", refused="a prefix without a leading slash"),
    _ignored("commands", "the program that handles requests", "PHP-FPM handles all requests"),
    _ignored("upstream", "how to connect to that program", "nginx uses a PHP-FPM socket"),
    _ignored("document_root", "deprecated form of a location's `root`"),
    _ignored("passthru", "deprecated form of a location's `passthru`"),
)
LOCATION_SETTINGS = (
    Key("passthru", "fallback for a missing or denied file", refused="a capture group that the rule does not define"),
    Key("index", "index files for a directory", refused="a `$`, a control character"),
    Key("expires", "cache lifetime of static files; -1 for no header", refused="an invalid duration"),
    Key("scripts", "whether PHP files are executed"),
    Key("allow", "whether static files are served"),
    Key("headers", "response headers for static files", refused="a `$`, a control character"),
    Key("request_buffering", "request buffering and size limit"),
)
REQUEST_BUFFERING = (
    Key("enabled", "whether the whole request is read before it is passed to the application"),
    Key("max_request_size", "in nginx syntax, such as `250m`"),
)
LOCATION = (
    Key("root", "directory that the location's prefix maps to", refused="a path outside the application"),
    *LOCATION_SETTINGS,
    Key("rules", "overrides of these keys by regular expression (PCRE) on the whole path; the first match applies"),
)
SOURCE = (
    Key("root", "directory that the application is built from"),
    _ignored("operations", "commands that modify the source code"),
)

SERVICE = (
    Key(
        "type", "`<family>:<version>`", refused="an unknown family; in a deploy, a version newer than the installed one"
    ),
    Key("disk", _QUOTA, refused="less than 128"),
    Key("configuration", "service-specific settings, such as schemas and endpoints"),
    Key("relationships", "Varnish: the application behind it"),
    _ignored("size", "container size"),
    _ignored("resources", "container size"),
)

CONFIGURATION = (
    Key("schemas", "MySQL: database names; default: `main`"),
    Key("endpoints", "endpoints by name"),
    Key("properties", "MySQL: server settings; ignored with a warning, because the inventory sets them"),
    _ignored("plugins", "search engine plugins", "only the modules in the engine's package are available"),
    _ignored("maxmemory_policy", "Redis eviction policy", "set `redis_cache_policy` in the inventory"),
    _ignored("vcl", "Varnish configuration", "the page cache has its own VCL"),
    _ignored("vhosts", "RabbitMQ virtual hosts; the application gets exactly one"),
    Key("cores", "Solr: cores by name; default: `collection1`", refused="several cores without `endpoints`"),
    Key("configsets", "Solr: `!archive DIRECTORY` by name", refused="a directory without `solrconfig.xml`"),
    Key("core_config", "Solr with one core: `!archive DIRECTORY`", refused="no `solrconfig.xml`; used with `cores`"),
)
SOLR_CORE = (
    Key("conf_dir", "`!archive DIRECTORY`; default: Solr's `_default`", refused="a directory without `solrconfig.xml`"),
    Key(
        "core_properties",
        "lines of `core.properties`",
        refused="reserved properties such as `name`; an unknown configset",
    ),
)
SOLR_ENDPOINT = (Key("core", "Solr: the endpoint's core", refused="an unknown core"),)
PROPERTIES = (_ignored("max_allowed_packet", "megabytes", refused="not 1 to 100"), _ignored("*", "other settings"))
ENDPOINT = (
    Key("default_schema", "the endpoint's default database", refused="an unknown schema"),
    Key("privileges", "`admin`, `rw` or `ro` by schema", refused="an unknown schema or privilege"),
)

ROUTE = (
    Key("type", "`upstream` or `redirect`", refused="any other value; all routes are redirects"),
    Key(
        "upstream",
        "`<application>:http`, or a Varnish service in front of one",
        refused="an unknown application",
    ),
    Key("to", "redirect target", refused="missing; a redirect loop"),
    Key("redirects", "redirects for individual paths"),
    Key("primary", "use this route for base URLs", refused="more than one primary route"),
    Key("id", "route identifier in `MAGENTO_CLOUD_ROUTES`"),
    Key("attributes", "custom values in `MAGENTO_CLOUD_ROUTES`"),
    Key("cache", "HTTP cache in front of the application; `false` disables it"),
    Key("ssi", "server-side includes"),
    _ignored("tls", "HSTS and client certificates", "for HSTS, set `haproxy_hsts_seconds` in the inventory"),
    _ignored("sticky", "sticky sessions", "all nodes share the sessions"),
)
CACHE = (
    Key("enabled", "whether responses are cached; default: `true` if `cache` is a mapping, `false` without `cache`"),
    Key("default_ttl", "seconds to cache a response without `Cache-Control`; 0 for never", refused="less than 0"),
    Key("cookies", "cookie names or `/patterns/` in the cache key; with `*`, any cookie bypasses the cache"),
    Key("headers", "request headers in the cache key", refused="`Cookie`, `Accept-Encoding`, hop-by-hop headers"),
)
SSI = (Key("enabled", "whether nginx processes SSI commands in HTML pages"),)
REDIRECTS = (
    Key("expires", "default cache lifetime of the redirects", refused="an invalid duration"),
    Key("paths", "redirects by path"),
)
REDIRECT = (
    Key("to", "target path or URL", refused="missing"),
    Key("regexp", "treat the path as a regular expression (PCRE)"),
    Key("prefix", "also redirect paths below this one"),
    Key("append_suffix", "append the rest of the path to the target"),
    Key("code", "HTTP status code; default: 302", refused="anything but 301, 302, 307 and 308"),
    Key("expires", "cache lifetime of the redirect", refused="an invalid duration"),
)

STAGES_FILE = (
    Key("stage", "ece-tools variables by stage", refused="an unknown variable, stage, type or value"),
    Key("log", "ece-tools log handlers"),
    Key("system", "ece-tools system settings"),
)
SYSTEM = (Key("variables", "alternative names of the environment variables that ece-tools reads"),)
LOGS = tuple(
    Key(name, "log handler, passed to ece-tools") for name in ("slack", "email", "syslog", "syslog_udp", "gelf")
)
SYSTEM_VARIABLES = tuple(
    Key(name, "name of the variable to read instead of the default")
    for name in ("ENV_RELATIONSHIPS", "ENV_ROUTES", "ENV_VARIABLES", "ENV_APPLICATION", "ENV_ENVIRONMENT")
)

TRIVET_YAML = (Key("applications", "settings by application name", refused="an unknown application"),)
TRIVET_APPLICATION = (
    Key("health_page", "path that must return 200; default: `/health_check.php`", refused="no leading slash"),
    Key("warm_up", 'pages to request before a release gets traffic; default: `["/"]`', refused="no leading slash"),
    Key("hold", "hold requests in a deploy: `auto` (default), `always`, `never`, or a command (exit 0: no, 2: yes)"),
    Key("nodejs", "Node.js version of the build; overrides `.nvmrc` and `engines.node`"),
    Key("static", "built-in recipe: `auto` (default), or `deploy` to generate static content with the database"),
    Key("stores", "built-in recipe: store view code by host name; `website:CODE` for a website"),
    Key("env", "built-in recipe: values that are merged into `env.php` last"),
    Key("public", "URL path prefixes to serve although Magento treats them as private", refused="`/`, a pattern"),
    Key("hotfixes", "security advisories whose hotfix is applied, so that they cause no warning"),
)

CLEANING = (
    Key("like", "preset to start from: `magento`", refused="any other value"),
    Key("tables", "`truncate` or a mapping, by table name", refused="an unknown table"),
    Key("addresses", "email addresses that may remain, either complete or as `@domain`"),
    Key("target", "adjustments for the environment that receives the data"),
    Key("media", "files to copy"),
)
CLEANING_TABLE = (
    Key(
        "columns", "sanitization method by column", refused="an unknown column, a method that does not suit the column"
    ),
    Key("keep", "SQL condition; rows that do not match are deleted"),
)
CLEANING_TARGET = (
    Key("keep", "by table: `all`, or an SQL condition for the rows that keep the target's values"),
    Key("settings", "`core_config_data` values by path; `{url}` is the target's primary URL"),
    Key("after", "application commands to run afterwards, such as a cache flush or reindex"),
)
CLEANING_MEDIA = (
    Key("mounts", "paths of the mounts to copy"),
    Key("exclude", "`tar` patterns to exclude; `./customer` matches only at the top of a mount"),
)

FILES: dict[str, tuple[Group, ...]] = {
    ".magento.app.yaml": (
        Group("", APPLICATION),
        Group("build", BUILD),
        Group("dependencies.php", PHP_DEPENDENCIES),
        Group("runtime", RUNTIME),
        Group("runtime.extensions.*", EXTENSION),
        Group("relationships.*", RELATIONSHIP),
        Group("mounts.*", MOUNT),
        Group("hooks", HOOKS),
        Group("crons.*", CRON),
        Group("crons.*.commands", CRON_COMMANDS),
        Group("workers.*", WORKER),
        Group("workers.*.commands", WORKER_COMMANDS),
        Group("variables", VARIABLES),
        Group("web", WEB),
        Group("web.locations.*", LOCATION),
        Group("web.locations.*.request_buffering", REQUEST_BUFFERING),
        Group("source", SOURCE),
    ),
    "services.yaml": (
        Group("*", SERVICE),
        Group("*.configuration", CONFIGURATION),
        Group("*.configuration.properties", PROPERTIES),
        Group("*.configuration.endpoints.*", (*ENDPOINT, *SOLR_ENDPOINT)),
        Group("*.configuration.cores.*", SOLR_CORE),
    ),
    "routes.yaml": (
        Group("*", ROUTE),
        Group("*.cache", CACHE),
        Group("*.ssi", SSI),
        Group("*.redirects", REDIRECTS),
        Group("*.redirects.paths.*", REDIRECT),
    ),
    ".magento.env.yaml": (
        Group("", STAGES_FILE),
        Group("log", LOGS),
        Group("system", SYSTEM),
        Group("system.variables", SYSTEM_VARIABLES),
    ),
    ".trivet.yaml": (Group("", TRIVET_YAML), Group("applications.*", TRIVET_APPLICATION)),
    ".trivet/cleaning.yaml": (
        Group("", CLEANING),
        Group("tables.*", CLEANING_TABLE),
        Group("target", CLEANING_TARGET),
        Group("media", CLEANING_MEDIA),
    ),
}
"""The keys of each file, in the order of the reference."""
