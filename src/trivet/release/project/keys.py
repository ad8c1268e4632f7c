# SPDX-License-Identifier: GPL-3.0-or-later
"""Every key of the files: what it is for and what becomes of it. Check and reference are made of it.

A key that stands in no group is nobody's: the check warns and names a near one.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum


class Use(StrEnum):
    """What becomes of a key."""

    SERVED = "served"
    IGNORED = "ignored, with a warning"


@dataclass(frozen=True)
class Key:
    """One key.

    Attributes:
        name: as it is written.
        what: for a reader, without a full stop.
        use: what becomes of it.
        refused: what is an error; empty when only a wrong type is.
        instead: for an ignored key, what applies in its place; part of the warning.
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
        path: keys that lead to it, joined by dots; ``*`` stands for a name of the project's own; empty at the top.
    """

    path: str
    keys: tuple[Key, ...]


def names(keys: Iterable[Key]) -> tuple[str, ...]:
    """The names of keys."""
    return tuple(key.name for key in keys)


def _ignored(name: str, what: str, instead: str = "", refused: str = "") -> Key:
    return Key(name, what, Use.IGNORED, refused, instead)


_JOB_NAME = "a name that is not 1 to 64 letters, digits, `_` and `-`"
_NODE_SIZE = "the size of the environment decides"
_QUOTA = "quota of its container in a branch environment, in megabytes; nodes have none"

APPLICATION = (
    Key("name", "the application's name, which routes refer to", refused="a missing one, a duplicate, one too long"),
    Key("type", "`<runtime>:<version>`", refused="a missing one, a runtime that is not served"),
    Key("build", "how it is built"),
    Key("dependencies", "global packages of the build, under `php` and `nodejs`", refused="one without a version"),
    Key("runtime", "extensions of PHP"),
    Key("relationships", "names of the endpoints that it uses", refused="one that leads nowhere"),
    Key("disk", _QUOTA, refused="less than 128"),
    Key("mounts", "folders that stay writable", refused="one that leads out, one inside of another kind"),
    Key("hooks", "commands of build and deploy"),
    Key("crons", "commands that run at times", refused=_JOB_NAME),
    Key("workers", "commands that run all the time", refused=_JOB_NAME),
    Key("variables", "environment variables and settings of PHP"),
    Key("web", "what is sent and what runs"),
    _ignored("access", "who may log in", "the inventory grants access"),
    _ignored("size", "how large its container is", _NODE_SIZE),
    Key("timezone", "by which its crons are due; UTC without it", refused="what is no time zone"),
    Key("source", "the folder that it is built from"),
    Key("additional_hosts", "names for addresses", Use.IGNORED),
    Key("firewall", "where it may connect to", Use.IGNORED),
    Key("operations", "commands that are run by name", Use.IGNORED),
    Key("preflight", "checks for known vulnerabilities", Use.IGNORED),
    Key("resources", "how many containers it has", Use.IGNORED),
)
BUILD = (Key("flavor", "`none`, or `composer`, which installs before the hook", refused="another"),)
RUNTIME = (
    Key("extensions", "of PHP, that are added"),
    Key("disabled_extensions", "of PHP, that are taken away"),
    _ignored("sizing_hints", "memory of a request", _NODE_SIZE),
)
EXTENSION = (Key("name", "an extension, in the long form"), _ignored("configuration", "of it", "use `variables.php`"))
PHP_DEPENDENCIES = (
    Key("require", "the packages, in the long form"),
    _ignored("repositories", "where they come from", "require the package in `composer.json`"),
)
RELATIONSHIP = (
    Key("service", "id of a service, or another application"),
    Key("endpoint", "its default one without it"),
)
MOUNT = (
    Key("source", "`shared` for all nodes; `local`, `instance`, `storage`, `tmp`, `service`", refused="another"),
    Key("source_path", "folder within the source", refused="one that leads out"),
    Key("service", "id of a network storage; the shared volume takes its place, with a warning"),
)
HOOKS = (
    Key("build", "after the dependencies, without services; the code is writable"),
    Key("deploy", "on one node, before traffic; the code is read-only"),
    Key("post_deploy", "on one node, with traffic"),
)
CRON = (
    Key("spec", "five fields; `0/5`, names and `H` too", refused="a missing one, one that never runs"),
    Key("cmd", "what runs", refused="neither this nor `commands.start`"),
    Key("commands", "the newer spelling: `commands.start`"),
    Key("shutdown_timeout", "seconds from SIGTERM to SIGKILL"),
    Key("timeout", "longest time in seconds", refused="more than 86400"),
)
CRON_COMMANDS = (
    Key("start", "what runs"),
    Key("stop", "what ends it; here that is SIGTERM", Use.IGNORED),
)
WORKER = (
    Key("commands", "`commands.start` is what runs", refused="a missing one"),
    *(
        Key(name, "as the application's", Use.IGNORED)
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
    Key("start", "what runs"),
    *(Key(name, "what runs beside that", Use.IGNORED) for name in ("pre_start", "post_start")),
)
VARIABLES = (
    Key("env", "environment variables", refused="an invalid name, a value above 128 KiB"),
    Key("php", "settings of PHP", refused="an invalid name, a value with a control character or `${`"),
)
WEB = (
    Key("locations", "what answers for which paths", refused="one that begins without a slash"),
    _ignored("commands", "the program that handles requests", "PHP-FPM handles them"),
    _ignored("upstream", "how that program is reached", "nginx uses a socket of PHP-FPM"),
    Key("document_root", "older spelling of a location's root", Use.IGNORED),
    Key("passthru", "older spelling of a location's passthru", Use.IGNORED),
)
ANSWERS = (
    Key("passthru", "what answers for a missing or refused file", refused="a group that its rule does not have"),
    Key("index", "files that answer for a folder", refused="a `$`, a control character"),
    Key("expires", "how long a static answer may be kept; -1 for no header", refused="what is no duration"),
    Key("scripts", "whether PHP files run"),
    Key("allow", "whether files are sent"),
    Key("headers", "of static answers", refused="a `$`, a control character"),
    Key("request_buffering", "whether a request is read to its end first, and how large it may be"),
)
REQUEST_BUFFERING = (
    Key("enabled", "whether a request is read to its end before the application gets it"),
    Key("max_request_size", "as nginx writes it: `250m`"),
)
LOCATION = (
    Key("root", "folder of the files; takes the place of the location's prefix", refused="one that leads out"),
    *ANSWERS,
    Key("rules", "the same keys by a regular expression (PCRE) over the whole path; the first that matches counts"),
)
SOURCE = (
    Key("root", "the folder that the application is built from"),
    Key("operations", "commands that change the source", Use.IGNORED),
)

SERVICE = (
    Key("type", "`<family>:<version>`", refused="an unknown family; at a deploy also a newer version than there is"),
    Key("disk", _QUOTA, refused="less than 128"),
    Key("configuration", "what is in it, and who may enter"),
    Key("relationships", "of a Varnish: the application that its routes lead to"),
    Key("size", "how large its container is", Use.IGNORED),
    Key("resources", "how large its container is", Use.IGNORED),
)

CONFIGURATION = (
    Key("schemas", "databases of a MySQL; `main` without it"),
    Key("endpoints", "ways into it, by name"),
    Key("properties", "settings of a MySQL; the inventory decides them, so each is ignored with a warning"),
    _ignored("plugins", "of a search engine", "it has only the modules of its package"),
    _ignored("maxmemory_policy", "of a Redis", "set `redis_cache_policy` in the inventory"),
    _ignored("vcl", "of a Varnish", "the page cache has its own VCL"),
    Key("vhosts", "of a RabbitMQ, which has one for the application", Use.IGNORED),
    Key("cores", "of a Solr, by name; `collection1` without it", refused="several without `endpoints`"),
    Key("configsets", "of a Solr: `!archive FOLDER` by name", refused="a folder without `solrconfig.xml`"),
    Key("core_config", "of a Solr with one core: `!archive FOLDER`", refused="the same; beside `cores`"),
)
SOLR_CORE = (
    Key("conf_dir", "`!archive FOLDER`; Solr's `_default` without it", refused="a folder without `solrconfig.xml`"),
    Key("core_properties", "lines of `core.properties`", refused="`name`, `dataDir` and the like; a missing configset"),
)
SOLR_ENDPOINT = (Key("core", "of a Solr: the core of its relationship", refused="one that is not there"),)
PROPERTIES = (_ignored("max_allowed_packet", "megabytes", refused="not 1 to 100"), _ignored("*", "other settings"))
ENDPOINT = (
    Key("default_schema", "the database of its relationship", refused="one that is not there"),
    Key("privileges", "`admin`, `rw` or `ro` by schema", refused="a schema or a right that is not there"),
)

ROUTE = (
    Key("type", "`upstream` or `redirect`", refused="another; only redirects"),
    Key(
        "upstream",
        "`<application>:http`, or a Varnish service in front of one",
        refused="an application that is not there",
    ),
    Key("to", "where a redirect leads", refused="a missing one; a loop"),
    Key("redirects", "of single paths"),
    Key("primary", "the route that base URLs are taken from", refused="a second one"),
    Key("id", "a name for the routes variable"),
    Key("attributes", "values for the routes variable"),
    Key("cache", "how answers are kept before the application; `false` for not at all"),
    Key("ssi", "whether pages include others"),
    _ignored("tls", "HSTS and client certificates", "for HSTS, set `haproxy_hsts_seconds` in the inventory"),
    _ignored("sticky", "whether a client keeps its node", "all nodes share the sessions"),
)
CACHE = (
    Key("enabled", "whether anything is kept; `true` where `cache` is a mapping, `false` without `cache`"),
    Key("default_ttl", "seconds for an answer without `Cache-Control`; 0 keeps none of them", refused="less than 0"),
    Key(
        "cookies",
        "that an answer depends on: names, or `/expressions/`; with `*` who has any gets no kept answer",
    ),
    Key("headers", "that an answer depends on", refused="`Cookie`, `Accept-Encoding`, those of a connection"),
)
SSI = (Key("enabled", "whether nginx carries out the SSI commands of HTML pages"),)
REDIRECTS = (Key("expires", "of all of them", refused="what is no duration"), Key("paths", "the redirects by path"))
REDIRECT = (
    Key("to", "a path or URL", refused="a missing one"),
    Key("regexp", "the path is a regular expression (PCRE)"),
    Key("prefix", "deeper paths are redirected, too"),
    Key("append_suffix", "what follows the prefix is kept"),
    Key("code", "302 without it", refused="another than 301, 302, 307, 308"),
    Key("expires", "how long the answer may be kept", refused="what is no duration"),
)

STAGES_FILE = (
    Key("stage", "variables by stage; ece-tools reads them", refused="an unknown variable, stage, type or value"),
    Key("log", "where ece-tools logs to"),
    Key("system", "other names for ece-tools' inputs"),
)
SYSTEM = (Key("variables", "other names for environment variables"),)
LOGS = tuple(Key(name, "as ece-tools has it") for name in ("slack", "email", "syslog", "syslog_udp", "gelf"))
SYSTEM_VARIABLES = tuple(
    Key(name, "the variable that ece-tools reads instead")
    for name in ("ENV_RELATIONSHIPS", "ENV_ROUTES", "ENV_VARIABLES", "ENV_APPLICATION", "ENV_ENVIRONMENT")
)

OWN = (Key("applications", "by name", refused="one that is not there"),)
OWN_APPLICATION = (
    Key("health_page", "path that a node must answer with 200; `/health_check.php`", refused="one without a slash"),
    Key("warm_up", 'pages that are asked before traffic; `["/"]`', refused="one without a slash"),
    Key("hold", "whether requests wait: `auto` (default), `always`, `never`, or a command (exit 0: no, 2: yes)"),
    Key("nodejs", "Node.js version of the build; overrides `.nvmrc` and `engines.node`"),
    Key("static", "built-in recipe: `auto` (default), or `deploy` to generate static content with the database"),
    Key("stores", "built-in recipe: store view code by host name; `website:CODE` for a website"),
    Key("env", "built-in recipe: values that are merged into `env.php` last"),
    Key("public", "starts of paths that a Magento serves although they count as private", refused="`/`, a pattern"),
)

CLEANING = (
    Key("like", "rules to begin with: `magento`", refused="others"),
    Key("tables", "by name: `truncate`, or a mapping", refused="one that is not there"),
    Key("addresses", "e-mail addresses that may stay: whole ones, or `@` and a domain"),
    Key("target", "what is different in the environment that gets the data"),
    Key("media", "which files are copied"),
)
CLEANING_TABLE = (
    Key("columns", "methods, by column", refused="a column that is not there, a method that does not fit it"),
    Key("keep", "SQL condition: rows that do not fulfil it go"),
)
CLEANING_TARGET = (
    Key("keep", "by table: `all`, or the SQL condition of rows that stay as the target has them"),
    Key("settings", "values of `core_config_data` by path; `{url}` is the target's main address"),
    Key("after", "commands of the application that follow, such as for caches and indexes"),
)
CLEANING_MEDIA = (
    Key("mounts", "paths of the mounts that are copied"),
    Key("exclude", "what is not: patterns of names as `tar` has them; `./customer` is one at the top of a mount"),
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
    ".trivet.yaml": (Group("", OWN), Group("applications.*", OWN_APPLICATION)),
    ".trivet/cleaning.yaml": (
        Group("", CLEANING),
        Group("tables.*", CLEANING_TABLE),
        Group("target", CLEANING_TARGET),
        Group("media", CLEANING_MEDIA),
    ),
}
"""The keys of each file, in the order of the reference."""
