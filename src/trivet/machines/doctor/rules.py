# SPDX-License-Identifier: GPL-3.0-or-later
"""The doctor's rules: pure functions that derive problems from the inventory and the machines' facts."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from trivet.machines.doctor.facts import Machine
from trivet.machines.remote.login import manual_login_command, timeout_factor
from trivet.model.environment import Environment, Node
from trivet.model.size import SMALLEST_NODE_MIB
from trivet.node.specs import mesh
from trivet.node.specs.backup import NO_BACKUPS, NO_BACKUPS_HINT
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.files import BRICK
from trivet.node.specs.gateway import BALANCER, MODE
from trivet.node.specs.host import DEBIAN_RELEASE, DEBIAN_VERSION
from trivet.node.specs.registry import SPECS
from trivet.node.specs.service_spec import Machines
from trivet.release.runtime.mail import RELAY, blocked_port

HOST_NAME = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9.-]{0,61}[A-Za-z0-9])?")
DOCUMENTATION_NETWORKS = tuple(map(ipaddress.ip_network, ("192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24")))
"""Networks reserved for documentation (RFC 5737)."""
PRODUCTION, STAGING = "production", "staging"
MAX_CLOCK_SKEW_SECONDS = 5.0
"""Certificates, package lists and leases need clocks that differ by less than this."""
USABLE_MEMORY_RATIO = 0.95
"""A machine reports less memory than it was given, because the kernel reserves some."""
MIN_FREE_MIB = 4096
"""Space for the packages and initial data of all services, with a margin."""
WATERMARK_PERCENT = 85.0
"""The default ``search_watermark_low``: above it, the search engine allocates no replica shards to a node."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A problem that the doctor found.

    Attributes:
        node: None if it concerns the whole environment.
        stops: Whether a converge would fail or cause damage. Otherwise it is a warning.
    """

    node: str | None
    reason: str
    next_command: str
    stops: bool = True


@dataclass(frozen=True, slots=True)
class Site:
    """An environment and the facts of its machines.

    Attributes:
        machines: The facts of each reachable node.
        silent: The SSH error of each unreachable node.
    """

    environment: Environment
    machines: Mapping[str, Machine] = field(default_factory=dict)
    silent: Mapping[str, str] = field(default_factory=dict)

    def ssh_command(self, node: str, command: str) -> str:
        """Return the command line that runs ``command`` on a node as root."""
        return f"trivet ssh {self.environment.label} {node} --machine -- {command}"

    def reachable_machines(self) -> Iterator[tuple[Node, Machine]]:
        for node in self.environment.machines:
            if node.name in self.machines:
                yield node, self.machines[node.name]


def find_problems(site: Site, rules: Iterable[Rule]) -> list[Problem]:
    """Apply the rules and return their problems, blocking ones first."""
    problems = [problem for rule in rules for problem in rule(site)]
    return sorted(problems, key=lambda problem: not problem.stops)


Rule = Callable[[Site], Iterator[Problem]]


def check_host_names(site: Site) -> Iterator[Problem]:
    """Check that each node name is a valid host name, because it becomes the machine's name."""
    for node in site.environment.machines:
        if not HOST_NAME.fullmatch(node.name):
            reason = f"{node.name} is not a valid host name: use only letters, digits and hyphens"
            yield Problem(node.name, reason, f"rename it in {site.environment.inventory}")


def check_example_addresses(site: Site) -> Iterator[Problem]:
    """Detect addresses left over from an example inventory."""
    for node in site.environment.machines:
        if any(ipaddress.ip_address(node.address) in network for network in DOCUMENTATION_NETWORKS):
            reason = f"{node.address} is an example address, reserved for documentation"
            yield Problem(node.name, reason, f"set the machine's real address in {site.environment.inventory}")


def check_search_package(site: Site) -> Iterator[Problem]:
    """Check that the search engine has a package source, because Debian does not ship one."""
    variables = site.environment.variables
    if not (variables.get("search_repository_local_directory") or variables.get("search_repository_key_file")):
        yield Problem(
            None,
            "no package source is configured for the search engine",
            "set search_repository_local_directory or search_repository_key_file: "
            "docs/how-to/set-up.md#search-packages",
        )


def check_logins(site: Site) -> Iterator[Problem]:
    """Explain why a machine is unreachable, based on the SSH or sudo error."""
    for node in site.environment.machines:
        if (error := site.silent.get(node.name)) is None:
            continue
        login = f"{manual_login_command(node)} true"
        for pattern, reason, command in LOGIN_ERRORS:
            if re.search(pattern, error):
                yield Problem(node.name, reason, command.format(login=login))
                break
        else:
            yield Problem(node.name, f"cannot collect facts: {error or 'no response'}", login)


LOGIN_ERRORS = (
    ("Host key verification failed", "its SSH host key is unknown", "{login}, and verify the key"),
    ("Permission denied", "it rejects your SSH keys", "{login}; set ansible_user and the key in the inventory"),
    (
        "sudo: a (terminal|password) is required|incorrect password",
        "sudo requires a password, and the inventory has no valid one",
        "set ansible_become_password in a vaulted file, or allow sudo without one",
    ),
    ("sudo: .*not found", "sudo is not installed, and the user is not root", "install sudo there, or log in as root"),
    ("python3: .*not found", "Python is not installed", "apt-get install python3 there"),
    ("[Cc]ould not resolve", "its name does not resolve", "set ansible_host to an address or a name that resolves"),
)


def check_system(site: Site) -> Iterator[Problem]:
    wanted = f"debian {site.environment.terms[DEBIAN_VERSION]}"
    for node, machine in site.reachable_machines():
        if machine.system != wanted:
            reason = f"it runs {machine.system}, but the inventory specifies {wanted}"
            yield Problem(node.name, reason, _release_mismatch_advice(site.environment, machine))
        if not machine.systemd:
            yield Problem(node.name, "it does not run systemd", "use a machine or a system container")
        if machine.memory_mib < SMALLEST_NODE_MIB * USABLE_MEMORY_RATIO and node in site.environment.nodes:
            reason = f"it has {machine.memory_mib} MiB of memory, but the services need {SMALLEST_NODE_MIB} MiB"
            yield Problem(node.name, reason, "add memory to the machine")


def _release_mismatch_advice(environment: Environment, machine: Machine) -> str:
    """Suggest how to make the machine and the inventory agree on the Debian release."""
    expected = environment.terms[DEBIAN_RELEASE]
    installed = next(
        (name for name, release in RELEASES.items() if machine.system == f"debian {release.version}"), None
    )
    install = f"install Debian {RELEASES[expected].version} there"
    if installed is None:
        return install
    accept = f"set {DEBIAN_RELEASE.name}: {installed} in {environment.inventory}"
    if not machine.is_set_up:
        return f"{install}, or {accept}"
    order = list(RELEASES)
    is_behind = order.index(installed) < order.index(expected)
    return f"trivet node upgrade {environment.label} --release {expected}, or {accept}" if is_behind else accept


def check_addresses(site: Site) -> Iterator[Problem]:
    """Check that each node has its address on the interface that announces the gateway addresses."""
    for node, machine in site.reachable_machines():
        match = machine.interface_of(node.address)
        if match is None:
            actual = ", ".join(text for name, texts in machine.addresses.items() if name != "lo" for text in texts)
            reason = f"it does not have its trivet_address {node.address}; it has {actual}"
            yield Problem(node.name, reason, f"set trivet_address in {site.environment.inventory}")
            continue
        interface, network = match
        configured = str(node.variables.get("trivet_interface") or "{{")
        expected = machine.default_interface if "{{" in configured else configured
        if expected != interface and (site.environment.gateways or site.environment.terms[mesh.ENABLED]):
            feature = "gateway addresses" if site.environment.gateways else "the mesh"
            reason = f"its address {node.address} is on {interface}, but {feature} would be on {expected}"
            yield Problem(node.name, reason, f"set trivet_interface: {interface} in {site.environment.inventory}")
        outside = [text for text in site.environment.gateways if ipaddress.ip_address(text) not in network]
        if outside and node in site.environment.nodes:
            reason = f"{', '.join(outside)} cannot move to this node, whose network is {network}"
            command = "set trivet_gateway_addresses to free addresses in the nodes' network"
            yield Problem(node.name, reason, f"{command}; {balancer_advice(site.environment)}")


def balancer_advice(environment: Environment) -> str:
    """Suggest a load balancer for networks in which gateway addresses do not work."""
    setting = f"{MODE.name}: {BALANCER} in {environment.inventory}"
    return f"if the provider's network cannot move addresses, set {setting}: docs/how-to/balancer.md"


def check_gateway_conflicts(site: Site) -> Iterator[Problem]:
    if any(machine.is_set_up for machine in site.machines.values()):
        return
    for address in sorted({text for machine in site.machines.values() for text in machine.answering}):
        reason = f"the gateway address {address} is already used by another machine"
        yield Problem(None, reason, "set trivet_gateway_addresses to free addresses")


def check_admin_networks(site: Site) -> Iterator[Problem]:
    """Check that the firewall will still allow the operator's SSH login."""
    inventory = site.environment.inventory
    for node, machine in site.reachable_machines():
        configured = node.variables.get("trivet_admin_networks")
        if "{{" in str(configured):
            continue
        try:
            allowed = [ipaddress.ip_network(str(text), strict=False) for text in configured or ()]
        except (TypeError, ValueError):
            reason = f"trivet_admin_networks is {configured!r}; it must be a list of networks, such as 198.51.100.0/24"
            yield Problem(node.name, reason, f"fix it in {inventory}")
            continue
        client = ipaddress.ip_address(machine.client.partition("%")[0]) if machine.client else None
        if client and allowed and not any(client in network for network in allowed):
            reason = f"you log in from {client}, and trivet_admin_networks would lock you out"
            yield Problem(node.name, reason, f"add {client} to trivet_admin_networks in {inventory}")


def check_clocks(site: Site) -> Iterator[Problem]:
    for node, machine in site.reachable_machines():
        ahead = machine.clock_ahead_seconds
        if abs(ahead) > MAX_CLOCK_SKEW_SECONDS * timeout_factor():
            reason = f"its clock is {abs(ahead):.0f} s {'ahead of' if ahead > 0 else 'behind'} this machine's"
            yield Problem(node.name, reason, site.ssh_command(node.name, "timedatectl"))


def check_disk_space(site: Site) -> Iterator[Problem]:
    """Check the free space for packages and data. After a converge, `trivet status` monitors it."""
    for node, machine in site.reachable_machines():
        var = machine.rooms.get("/var")
        if var is None:
            continue
        if var.free_mib < MIN_FREE_MIB and not machine.is_set_up:
            reason = f"/var has {var.free_mib} MiB free, but {MIN_FREE_MIB} MiB are needed"
            yield Problem(node.name, reason, site.ssh_command(node.name, "df -h"))
        elif var.used_percent >= WATERMARK_PERCENT:
            reason = f"/var is {var.used_percent:.0f} % full: the search engine allocates no replica shards there"
            yield Problem(node.name, reason, site.ssh_command(node.name, "df -h /var"), stops=not machine.is_set_up)


def check_brick(site: Site) -> Iterator[Problem]:
    """Check that the brick is not on the root file system, which GlusterFS refuses by default."""
    allowed = str(site.environment.variables.get("files_brick_on_root_filesystem")).lower() in ("true", "yes")
    for node, machine in site.reachable_machines():
        if node in site.environment.nodes and not machine.brick_is_mounted and not allowed:
            yield Problem(
                node.name,
                f"the shared files would be on the root file system, in {site.environment.terms[BRICK]}",
                "mount a separate file system there, or set files_brick_on_root_filesystem: true",
            )


def check_packages(site: Site) -> Iterator[Problem]:
    for node, machine in site.reachable_machines():
        if machine.half_installed:
            reason = f"packages are half installed: {', '.join(machine.half_installed)}"
            yield Problem(node.name, reason, site.ssh_command(node.name, "dpkg --configure -a"))
        if machine.apt_check:
            yield Problem(
                node.name, f"apt is broken: {machine.apt_check}", site.ssh_command(node.name, "apt-get install -f")
            )
        if machine.repositories:
            reason = f"a package repository is unusable: {machine.repositories}"
            yield Problem(node.name, reason, site.ssh_command(node.name, "apt-get update"))
        if machine.held:
            reason = f"held packages will not be upgraded: {', '.join(machine.held)}"
            command = site.ssh_command(node.name, f"apt-mark unhold {' '.join(machine.held)}")
            yield Problem(node.name, reason, command, stops=False)


def check_ports(site: Site) -> Iterator[Problem]:
    """Detect other software on the services' ports. Skip converged nodes, where the services themselves use them."""
    terms = site.environment.terms
    for node, machine in site.reachable_machines():
        if machine.is_set_up:
            continue
        service_by_port: dict[int, str] = {}
        for spec in terms.present(SPECS):
            on_all_machines = any(unit.machines is Machines.ALL for unit in spec.units)
            if spec.service != "host" and (on_all_machines or node in site.environment.nodes):
                service_by_port |= {terms[port]: spec.service for port in terms.ports([spec])}
        conflicts = {
            (listener.port, listener.unit or listener.process)
            for listener in machine.listeners
            if listener.port in service_by_port
        }
        for port, owner in sorted(conflicts):
            command = site.ssh_command(
                node.name, f"systemctl disable --now {owner}" if owner.endswith(".service") else "ss -ltnp"
            )
            yield Problem(node.name, f"{owner} uses port {port}, which {service_by_port[port]} needs", command)


def check_firewalls(site: Site) -> Iterator[Problem]:
    """Detect other firewalls, which would block traffic between the nodes."""
    for node, machine in site.reachable_machines():
        for name in machine.firewalls:
            reason = f"{name} has its own firewall rules, which block forwarded traffic or traffic between nodes"
            yield Problem(node.name, reason, site.ssh_command(node.name, f"systemctl disable --now {name}"))


def check_pending_updates(site: Site) -> Iterator[Problem]:
    """Detect installed updates that still need a restart."""
    label = site.environment.label
    for node, machine in site.reachable_machines():
        restart = f"trivet node restart {label} --node {node.name}" if machine.is_set_up else None
        if machine.needs_reboot:
            reason = f"it runs kernel {machine.kernel}, and {machine.newest_kernel or 'an update'} needs a reboot"
            command = f"{restart} --reboot" if restart else site.ssh_command(node.name, "systemctl reboot")
            yield Problem(node.name, reason, command, stops=False)
        if machine.old_libraries_in:
            reason = f"outdated libraries are still in use by {', '.join(machine.old_libraries_in)}"
            command = restart or site.ssh_command(node.name, f"systemctl restart {' '.join(machine.old_libraries_in)}")
            yield Problem(node.name, reason, command, stops=False)


def check_system_settings(site: Site) -> Iterator[Problem]:
    """Warn about system settings that do not block a converge, but can cause trouble later."""
    for node, machine in site.reachable_machines():
        if machine.proxies:
            reason = f"/etc/environment sets a proxy for every process: {', '.join(machine.proxies)}"
            yield Problem(node.name, reason, "add the nodes to no_proxy there, for your own programs", stops=False)
        if machine.tcp_forwarding in ("no", "remote"):
            reason = f"sshd has AllowTcpForwarding {machine.tcp_forwarding}: --probe cannot reach its web server"
            yield Problem(node.name, reason, "allow it in /etc/ssh/sshd_config", stops=False)
        if machine.is_set_up and machine.cloud_init_resets_hosts:
            reason = "cloud-init may rewrite /etc/hosts at boot, without the names of the nodes"
            yield Problem(node.name, reason, f"trivet converge {site.environment.label}", stops=False)
        if machine.tmp_noexec:
            reason = "/tmp is mounted noexec: some packages cannot run their configuration scripts"
            yield Problem(node.name, reason, site.ssh_command(node.name, "mount -o remount,exec /tmp"), stops=False)


def check_mail(site: Site) -> Iterator[Problem]:
    """Check that production has a working mail relay, and that staging, which has customers' addresses, has none."""
    environment, docs_page = site.environment, "docs/how-to/mail.md"
    relay = environment.variables.get(RELAY)
    if not relay and environment.branch == PRODUCTION and not environment.variables.get("trivet_lab"):
        reason = "no mail relay is configured: the shop cannot send order or password emails"
        yield Problem(None, reason, f"set {RELAY} in the inventory: {docs_page}", stops=False)
    if relay and environment.branch == STAGING:
        reason = f"staging sends email through {relay}, so it may reach customers"
        yield Problem(
            None, reason, f"remove {RELAY} from its inventory, unless this is intended: {docs_page}", stops=False
        )
    for node, machine in site.reachable_machines():
        if machine.relay:
            reason = f"the mail relay {relay} is not responding, so email is queued on the machine: {machine.relay}"
            blocked = blocked_port(str(environment.variables.get("trivet_provider")), environment.variables)
            advice = blocked or "check the relay's name and port, and any firewall in between"
            yield Problem(node.name, reason, f"{advice}: {docs_page}", stops=False)


def check_backups(site: Site) -> Iterator[Problem]:
    """Warn if production has no backups: replication does not protect against mistakes."""
    if site.environment.lacks_backups:
        yield Problem(None, NO_BACKUPS, NO_BACKUPS_HINT, stops=False)


RULES: tuple[Rule, ...] = (
    check_host_names,
    check_example_addresses,
    check_search_package,
    check_logins,
    check_system,
    check_addresses,
    check_gateway_conflicts,
    check_admin_networks,
    check_clocks,
    check_disk_space,
    check_brick,
    check_packages,
    check_ports,
    check_firewalls,
    check_pending_updates,
    check_system_settings,
    check_mail,
    check_backups,
)
