# SPDX-License-Identifier: GPL-3.0-or-later
"""Every key of the project files either takes effect or produces a warning, and the check agrees with the deploy."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from copy import deepcopy
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import Mock

import pytest
import yaml

from tests.unit.deploy.test_compose import DOMAIN, environment, release
from tests.unit.project.test_check import write
from trivet.branches.deploy import disk_quotas
from trivet.changes.deploy.compose import DeployConfiguration, compose
from trivet.node.specs.registry import terms_of
from trivet.release.build import BuildSettings, tree_of_directory
from trivet.release.build.build import _configure, _run_hook
from trivet.release.build.context import ENVIRONMENT_SCRIPT, BuildContext
from trivet.release.build.dependencies import install_dependencies, install_packages
from trivet.release.build.recipe import builder_spec
from trivet.release.project import Project, check, keys
from trivet.release.project.check import cleaning_rules

APP, SERVICES, ROUTES, STAGES, OWN, CLEANING = (
    *(".magento.app.yaml", "services.yaml", "routes.yaml", ".magento.env.yaml", ".trivet.yaml"),
    ".trivet/cleaning.yaml",
)
URL = "https://{default}/"
BASE: dict[str, Any] = yaml.safe_load("""
.magento.app.yaml:
  name: shop
  type: php:8.4
  relationships:
    database: {service: mysql, endpoint: write}
    cache: {service: redis}
    search: solr:first
  mounts: {var: {source: shared}}
  crons: {tick: {spec: '0 3 * * *', commands: {start: tick}}}
  workers: {queue: {commands: {start: consume}}}
  web: {locations: {/: {root: pub}}}
services.yaml:
  mysql:
    type: mysql:10.6
    configuration:
      schemas: [main, log]
      endpoints:
        write: {privileges: {main: admin, log: admin}}
        read: {privileges: {main: ro}}
  redis: {type: 'redis:7.0'}
  sessions: {type: 'redis:7.0'}
  solr:
    type: solr:9
    configuration: {cores: {one: {}, two: {}}, endpoints: {first: {core: one}}}
routes.yaml:
  https://{default}/:
    type: upstream
    upstream: shop:http
    cache: {enabled: true}
    redirects: {paths: {/old: {to: /new}}}
  https://www.{default}/: {type: redirect, to: 'https://{default}/'}
  https://outlet.{default}/: {type: upstream, upstream: 'shop:http'}
.trivet/cleaning.yaml: {tables: {card: {columns: {holder: name}}}}
""")
"""A project without warnings."""
OTHER_FILES = {
    "composer.json": "{}",
    "code/index.php": "",
    ".magento/conf/solrconfig.xml": "<config/>",
    ".magento/other/solrconfig.xml": "<config><query/></config>",
}
REMOVE = object()
Edits = Mapping[tuple[str, ...], Any]
"""Values by file and keys."""


def project_of(folder: Path, *changes: Edits) -> Project:
    """Write the base project with changes, and check it."""
    files = deepcopy(BASE)
    for edits in changes:
        for (*parents, key), value in edits.items():
            mapping = files
            for parent in parents:
                mapping = mapping.setdefault(parent, {})
            mapping[key] = deepcopy(value)
            if value is REMOVE:
                del mapping[key]
    texts = {
        f".magento/{name}" if name in (SERVICES, ROUTES) else name: yaml.safe_dump(data, sort_keys=False)
        for name, data in files.items()
    }
    tagged = {name: text.replace("ARCHIVE", "!archive") for name, text in texts.items()}
    return check(write(folder, {**OTHER_FILES, **tagged}), environment="test", domains=[DOMAIN])


def composed(project: Project, folder: Path) -> DeployConfiguration:
    base = environment()
    variables = {**base.variables, "trivet_application": {"user": "shop", "name": "shop"}}
    variables["trivet_application"]["health_page"] = project.own("shop").health_page
    first, *others = project.applications
    beside = [(item, release(item.name)) for item in others]
    target = replace(base, variables=variables, terms=terms_of({"solr_enabled": True}))
    return compose(target, project, first, release(first.name), folder, {}, beside=beside)


def deployed(project: Project, folder: Path) -> object:
    """Return what nodes receive, without the unique instance name and the copy of the application file."""
    result = composed(project, folder)
    instance = result.instance.to_dict()
    for prefix in ("MAGENTO_CLOUD", "PLATFORM"):
        del instance["environment"][f"{prefix}_APPLICATION"]
    return json.dumps(instance).replace(result.instance.name, "instance"), result.accounts, result.cores


def built(project: Project, folder: Path) -> object:
    """Return the builder's image, files and commands, but not its variables, which contain the whole file."""
    application, settings, builder = project.applications[0], BuildSettings(), Mock()
    builder.execute.return_value = 0
    needs, contents = builder_spec(application, settings), tree_of_directory(folder).contents(application.root)
    work = BuildContext(builder, application, settings, needs, contents, folder, Mock())
    for step in (_configure, install_dependencies, install_packages, _run_hook):
        step(work)
    calls = [(name, arguments) for name, arguments, _ in builder.mock_calls if arguments[:1] != (ENVIRONMENT_SCRIPT,)]
    return needs.image, sorted(contents.files), calls


def quotas(project: Project, _folder: Path) -> object:
    return disk_quotas(cast(Any, SimpleNamespace(project=project, application=project.applications[0])))


def for_ece_tools(project: Project, folder: Path) -> object:
    """The file as it reaches the release, where ece-tools reads it."""
    files = tree_of_directory(folder).contents(project.applications[0].root).files
    return (folder / STAGES).read_text() if STAGES in files else None


def hold(project: Project, _folder: Path) -> object:
    return project.own("shop").hold


def sanitized(_project: Project, folder: Path) -> object:
    """The rules that ``trivet sync`` applies."""
    return cleaning_rules(folder)


@dataclass(frozen=True)
class Case:
    """A value for a key.

    Attributes:
        effect: what the value must change; None when it must produce a warning instead.
        names: a value for each ``*`` in the key's path; defaults to ``NAMES``.
        before: changes applied to both compared projects.
        also: changes that must come with the value.
    """

    value: Any
    effect: Callable[[Project, Path], object] | None = deployed
    names: tuple[str, ...] = ()
    before: Edits = field(default_factory=dict)
    also: Edits = field(default_factory=dict)


def warns(value: Any, *names: str) -> Case:
    return Case(value, None, names)


NAMES = {
    "relationships": "database",
    "mounts": "var",
    "crons": "tick",
    "workers": "queue",
    "locations": "/",
    SERVICES: "mysql",
    "endpoints": "write",
    "cores": "one",
    ROUTES: URL,
    "paths": "/old",
    "applications": "shop",
    "tables": "card",
}
"""What ``*`` stands for, by the key before it."""
SOLR = (SERVICES, "solr", "configuration")
ONE_CORE: Edits = {SOLR: {"endpoints": {"first": {}}}}
CONFIGSET: Edits = {
    (*SOLR, "cores", "one", "core_properties"): "configSet=own",
    (*SOLR, "configsets"): {"own": "ARCHIVE conf"},
}
TWO_APPLICATIONS: Edits = {("code/.magento.app.yaml",): {"name": "api", "type": "php:8.4"}}
WWW, OUTLET = "https://www.{default}/", "https://outlet.{default}/"

CASES: dict[str, dict[str, Case]] = {
    APP: {
        "name": Case("store", also={(ROUTES, url, "upstream"): "store:http" for url in (URL, OUTLET)}),
        "type": Case("php:8.2", built),
        "build.flavor": Case("composer", built),
        "dependencies": Case({"nodejs": {"grunt-cli": "*"}}, built),
        "dependencies.php.require": Case({"a/b": "^1"}, built),
        "dependencies.php.repositories": Case([], None, before={(APP, "dependencies", "php", "require"): {}}),
        "runtime.extensions": Case(["gmp"], built),
        "runtime.extensions.*.name": Case("gmp", built),
        "runtime.extensions.*.configuration": Case({"a": 1}, None),
        "runtime.disabled_extensions": Case(["ftp"], built),
        "runtime.sizing_hints": warns({"request_memory": 45}),
        "relationships.*.service": Case("sessions", names=("cache",)),
        "relationships.*.endpoint": Case("read"),
        "disk": Case(777, quotas),
        "mounts.*.source": Case("local"),
        "mounts.*.source_path": Case("other"),
        "mounts.*.service": warns("files"),
        "hooks.build": Case("make", built),
        "hooks.deploy": Case("migrate"),
        "hooks.post_deploy": Case("warm"),
        "crons.*.spec": Case("5 * * * *"),
        "crons.*.cmd": Case("tock", also={(APP, "crons", "tick", "commands"): REMOVE}),
        "crons.*.commands.start": Case("tock"),
        "crons.*.commands.stop": warns("stop"),
        "crons.*.shutdown_timeout": Case(30),
        "crons.*.timeout": Case(30),
        "workers.*.commands.start": Case("other"),
        **{f"workers.*.commands.{name}": warns("run") for name in ("pre_start", "post_start")},
        **{f"workers.*.{name}": warns("x") for name in ("size", "disk", "timezone")},
        **{f"workers.*.{name}": warns({}) for name in ("mounts", "relationships", "variables")},
        **{f"workers.*.{name}": warns({}) for name in ("access", "runtime", "resources")},
        "variables.env": Case({"MODE": "fast"}),
        "variables.php": Case({"memory_limit": "1G"}),
        "web.commands": warns({"start": "serve"}),
        "web.upstream": warns({"socket_family": "tcp"}),
        "web.document_root": warns("/pub"),
        "web.passthru": warns("/index.php"),
        "web.locations.*.root": Case("public"),
        "web.locations.*.passthru": Case("/index.php"),
        "web.locations.*.index": Case(["index.html"]),
        "web.locations.*.expires": Case("1h"),
        "web.locations.*.scripts": Case(False),
        "web.locations.*.allow": Case(False),
        "web.locations.*.headers": Case({"X-Frame-Options": "DENY"}),
        "web.locations.*.rules": Case({r"\.sql$": {"allow": False}}),
        "web.locations.*.request_buffering.enabled": Case(False),
        "web.locations.*.request_buffering.max_request_size": Case("9m"),
        "access": warns({"ssh": "admin"}),
        "size": warns("XL"),
        "timezone": Case("Europe/Berlin"),
        "source.root": Case("code", built),
        **{name: warns({}) for name in ("source.operations", "additional_hosts", "firewall", "operations")},
        **{name: warns({}) for name in ("preflight", "resources")},
    },
    SERVICES: {
        "*.type": Case("redis-persistent:7.0", names=("redis",)),
        "*.disk": Case(777, quotas),
        "*.size": warns("XL"),
        "*.resources": warns({}),
        "*.relationships": warns({"backend": "shop:http"}),
        "*.configuration.schemas": Case(
            ["main"],
            before={
                (SERVICES, "mysql", "configuration"): {"schemas": ["log"]},
                (APP, "relationships"): {"db": "mysql"},
            },
        ),
        "*.configuration.properties": warns({"wait_timeout": 9}),
        "*.configuration.properties.max_allowed_packet": warns(16),
        "*.configuration.properties.*": warns(9, "mysql", "wait_timeout"),
        "*.configuration.plugins": warns(["analysis-icu"]),
        "*.configuration.maxmemory_policy": warns("noeviction", "redis"),
        "*.configuration.vhosts": warns(["other"]),
        "*.configuration.vcl": warns("text"),
        "*.configuration.configsets": Case({"own": "ARCHIVE other"}, names=("solr",), before=CONFIGSET),
        "*.configuration.core_config": Case("ARCHIVE conf", names=("solr",), before=ONE_CORE),
        "*.configuration.endpoints.*.default_schema": Case("log"),
        "*.configuration.endpoints.*.privileges": Case({"main": "rw", "log": "admin"}),
        "*.configuration.endpoints.*.core": Case("two", names=("solr", "first")),
        "*.configuration.cores.*.conf_dir": Case("ARCHIVE conf", names=("solr", "one")),
        "*.configuration.cores.*.core_properties": Case("a=b", names=("solr", "one")),
    },
    ROUTES: {
        "*.type": Case("upstream", names=(WWW,), also={(ROUTES, WWW, "upstream"): "shop", (ROUTES, WWW, "to"): REMOVE}),
        "*.upstream": Case("api:http", before=TWO_APPLICATIONS),
        "*.to": Case(OUTLET, names=(WWW,)),
        "*.primary": Case(True, names=(OUTLET,)),
        "*.id": Case("main"),
        "*.attributes": Case({"team": "a"}),
        "*.tls": warns({"strict_transport_security": {"enabled": True}}),
        "*.sticky": warns({"enabled": True}),
        "*.cache.enabled": Case(False),
        "*.cache.default_ttl": Case(60),
        "*.cache.cookies": Case(["store"]),
        "*.cache.headers": Case(["X-Store"]),
        "*.ssi.enabled": Case(True),
        "*.redirects.expires": Case("1h"),
        "*.redirects.paths.*.to": Case("/newer"),
        "*.redirects.paths.*.regexp": Case(True),
        "*.redirects.paths.*.prefix": Case(False),
        "*.redirects.paths.*.append_suffix": Case(False),
        "*.redirects.paths.*.code": Case(301),
        "*.redirects.paths.*.expires": Case("1h"),
    },
    STAGES: {
        "stage": Case({"build": {"SKIP_SCD": True}}, for_ece_tools),
        **{f"log.{name}": Case({}, for_ece_tools) for name in ("slack", "email", "syslog", "syslog_udp", "gelf")},
        **{
            f"system.variables.ENV_{name}": Case("OTHER", for_ece_tools)
            for name in ("RELATIONSHIPS", "ROUTES", "VARIABLES", "APPLICATION", "ENVIRONMENT")
        },
    },
    OWN: {
        "applications.*.health_page": Case("/up"),
        "applications.*.warm_up": Case(["/sale"]),
        "applications.*.hold": Case("never", hold, before={(APP, "hooks", "deploy"): "migrate"}),
        "applications.*.static": Case("deploy", before={(APP, "hooks", "deploy"): "trivet-magento deploy"}),
        "applications.*.env": Case({"a": 1}, before={(APP, "hooks", "deploy"): "trivet-magento deploy"}),
        "applications.*.stores": Case({"outlet.{default}": "outlet"}),
        "applications.*.nodejs": Case("20", built),
        "applications.*.public": Case(["/feeds/"], before={("bin/magento", "makes it a Magento"): 1}),
        "applications.*.hotfixes": Case(["SessionReaper"], lambda project, _folder: project.own("shop").hotfixes),
    },
    CLEANING: {
        "like": Case("magento", sanitized),
        "addresses": Case(["@shop.example"], sanitized),
        "tables.*.columns": Case({"holder": "hash"}, sanitized),
        "tables.*.keep": Case("id < 9", sanitized),
        "target.keep": Case({"admin_user": "all"}, sanitized),
        "target.settings": Case({"a/b/c": "d"}, sanitized),
        "target.after": Case(["flush"], sanitized),
        "media.mounts": Case(["var"], sanitized),
        "media.exclude": Case(["cache"], sanitized),
    },
}
KEYS = {
    (file, ".".join(filter(None, (group.path, key.name)))): key
    for file, groups in keys.FILES.items()
    for group in groups
    for key in group.keys
}


def edits_of(file: str, path: str, value: Any, names: tuple[str, ...] = ()) -> Edits:
    if path.startswith("runtime.extensions.*."):
        return {(file, "runtime", "extensions"): [{"name": "gmp", path.rpartition(".")[2]: value}]}
    location, given = [file], list(names)
    for part in path.split("."):
        location.append(part if part != "*" else given.pop(0) if given else NAMES[location[-1]])
    return {tuple(location): value}


def test_every_key_has_a_case() -> None:
    """A mapping whose own keys are listed is covered by their cases."""
    mappings = {(file, group.path.removesuffix(".*")) for file, groups in keys.FILES.items() for group in groups}
    covered = {(file, path) for file, cases in CASES.items() for path in cases}
    assert set(KEYS) - mappings - covered == set()
    assert covered <= set(KEYS)


@pytest.mark.parametrize(("file", "path"), [(file, path) for file, cases in CASES.items() for path in cases])
def test_a_key_takes_effect_or_produces_a_warning(tmp_path: Path, file: str, path: str) -> None:
    case = CASES[file][path]
    without = project_of(tmp_path / "without", case.before)
    changed = project_of(tmp_path / "with", case.before, edits_of(file, path, case.value, case.names), case.also)
    assert (without.errors, without.warnings, changed.errors) == ((), (), ())
    if case.effect is None:
        named = path.removesuffix(".max_allowed_packet").removesuffix(".*").rpartition(".")[2]
        assert [item.key.rpartition(".")[2] for item in changed.warnings] == [named]
        assert "unknown key" not in changed.warnings[0].message
    else:
        assert KEYS[file, path].use is keys.Use.SERVED and changed.warnings == ()
        assert case.effect(changed, tmp_path / "with") != case.effect(without, tmp_path / "without")


@pytest.mark.parametrize("effect", [deployed, built, quotas, for_ece_tools, hold, sanitized])
def test_an_ignored_key_changes_no_effect(tmp_path: Path, effect: Callable[[Project, Path], object]) -> None:
    """Otherwise the cases above would pass whatever a key does."""
    without = project_of(tmp_path / "without")
    changed = project_of(tmp_path / "with", {(APP, "dependencies"): {"ruby": {"sass": "*"}}})
    assert effect(changed, tmp_path / "with") == effect(without, tmp_path / "without")


LOCATION = (APP, "web", "locations", "/")
CRON = (APP, "crons", "tick")
MYSQL = (SERVICES, "mysql", "configuration")
PATHS = (ROUTES, URL, "redirects", "paths")
UPSTREAM = {"type": "upstream", "upstream": "shop:http"}


@pytest.mark.parametrize("path", [path for path in CASES[APP] if path.startswith("web.locations.*.")])
def test_a_key_of_a_location_takes_effect_or_warns_in_a_rule(tmp_path: Path, path: str) -> None:
    name = path.removeprefix("web.locations.*.").split(".")
    rule = (*LOCATION, "rules", "txt$")
    without = project_of(tmp_path, {rule: {}})
    changed = project_of(tmp_path, {(*rule, *name): CASES[APP][path].value})
    if name[0] in keys.names(keys.LOCATION_SETTINGS):
        assert changed.warnings == () and deployed(changed, tmp_path) != deployed(without, tmp_path)
    else:
        assert [item.key for item in changed.warnings] == [f"web.locations./.rules.txt$.{name[0]}"]


@pytest.mark.parametrize(
    ("edits", "message"),
    [
        ({(APP, "type"): "php:7.4"}, "upgrade Magento"),
        ({(APP, "type"): "php:8.0"}, "upgrade Magento"),
        ({(APP, "type"): "nodejs:20"}, "not deployed"),
        ({(APP, "dependencies", "ruby"): {"sass": "*"}}, "builds install only php and nodejs"),
        ({(APP, "timezone"): "Europe/Berlin", (APP, "crons"): REMOVE}, "without `crons`"),
        ({(*CRON, "cmd"): "tock"}, "when `cmd` is set"),
        ({(*CRON, "timeout"): 0}, "default of 86400"),
        ({(*CRON, "shutdown_timeout"): -1}, "default of 10"),
        ({(*CRON, "spec"): "H 3 30,31 feb *"}, "never runs"),
        ({(*CRON, "spec"): "H(5-4) * * * *"}, "not a valid minute"),
        ({(*CRON, "spec"): "0 hourly * * *"}, "not a valid hour"),
        ({(APP, "variables", "php", "variables_order"): "GPCS"}, "always runs with"),
        ({LOCATION: {"expires": "1h"}}, "without `root`"),
        ({LOCATION: {"index": ["index.php"]}}, "without `root`"),
        ({(*LOCATION, "allow"): False, (*LOCATION, "headers"): {"X-A": "b"}}, "with `allow: false`"),
        ({(*LOCATION, "rules"): {"a": {"allow": False, "expires": "1h"}}}, "with `allow: false`"),
        ({(*LOCATION, "index"): ["a"], (*LOCATION, "rules"): {"a": {"index": []}}}, "when it is empty"),
        ({(APP, "web", "locations", "/.git"): {"root": "pub"}}, "never served"),
        ({(SERVICES, "Other_One"): {"type": "redis:7.0"}}, "not valid in branch environments"),
        ({(SERVICES, "redis", "configuration", "schemas"): ["a"]}, "of type `redis`"),
        ({(*MYSQL, "cores"): {}}, "of type `mysql`"),
        ({(SERVICES, "sessions", "configuration", "endpoints"): {"a": {"privileges": {}}}}, "only the endpoint names"),
        ({(*MYSQL, "schemas"): ["main", "log", "old"]}, "`old` is not created"),
        ({(*MYSQL, "endpoints", "read"): {}}, "has no `privileges`"),
        ({(*MYSQL, "endpoints", "read"): None}, "has no `privileges`"),
        ({(*MYSQL, "endpoints", "read", "default_schema"): "log"}, "cannot use `log`"),
        ({(*SOLR, "configsets"): {"own": "ARCHIVE conf"}}, "no core uses it"),
        (
            {(*SOLR, "cores", "one"): {"conf_dir": "ARCHIVE conf", "core_properties": "configSet=a"}},
            "when `conf_dir` is set",
        ),
        ({(ROUTES, URL, "to"): OUTLET}, "with `type: upstream`"),
        ({(ROUTES, WWW, "cache"): {"enabled": True}}, "with `type: redirect`"),
        ({(ROUTES, WWW, "primary"): True}, "with `type: redirect`"),
        ({(ROUTES, OUTLET.rstrip("/")): UPSTREAM}, "has the same URL"),
        ({(ROUTES, "http://{default}/"): {**UPSTREAM, "ssi": {"enabled": True}}}, "apply to both schemes"),
        ({(ROUTES, URL, "cache", "cookies"): ["*", "store"]}, "together with `*`"),
        ({(ROUTES, URL, "cache", "cookies"): ["/^mage"]}, "between two slashes"),
        ({(ROUTES, OUTLET, "redirects"): {"expires": "1h"}}, "without `paths`"),
        ({(*PATHS, "/old"): {"to": "/new", "regexp": True, "prefix": True}}, "with `regexp: true`"),
        ({(*PATHS, "/old", "code"): 0}, "default of 302"),
        ({(STAGES, "system", "variable"): {}}, "did you mean `variables`?"),
    ],
)
def test_a_value_without_effect_produces_a_warning(tmp_path: Path, edits: Edits, message: str) -> None:
    project = project_of(tmp_path, edits)
    assert project.errors == () and [message in item.message for item in project.warnings] == [True], project.warnings


@pytest.mark.parametrize(
    ("edits", "message"),
    [
        ({(APP, "dependencies", "nodejs"): {"yarn": None}}, "with a version"),
        ({(APP, "dependencies", "php"): {"repositories": [{"type": "vcs"}]}}, "with a version"),
        ({(*CRON, "spec"): "*/00 * * * *"}, "is not a valid minute"),
        ({(APP, "variables", "env", "LARGE"): "x" * 2**17}, "put the value in a file"),
        ({(*LOCATION, "rules"): {"*.css": {}}}, "nothing to repeat"),
        ({(*LOCATION, "rules"): {r"\.(css|js$": {}}}, "parentheses"),
        ({(*PATHS, "^/[a-z+"): {"to": "/", "regexp": True}}, "is not closed"),
        ({(ROUTES, URL, "cache", "cookies"): ["/*mage/"]}, "nothing to repeat"),
    ],
)
def test_a_value_that_fails_in_the_build_or_on_a_node_is_refused(tmp_path: Path, edits: Edits, message: str) -> None:
    errors = project_of(tmp_path, edits).errors
    assert [message in item.message for item in errors] == [True], errors


TEXTS: dict[str, Callable[[str], Edits]] = {
    "cron name": lambda text: {(APP, "crons", text): {"spec": "* * * * *", "cmd": "run"}},
    "worker name": lambda text: {(APP, "workers", text): {"commands": {"start": "run"}}},
    "variable name": lambda text: {(APP, "variables", "env", text): "1"},
    "variable": lambda text: {(APP, "variables", "env", "A"): text},
    "setting name": lambda text: {(APP, "variables", "php", text): "1"},
    "setting": lambda text: {(APP, "variables", "php", "a"): text},
    "mount": lambda text: {(APP, "mounts", text): "shared:files/a"},
    "served mount": lambda text: {(APP, "mounts", f"pub/{text}"): "shared:files/a"},
    "mount source": lambda text: {(APP, "mounts", "pub"): {"source": "local", "source_path": text}},
    "location": lambda text: {(APP, "web", "locations", f"/{text}"): {"root": "pub"}},
    "root": lambda text: {(*LOCATION, "root"): text},
    "passthru": lambda text: {(*LOCATION, "passthru"): f"/{text}"},
    "index": lambda text: {(*LOCATION, "index"): [text]},
    "header name": lambda text: {(*LOCATION, "headers"): {text: "a"}},
    "header": lambda text: {(*LOCATION, "headers"): {"X-A": text}},
    "rule": lambda text: {(*LOCATION, "rules"): {text: {"allow": False}}},
    "rule's header": lambda text: {(*LOCATION, "rules"): {"a": {"headers": {"X-A": text}}}},
    "route": lambda text: {(ROUTES, f"{URL}{text}"): UPSTREAM},
    "route's target": lambda text: {(ROUTES, WWW, "to"): f"{URL}{text}"},
    "cookie": lambda text: {(ROUTES, URL, "cache", "cookies"): [text]},
    "redirect": lambda text: {(*PATHS, f"/{text}"): {"to": "/new"}},
    "redirect's target": lambda text: {(*PATHS, "/old", "to"): f"/{text}"},
}


@pytest.mark.parametrize("place", TEXTS)
def test_what_the_check_accepts_the_deploy_accepts(tmp_path: Path, place: str) -> None:
    accepted = []
    for number, text in enumerate(("plain", "a b", "a.b", "a$b", "a${b}", "a\nb", "a\tb", "a\0b", "ä", "a" * 65)):
        project = project_of(tmp_path / str(number), TEXTS[place](text))
        if project.ok:
            composed(project, tmp_path / str(number)).instance.check()
            accepted.append(text)
    assert "plain" in accepted


@pytest.mark.parametrize("place", ["cron name", "variable name", "setting", "index", "rule", "served mount"])
def test_an_undeployed_application_does_not_block_deploys(tmp_path: Path, place: str) -> None:
    edits = TEXTS[place]("*${a}")
    assert not project_of(tmp_path, edits).ok
    assert project_of(tmp_path, edits, {(APP, "type"): "nodejs:20"}).ok


def test_a_variable_that_trivet_sets_produces_a_warning(tmp_path: Path) -> None:
    names = set(composed(project_of(tmp_path), tmp_path).instance.environment)
    project = project_of(tmp_path, {(APP, "variables", "env"): dict.fromkeys(names, "mine")})
    variables = composed(project, tmp_path).instance.environment
    overridden = {name for name in names if variables[name] != "mine"}
    assert overridden and {item.key.rpartition(".")[2] for item in project.warnings} == overridden


def test_alternative_spellings_reach_the_nodes_normalized(tmp_path: Path) -> None:
    edits: Edits = {
        MYSQL: {"schemas": "log"},
        (APP, "relationships"): {"database": "mysql"},
        (*LOCATION, "expires"): None,
        (*LOCATION, "passthru"): None,
        (*PATHS, "/old", "expires"): "2000ms",
    }
    result = composed(project_of(tmp_path, edits), tmp_path)
    assert result.accounts[0].rights == {"shop_log": "admin"}
    assert "None" not in result.instance.nginx and "expires 2s;" in result.instance.nginx


def test_all_in_a_target_is_the_domain_of_the_route(tmp_path: Path) -> None:
    routes = {
        "https://{all}/": {**UPSTREAM, "redirects": {"paths": {"/old": {"to": "https://{all}/new"}}}},
        "https://www.{all}/": {"type": "redirect", "to": "https://{all}/"},
    }
    assert project_of(tmp_path, {(ROUTES,): routes}).ok
    by_url = {route.url: route for route in check(tmp_path, domains=["a.example", "b.example"]).routes}
    for domain in ("a.example", "b.example"):
        assert by_url[f"https://www.{domain}/"].to == f"https://{domain}/"
        assert by_url[f"https://{domain}/"].redirects[0].to == f"https://{domain}/new"
