# SPDX-License-Identifier: GPL-3.0-or-later
"""What would go wrong, told from the inventory and from what was seen of the machines. Pure."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from trivet.machines.doctor.facts import Machine
from trivet.machines.remote.login import login_by_hand
from trivet.model.environment import Environment, Node
from trivet.model.size import SMALLEST_NODE_MIB
from trivet.node.specs import mesh
from trivet.node.specs.backup import NO_BACKUPS, NO_BACKUPS_REMEDY
from trivet.node.specs.contract import Machines
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.files import BRICK
from trivet.node.specs.gateway import BALANCER, MODE
from trivet.node.specs.host import DEBIAN_RELEASE, DEBIAN_VERSION
from trivet.node.specs.registry import CONTRACTS
from trivet.release.runtime.mail import RELAY, blocked_port

HOST_NAME = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9.-]{0,61}[A-Za-z0-9])?")
DOCUMENTATION = tuple(map(ipaddress.ip_network, ("192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24")))
"""Addresses that examples have and no machine (RFC 5737)."""
PRODUCTION, STAGING = "production", "staging"
CLOCK_SECONDS = 5.0
"""Certificates, package lists and the lease of a change need clocks that are nearer than this."""
SEEN_OF_MEMORY = 0.95
"""A machine sees less memory than it was given: the kernel has taken its part."""
FREE_MIB = 4096
"""What the packages and the first data of all services take, with some room."""
WATERMARK_PERCENT = 85.0
"""From here on the search engine places no copies on a node, unless ``search_watermark_low`` says otherwise."""


@dataclass(frozen=True, slots=True)
class Problem:
    """Something that was found.

    Attributes:
        node: None when it concerns all.
        stops: whether a converge would fail or do harm; else it is worth knowing.
    """

    node: str | None
    reason: str
    next_command: str
    stops: bool = True


@dataclass(frozen=True, slots=True)
class Site:
    """An environment, and what was seen of it.

    Attributes:
        machines: by node; those that answered.
        silent: the others, and what SSH said.
    """

    environment: Environment
    machines: Mapping[str, Machine] = field(default_factory=dict)
    silent: Mapping[str, str] = field(default_factory=dict)

    def on(self, node: str, command: str) -> str:
        """The command line that runs a command on a machine as root."""
        return f"trivet ssh {self.environment.label} {node} --machine -- {command}"

    def seen(self) -> Iterator[tuple[Node, Machine]]:
        """The nodes that answered, and what was seen."""
        for node in self.environment.machines:
            if node.name in self.machines:
                yield node, self.machines[node.name]


def problems_of(site: Site, rules: Iterable[Rule]) -> list[Problem]:
    """Everything that the rules find, what stops a converge first."""
    found = [problem for rule in rules for problem in rule(site)]
    return sorted(found, key=lambda problem: not problem.stops)


Rule = Callable[[Site], Iterator[Problem]]


def names(site: Site) -> Iterator[Problem]:
    """A node's name becomes its machine's, which takes no underscore."""
    for node in site.environment.machines:
        if not HOST_NAME.fullmatch(node.name):
            reason = f"{node.name} is no host name: letters, digits and hyphens make one"
            yield Problem(node.name, reason, f"rename it in {site.environment.inventory}")


def examples(site: Site) -> Iterator[Problem]:
    """The addresses of an example were left where those of machines belong."""
    for node in site.environment.machines:
        if any(ipaddress.ip_address(node.address) in network for network in DOCUMENTATION):
            reason = f"{node.address} is an address of documentations: no machine has it"
            yield Problem(node.name, reason, f"put your machine's own into {site.environment.inventory}")


def search_package(site: Site) -> Iterator[Problem]:
    """Debian has no search engine: somebody must say where its package is."""
    variables = site.environment.variables
    if not (variables.get("search_repository_local_directory") or variables.get("search_repository_key_file")):
        yield Problem(
            None,
            "nothing says where the search engine's package comes from",
            "set search_repository_local_directory or search_repository_key_file: "
            "docs/how-to/set-up.md#search-packages",
        )


def logins(site: Site) -> Iterator[Problem]:
    """A machine that cannot be looked at, by what SSH or sudo says of it."""
    for node in site.environment.machines:
        if (said := site.silent.get(node.name)) is None:
            continue
        login = f"{login_by_hand(node)} true"
        for pattern, reason, command in SILENCE:
            if re.search(pattern, said):
                yield Problem(node.name, reason, command.format(login=login))
                break
        else:
            yield Problem(node.name, f"it cannot be looked at: {said or 'no answer'}", login)


SILENCE = (
    ("Host key verification failed", "its host key is not known here", "{login}, and compare the key"),
    ("Permission denied", "it takes none of your keys", "{login}; set ansible_user and the key in the inventory"),
    (
        "sudo: a (terminal|password) is required|incorrect password",
        "sudo wants a password that the inventory does not have",
        "set ansible_become_password in a vaulted file, or allow sudo without one",
    ),
    ("sudo: .*not found", "it has no sudo, and the login is not root's", "install sudo there, or log in as root"),
    ("python3: .*not found", "it has no Python", "apt-get install python3 there"),
    ("[Cc]ould not resolve", "its name is in no DNS", "set ansible_host to an address or a name that resolves"),
)


def system(site: Site) -> Iterator[Problem]:
    """The Debian of the inventory under systemd, and enough memory for every service."""
    wanted = f"debian {site.environment.terms[DEBIAN_VERSION]}"
    for node, machine in site.seen():
        if machine.system != wanted:
            reason = f"it runs {machine.system}, and the inventory says {wanted}"
            yield Problem(node.name, reason, _to_its_release(site.environment, machine))
        if not machine.systemd:
            yield Problem(node.name, "systemd does not run it", "take a machine or a system container")
        if machine.memory_mib < SMALLEST_NODE_MIB * SEEN_OF_MEMORY and node in site.environment.nodes:
            reason = f"it has {machine.memory_mib} MiB of memory, and every service together needs {SMALLEST_NODE_MIB}"
            yield Problem(node.name, reason, "make the machine larger")


def _to_its_release(environment: Environment, machine: Machine) -> str:
    """What brings a machine and the inventory to one release of Debian."""
    wanted = environment.terms[DEBIAN_RELEASE]
    has = next((name for name, release in RELEASES.items() if machine.system == f"debian {release.version}"), None)
    install = f"install Debian {RELEASES[wanted].version} there"
    if has is None:
        return install
    accept = f"set {DEBIAN_RELEASE.name}: {has} in {environment.inventory}"
    if not machine.is_set_up:
        return f"{install}, or {accept}"
    order = list(RELEASES)
    is_behind = order.index(has) < order.index(wanted)
    return f"trivet node upgrade {environment.label} --release {wanted}, or {accept}" if is_behind else accept


def addresses(site: Site) -> Iterator[Problem]:
    """The node must have its address, on the interface where gateway addresses are announced."""
    for node, machine in site.seen():
        found = machine.interface_of(node.address)
        if found is None:
            own = ", ".join(text for name, texts in machine.addresses.items() if name != "lo" for text in texts)
            reason = f"it does not have its trivet_address {node.address}; it has {own}"
            yield Problem(node.name, reason, f"set trivet_address in {site.environment.inventory}")
            continue
        interface, network = found
        said = str(node.variables.get("trivet_interface") or "{{")
        wanted = machine.default_interface if "{{" in said else said
        if wanted != interface and (site.environment.gateways or site.environment.terms[mesh.ENABLED]):
            what = "gateway addresses" if site.environment.gateways else "the mesh"
            reason = f"its address {node.address} is on {interface}, and {what} would be on {wanted}"
            yield Problem(node.name, reason, f"set trivet_interface: {interface} in {site.environment.inventory}")
        outside = [text for text in site.environment.gateways if ipaddress.ip_address(text) not in network]
        if outside and node in site.environment.nodes:
            reason = f"{', '.join(outside)} cannot move to it: its network is {network}"
            command = "set trivet_gateway_addresses to free addresses of the nodes' network"
            yield Problem(node.name, reason, f"{command}; {to_balancer(site.environment)}")


def to_balancer(environment: Environment) -> str:
    """What to do where gateway addresses are of no use."""
    setting = f"{MODE.name}: {BALANCER} in {environment.inventory}"
    return f"where a provider's network moves no address, set {setting}: docs/how-to/balancer.md"


def taken_gateways(site: Site) -> Iterator[Problem]:
    """An address that a machine has already cannot become a gateway address."""
    if any(machine.is_set_up for machine in site.machines.values()):
        return
    for address in sorted({text for machine in site.machines.values() for text in machine.answering}):
        reason = f"the gateway address {address} answers already: some machine has it"
        yield Problem(None, reason, "set trivet_gateway_addresses to free addresses")


def admin_networks(site: Site) -> Iterator[Problem]:
    """The firewall must let in the login by which it is set up."""
    inventory = site.environment.inventory
    for node, machine in site.seen():
        given = node.variables.get("trivet_admin_networks")
        if "{{" in str(given):
            continue
        try:
            allowed = [ipaddress.ip_network(str(text), strict=False) for text in given or ()]
        except (TypeError, ValueError):
            reason = f"trivet_admin_networks is {given!r}; it takes a list of networks, such as 198.51.100.0/24"
            yield Problem(node.name, reason, f"mend it in {inventory}")
            continue
        client = ipaddress.ip_address(machine.client.partition("%")[0]) if machine.client else None
        if client and allowed and not any(client in network for network in allowed):
            reason = f"you log in from {client}, and trivet_admin_networks would lock you out"
            yield Problem(node.name, reason, f"add {client} to trivet_admin_networks in {inventory}")


def clocks(site: Site) -> Iterator[Problem]:
    """Clocks that are apart."""
    for node, machine in site.seen():
        ahead = machine.clock_ahead_seconds
        if abs(ahead) > CLOCK_SECONDS:
            reason = f"its clock is {abs(ahead):.0f} s {'ahead of' if ahead > 0 else 'behind'} this machine's"
            yield Problem(node.name, reason, site.on(node.name, "timedatectl"))


def room(site: Site) -> Iterator[Problem]:
    """Room for packages and data. In an environment that is set up `status` watches it."""
    for node, machine in site.seen():
        var = machine.rooms.get("/var")
        if var is None:
            continue
        if var.free_mib < FREE_MIB and not machine.is_set_up:
            reason = f"/var has {var.free_mib} MiB left, and {FREE_MIB} are needed"
            yield Problem(node.name, reason, site.on(node.name, "df -h"))
        elif var.used_percent >= WATERMARK_PERCENT:
            reason = f"/var is {var.used_percent:.0f} % full: the search engine places no copies there"
            yield Problem(node.name, reason, site.on(node.name, "df -h /var"), stops=not machine.is_set_up)


def brick(site: Site) -> Iterator[Problem]:
    """GlusterFS refuses a brick on the root file system, unless it is allowed."""
    allowed = str(site.environment.variables.get("files_brick_on_root_filesystem")).lower() in ("true", "yes")
    for node, machine in site.seen():
        if node in site.environment.nodes and not machine.brick_is_mounted and not allowed:
            yield Problem(
                node.name,
                f"the shared files would be on the root file system, in {site.environment.terms[BRICK]}",
                "mount a file system of its own there, or set files_brick_on_root_filesystem: true",
            )


def packages(site: Site) -> Iterator[Problem]:
    """apt must work before anything needs it."""
    for node, machine in site.seen():
        if machine.half_installed:
            reason = f"packages are half installed: {', '.join(machine.half_installed)}"
            yield Problem(node.name, reason, site.on(node.name, "dpkg --configure -a"))
        if machine.apt_check:
            yield Problem(node.name, f"apt is broken: {machine.apt_check}", site.on(node.name, "apt-get install -f"))
        if machine.repositories:
            reason = f"a package repository does not answer as it should: {machine.repositories}"
            yield Problem(node.name, reason, site.on(node.name, "apt-get update"))
        if machine.held:
            reason = f"packages are held, and stay as they are: {', '.join(machine.held)}"
            command = site.on(node.name, f"apt-mark unhold {' '.join(machine.held)}")
            yield Problem(node.name, reason, command, stops=False)


def ports(site: Site) -> Iterator[Problem]:
    """Other software on the ports of a service. Where a converge has been, the services themselves have them."""
    terms = site.environment.terms
    for node, machine in site.seen():
        if machine.is_set_up:
            continue
        wanted: dict[int, str] = {}
        for contract in terms.present(CONTRACTS):
            everywhere = any(unit.machines is Machines.ALL for unit in contract.units)
            if contract.service != "host" and (everywhere or node in site.environment.nodes):
                wanted |= {terms[port]: contract.service for port in terms.ports([contract])}
        taken = {(found.port, found.unit or found.process) for found in machine.listeners if found.port in wanted}
        for port, who in sorted(taken):
            command = site.on(node.name, f"systemctl disable --now {who}" if who.endswith(".service") else "ss -ltnp")
            yield Problem(node.name, f"{who} has port {port}, which {wanted[port]} needs", command)


def firewalls(site: Site) -> Iterator[Problem]:
    """A second firewall drops what the nodes say to each other."""
    for node, machine in site.seen():
        for name in machine.firewalls:
            reason = f"{name} has rules of its own, which drop what nodes say to each other or pass on"
            yield Problem(node.name, reason, site.on(node.name, f"systemctl disable --now {name}"))


def old_code(site: Site) -> Iterator[Problem]:
    """Updates that are installed and not used yet."""
    label = site.environment.label
    for node, machine in site.seen():
        restart = f"trivet node restart {label} --node {node.name}" if machine.is_set_up else None
        if machine.waits_for_reboot:
            reason = f"it runs kernel {machine.kernel}, and {machine.newest_kernel or 'an update'} waits for a reboot"
            command = f"{restart} --reboot" if restart else site.on(node.name, "systemctl reboot")
            yield Problem(node.name, reason, command, stops=False)
        if machine.old_libraries_in:
            reason = f"libraries were exchanged and are still used by {', '.join(machine.old_libraries_in)}"
            command = restart or site.on(node.name, f"systemctl restart {' '.join(machine.old_libraries_in)}")
            yield Problem(node.name, reason, command, stops=False)


def surroundings(site: Site) -> Iterator[Problem]:
    """What other software of the machine may stumble over, and Trivet does not."""
    for node, machine in site.seen():
        if machine.proxies:
            reason = f"/etc/environment sends requests of every process to a proxy: {', '.join(machine.proxies)}"
            yield Problem(node.name, reason, "add the nodes to no_proxy there, for your own programs", stops=False)
        if machine.tcp_forwarding in ("no", "remote"):
            reason = f"its SSH has AllowTcpForwarding {machine.tcp_forwarding}: --probe cannot ask its web server"
            yield Problem(node.name, reason, "allow it in /etc/ssh/sshd_config", stops=False)
        if machine.is_set_up and machine.cloud_init_resets_hosts:
            reason = "cloud-init may rewrite /etc/hosts at boot, without the names of the nodes"
            yield Problem(node.name, reason, f"trivet converge {site.environment.label}", stops=False)
        if machine.tmp_noexec:
            reason = "/tmp is mounted noexec: some packages cannot ask their questions"
            yield Problem(node.name, reason, site.on(node.name, "mount -o remount,exec /tmp"), stops=False)


def mail(site: Site) -> Iterator[Problem]:
    """Customers of Production wait for messages. Staging has their addresses, and nothing to tell them."""
    environment, how = site.environment, "docs/how-to/mail.md"
    named = environment.variables.get(RELAY)
    if not named and environment.branch == PRODUCTION and not environment.variables.get("trivet_lab"):
        reason = "no message leaves the shop, neither for an order nor for a password: no relay is named"
        yield Problem(None, reason, f"set {RELAY} in the inventory: {how}", stops=False)
    if named and environment.branch == STAGING:
        reason = f"messages of Staging leave by {named}, and may reach customers"
        yield Problem(None, reason, f"take {RELAY} out of its inventory, unless you mean it: {how}", stops=False)
    for node, machine in site.seen():
        if machine.relay:
            reason = f"the mail relay {named} does not answer, and messages wait on the machine: {machine.relay}"
            blocked = blocked_port(str(environment.variables.get("trivet_provider")), environment.variables)
            remedy = blocked or "look at name, port and firewalls between them"
            yield Problem(node.name, reason, f"{remedy}: {how}", stops=False)


def backups(site: Site) -> Iterator[Problem]:
    """Three copies of the data do not undo a mistake."""
    if site.environment.lacks_backups:
        yield Problem(None, NO_BACKUPS, NO_BACKUPS_REMEDY, stops=False)


RULES: tuple[Rule, ...] = (
    *(names, examples, search_package, logins, system, addresses, taken_gateways, admin_networks, clocks, room, brick),
    *(packages, ports, firewalls, old_code, surroundings, mail, backups),
)
