# SPDX-License-Identifier: GPL-3.0-or-later
"""Template containers, from which the containers of branch environments are copied.

A template is built once and used for a month. Its name includes a checksum of all its inputs, so templates of different
Trivet versions can coexist. The first grid machine builds templates, and copies them to the others on demand.
"""

from __future__ import annotations

import hashlib
import json
import secrets
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from datetime import date
from pathlib import Path

from trivet.branches import solr
from trivet.branches.containers import (
    TEMPLATE_PROJECT,
    Location,
    base_config,
    config_options,
    copy_container,
    incus_command,
)
from trivet.containers import id_maps
from trivet.containers.image import Recipe, ensure_image, is_old
from trivet.containers.locks import locked
from trivet.containers.machine import POOL, Progress
from trivet.containers.shell import run, run_unchecked
from trivet.errors import InputError
from trivet.machines.ansible import run_in_container
from trivet.machines.lab.search_packages import SEARCH_DIRECTORY, ensure_search_package
from trivet.model.grid import FIRST
from trivet.model.package_sources import PackageSource
from trivet.node.specs.database import DATA_DIRECTORY, SOCKET
from trivet.node.specs.debian import Release
from trivet.node.specs.php import MAGENTO_EXTENSIONS
from trivet.node.specs.redis import DATA_DIRECTORY as REDIS_DIRECTORY
from trivet.node.specs.registry import BACKENDS
from trivet.node.specs.search import ENGINE, HTTP_PORT
from trivet.paths import collection_root
from trivet.release.project.services import Service

SERVICE_SCRIPT = "/usr/local/sbin/serve"
"""The script that a service container runs under its init process."""
REDIS_SETTINGS = "/etc/redis/environment.conf"
SEARCH_JAVA = "/usr/local/lib/trivet-search"
"""Holds the ``bin/java`` wrapper of the ``search`` role. Copies of a container inherit the wrapper's cache."""
TOOLS = ("iproute2", "netbase", "procps", "tini")
USER = "app"
APPLICATION_MEMORY_MIB = 1024


def local_port(backend: str) -> int:
    """Return the port that applications on nodes use for a service. In a branch, the service listens on it directly."""
    port = BACKENDS[backend].local
    assert port is not None, f"{backend} is reached by applications"
    return port.default


DATABASE_PORT, REDIS_PORT = local_port("db_writer"), local_port("redis_cache_primary")
PREFIX = "trivet-template-"
COMPLETE_KEY = "user.trivet.made"
"""Configuration key that marks a template as complete."""
LOCKS = Path("/run/trivet-templates")
SOURCE_SUFFIXES = (".py", ".yml", ".j2")


@dataclass(frozen=True, slots=True)
class ServiceImage:
    """The image definition of a service. The callable fields depend on the Debian release.

    Attributes:
        script: Runs the service. The container stops when it exits.
        ready: A command that succeeds in the container once the service responds.
    """

    name: str
    port: int
    memory_mib: int
    packages: Callable[[Release], tuple[str, ...]]
    script: Callable[[Release], str]
    ready: Callable[[Release], tuple[str, ...]]

    def recipe(self, release: Release) -> Recipe:
        written = f"printf '%s' {_shell_quote(self.script(release))} >$1{SERVICE_SCRIPT}"
        commands = (written, f"chmod 755 $1{SERVICE_SCRIPT}", ": > $1/etc/machine-id")
        packages = tuple(sorted({*TOOLS, *self.packages(release)}))
        return Recipe(self.name, packages, commands, release=release.name)


DATABASE = ServiceImage(
    name="database",
    port=DATABASE_PORT,
    memory_mib=384,
    packages=lambda release: ("mariadb-client", "mariadb-server"),
    script=lambda release: (
        f"""#!/bin/sh
install -d -o mysql -g mysql {SOCKET.default.parent}
exec mariadbd --user=mysql --datadir={DATA_DIRECTORY.default} --socket={SOCKET.default} --bind-address=0.0.0.0 \\
  --port={DATABASE_PORT} --skip-name-resolve --innodb-buffer-pool-size=96M --innodb-log-file-size=48M \\
  --performance-schema=OFF --character-set-server=utf8mb4 --collation-server=utf8mb4_unicode_ci \\
  --loose-character-set-collations= --transaction-isolation=READ-COMMITTED \\
  --max-allowed-packet=64M --max-connections=100
"""
    ),
    ready=lambda release: ("mariadb", "--batch", "--execute", "SELECT 1"),
)
REDIS = ServiceImage(
    name="redis",
    port=REDIS_PORT,
    memory_mib=160,
    packages=lambda release: (f"{release.redis_engine}-server", f"{release.redis_engine}-tools"),
    script=lambda release: (
        f"""#!/bin/sh
umask 077
install -d -o {release.redis_engine} -g {release.redis_engine} {REDIS_DIRECTORY.default}
cd {REDIS_DIRECTORY.default}
exec setpriv --reuid {release.redis_engine} --regid {release.redis_engine} --init-groups \\
  {release.redis_engine}-server - <{REDIS_SETTINGS}
"""
    ),
    ready=lambda release: (
        "sh",
        "-c",
        f"{release.redis_engine}-cli -p {REDIS_PORT} ping | grep -q -e PONG -e NOAUTH",
    ),
)
SEARCH = ServiceImage(
    name="search",
    port=HTTP_PORT.default,
    memory_mib=768,
    packages=lambda release: (f"openjdk-{release.java}-jre-headless", "adduser"),
    script=lambda release: (
        f"""#!/bin/sh
export JDK_JAVA_OPTIONS=-XX:TieredStopAtLevel=1 JAVA_HOME={SEARCH_JAVA} OPENSEARCH_TMPDIR=/var/cache/{ENGINE.default}
install -d -o {ENGINE.default} -g {ENGINE.default} $OPENSEARCH_TMPDIR
exec setpriv --reuid {ENGINE.default} --regid {ENGINE.default} --init-groups \\
  /usr/share/{ENGINE.default}/bin/{ENGINE.default}
"""
    ),
    ready=lambda release: ("bash", "-c", f"exec 3<>/dev/tcp/127.0.0.1/{HTTP_PORT.default}"),
)
SOLR = ServiceImage(
    name="solr",
    port=local_port("solr"),
    memory_mib=640,
    packages=lambda release: (f"openjdk-{release.java}-jre-headless", "curl", "python3"),
    script=lambda release: solr.SCRIPT,
    ready=lambda release: ("curl", "--fail", "--silent", "--noproxy", "*", f"{solr.URL}/solr/admin/cores"),
)
IMAGES_BY_TYPE = {
    **dict.fromkeys(("mysql", "mariadb"), DATABASE),
    **dict.fromkeys(("redis", "redis-persistent", "valkey", "valkey-persistent"), REDIS),
    **dict.fromkeys(("opensearch", "elasticsearch"), SEARCH),
    "solr": SOLR,
}


def image_of(service: Service) -> ServiceImage:
    """Return the image for a service, or raise ``InputError`` if its type is not supported."""
    if service.type not in IMAGES_BY_TYPE:
        raise InputError(
            f"services.yaml: {service.id}: branch environments do not support {service.label}; "
            f"supported types: {', '.join(sorted(IMAGES_BY_TYPE))}",
            "remove it from services.yaml in this branch",
        )
    return IMAGES_BY_TYPE[service.type]


def ensure_service(
    image: ServiceImage, release: Release, member: str, progress: Progress, sources: tuple[PackageSource, ...] = ()
) -> str:
    """Build or copy a service's template for a grid machine if it is missing, and return its name."""
    recipe = replace(_with_package(image, release, progress), package_sources=sources)
    name = _template_name(image.name, recipe.digest)
    with _template_lock(image.name, progress):
        if not _is_complete(name):
            _create(name, recipe, image.memory_mib, progress)
            _mark_complete(name)
    return _ensure_copied(name, member, progress)


def _with_package(image: ServiceImage, release: Release, progress: Progress) -> Recipe:
    """Return the image's recipe, extended to install a search engine or Solr, which Debian does not package."""
    base = image.recipe(release)
    if image is SOLR:
        return replace(base, commands=(*solr.install_commands(), *base.commands))
    if image is not SEARCH:
        return base
    engine = ENGINE.default
    # Use the package that the ``grid`` role supplied, or build one as for a lab.
    supplied = sorted(SEARCH_DIRECTORY.glob(f"{engine}_{release.opensearch}-*.deb"))
    file = supplied[-1] if supplied else ensure_search_package(progress, release.opensearch)
    etc = f"/etc/{engine}"
    settings = (
        f"path.data: /var/lib/{engine}\\npath.logs: /var/log/{engine}\\nnetwork.host: 0.0.0.0\\n"
        f"http.port: {image.port}\\ndiscovery.type: single-node\\nnode.store.allow_mmap: false\\n"
        "indices.breaker.total.use_real_memory: false\\n"
    )
    java = (
        "-Xms256m\\n-Xmx256m\\n-XX:MaxDirectMemorySize=96m\\n8-13:-XX:-UseConcMarkSweepGC\\n-XX:-UseG1GC\\n"
        "-XX:+UseParallelGC\\n-XX:ParallelGCThreads=1\\n-XX:TieredStopAtLevel=1\\n-XX:ReservedCodeCacheSize=64m\\n"
        "-XX:MetaspaceSize=192m\\n"
    )
    java_wrapper = (collection_root() / "roles" / "search" / "templates" / "java.j2").read_text(encoding="utf-8")
    commands = (
        f"cp {file} $1/tmp/engine.deb",
        "chroot $1 dpkg -i /tmp/engine.deb",
        "rm $1/tmp/engine.deb",
        f"printf '%b' '{settings}' >$1{etc}/{engine}.yml",
        f"mkdir -p $1{etc}/jvm.options.d",
        f"printf '%b' '{java}' >$1{etc}/jvm.options.d/environment.options",
        f"install -d -m 755 $1{SEARCH_JAVA} $1{SEARCH_JAVA}/bin",
        f"printf '%s' {_shell_quote(java_wrapper)} >$1{SEARCH_JAVA}/bin/java",
        f"chmod 755 $1{SEARCH_JAVA}/bin/java",
    )
    return replace(base, commands=(*commands, *base.commands))


def application_recipe(release: Release) -> Recipe:
    """Return the recipe of the application's base image: systemd, and the same PHP and nginx packages as on nodes."""
    php = [f"php{release.php}-{name}" for name in ("cli", "fpm", *MAGENTO_EXTENSIONS)]
    system = ("dbus", "iproute2", "logrotate", "netbase", "procps", "python3", "systemd", "systemd-sysv")
    clients = ("ca-certificates", "mariadb-client", "openssh-client", "rsync")
    commands = (
        f"chroot $1 useradd --system --create-home --home-dir /var/lib/{USER} --shell /bin/bash {USER}",
        "chroot $1 systemctl disable systemd-networkd systemd-resolved || true",
        "chroot $1 systemctl mask systemd-binfmt.service systemd-networkd-wait-online.service"
        " systemd-logind.service apt-daily.timer apt-daily-upgrade.timer man-db.timer e2scrub_all.timer || true",
        ": > $1/etc/machine-id",
    )
    needed = tuple(sorted({*system, *clients, *php, "nginx"}))
    return Recipe("application", needed, commands, release=release.name)


def ensure_application(release: Release, member: str, progress: Progress) -> str:
    """Build or copy the application template for a grid machine if it is missing, and return its name."""
    recipe = application_recipe(release)
    name = _template_name(recipe.name, recipe.digest, _configuration_checksum())
    with _template_lock(recipe.name, progress):
        if not _is_complete(name):
            _build_application_template(name, recipe, progress)
    return _ensure_copied(name, member, progress)


def _template_name(kind: str, *made_of: str) -> str:
    """Return a template's name. It changes monthly, so that templates are rebuilt with Debian's updates."""
    parts = " ".join([*made_of, f"{date.today():%Y-%m}"])
    return f"{PREFIX}{kind}-{hashlib.sha256(parts.encode()).hexdigest()[:12]}"


def _ensure_copied(name: str, member: str, progress: Progress) -> str:
    if member == FIRST or _is_complete(name, member):
        return name
    with _template_lock(f"{member}-{name}", progress):
        if not _is_complete(name, member):
            progress(f"copying {name} to {member}")
            _delete(name, member)
            source, target = Location(FIRST, TEMPLATE_PROJECT), Location(member, TEMPLATE_PROJECT)
            copy_container(source, name, target, name, "--config", f"{COMPLETE_KEY}=false")
            _mark_complete(name, member)
    return name


def _build_application_template(name: str, recipe: Recipe, progress: Progress) -> None:
    _create(name, recipe, APPLICATION_MEMORY_MIB, progress)
    progress("configuring the application template")
    run(_incus(FIRST, "start", name))
    # Listen on all addresses, because each copy of the container gets a different one.
    variables = {
        "trivet_node_id": 1,
        "trivet_address": "0.0.0.0",
        "base_debian_release": recipe.release,
        "application_user": USER,
        "application_secret": secrets.token_hex(16),
    }
    run_in_container(name, "integration/application.yml", variables)
    run(_incus(FIRST, "stop", name, "--timeout", "60"))
    _mark_complete(name)


def _template_lock(kind: str, progress: Progress) -> AbstractContextManager[None]:
    """Lock a template against other pushes, which would mistake a build in progress for an abandoned one."""
    return locked(LOCKS / kind, lambda: progress(f"waiting for another push to build the {kind} template"))


def _configuration_checksum() -> str:
    """Return a checksum of the roles, playbooks and agent code that configure the application template."""
    package = Path(__file__).resolve().parents[1]
    directories = [
        *(collection_root() / "roles" / role for role in ("agent", "nginx", "php_fpm")),
        collection_root() / "playbooks" / "integration",
        package / "node",
    ]
    checksum = hashlib.sha256()
    for path in sorted(path for folder in directories for path in folder.rglob("*") if path.suffix in SOURCE_SUFFIXES):
        checksum.update(f"{path.name}\n".encode() + path.read_bytes())
    return checksum.hexdigest()


def _create(name: str, recipe: Recipe, memory_mib: int, progress: Progress) -> None:
    """Create a stopped template container without a network, replacing any that a killed command left."""
    _delete(name, FIRST)
    options = ["--storage", POOL, "--no-profiles", *config_options(base_config(memory_mib))]
    id_maps.create_isolated(_incus(FIRST, "init", ensure_image(progress, recipe), name, *options))


def _mark_complete(name: str, member: str = FIRST) -> None:
    """Mark a template as complete, and delete old ones."""
    run(_incus(member, "config", "set", name, f"{COMPLETE_KEY}=true"))
    # Environments do not depend on the template that they were copied from.
    for template in json.loads(run(_incus(member, "list", f"^{PREFIX}", "--format", "json"))):
        # Incus lists a container that it cannot query, such as one that is stopping, without config and as of year 1.
        if template.get("config") and is_old(template["created_at"]):
            _delete(template["name"], member)


def _is_complete(name: str, member: str = FIRST) -> bool:
    result = run_unchecked(_incus(member, "config", "get", name, COMPLETE_KEY))
    return result.returncode == 0 and result.stdout.strip() == "true"


def _delete(name: str, member: str) -> None:
    run_unchecked(_incus(member, "delete", "--force", name))


def _incus(member: str, *words: str) -> list[str]:
    return [*incus_command(member), *words, "--project", TEMPLATE_PROJECT]


def _shell_quote(text: str) -> str:
    return "'" + text.replace("'", "'\\''") + "'"
