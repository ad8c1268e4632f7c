# SPDX-License-Identifier: GPL-3.0-or-later
"""A fake Hetzner Cloud project: resources, their constraints, and asynchronous actions.

It follows the OpenAPI description of February 2026, and hcloud 2.27 for later changes: no data centers, no
``deprecated`` on types and images, an action for deleting a balancer. It rejects fields that Trivet does not send.
"""

from __future__ import annotations

import base64
import hashlib
import ipaddress
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tests.hetzner import offer
from tests.hetzner.ground import Ground
from tests.hetzner.offer import CREATED, Data

KINDS = ("servers", "volumes", "primary_ips", "networks", "firewalls", "placement_groups", "ssh_keys", "load_balancers")
STATUS = {
    "invalid_input": 422,
    "unauthorized": 401,
    "token_readonly": 401,
    "resource_limit_exceeded": 403,
    "not_found": 404,
    "uniqueness_error": 409,
    "conflict": 409,
    "deprecated_api_endpoint": 410,
    "resource_unavailable": 412,
    "locked": 423,
    "protected": 423,
    "rate_limit_exceeded": 429,
    "server_error": 500,
    "bad_gateway": 502,
    "timeout": 504,
}
LABEL = re.compile(r"([a-zA-Z0-9]([\w.-]{0,61}[a-zA-Z0-9])?)?")


class Refused(Exception):
    """An API error."""

    def __init__(self, code: str, message: str = "") -> None:
        self.status = STATUS.get(code, 422)
        self.body = {"error": {"code": code, "message": message or code.replace("_", " "), "details": None}}


@dataclass
class Pending:
    """An operation in progress. The API shows it only if it has an action."""

    command: str
    action: Data | None
    due: float
    then: Callable[[], object]
    worked: bool = False
    error: str = ""


def fields(body: Data, needed: str, optional: str = "") -> None:
    missing, unknown = set(needed.split()) - set(body), set(body) - {*needed.split(), *optional.split()}
    if missing or unknown:
        raise Refused("invalid_input", f"invalid input in fields {sorted(missing | unknown)}")


class Project:
    """The project's state. Methods named ``post_KIND``, ``delete_KIND`` or ``KIND_ACTION`` handle API requests.

    Attributes:
        hanging: Commands whose actions do not finish while listed here; ``halt`` is a machine's shutdown.
        failing: Commands whose actions end with an error.
        sticking: Volumes stay attached to a deleted server.
        sold: The read-only catalog.
    """

    def __init__(self, ground: Ground, now: Callable[[], float]) -> None:
        self.ground, self._now = ground, now
        self.things: dict[str, list[Data]] = {kind: [] for kind in (*KINDS, "actions")}
        self.sold = {
            name: getattr(offer, name)() for name in ("locations", "server_types", "images", "load_balancer_types")
        }
        self.last_id = 1000
        self.server_limit = 100
        self.hanging: set[str] = set()
        self.failing: set[str] = set()
        self.sticking = False
        self._pending: list[Pending] = []

    def names(self) -> dict[str, list[str]]:
        """Return the names of all resources, by kind."""
        return {kind: sorted(thing["name"] for thing in self.things[kind]) for kind in KINDS if self.things[kind]}

    def get(self, kind: str, key: Any) -> Data:
        """Return a resource by id or name."""
        for thing in {**self.things, **self.sold}[kind]:
            if str(key) in (str(thing["id"]), thing.get("name")):
                return thing
        raise Refused("not_found", f"{kind.removesuffix('s')} {key} not found")

    def sell_out(self, name: str) -> None:
        for place in self.get("server_types", name)["locations"]:
            place["available"] = False

    def tick(self) -> None:
        """Finish the operations that are due."""
        for pending in list(self._pending):
            if pending.worked and pending.due <= self._now() and pending.command not in self.hanging:
                self._pending.remove(pending)
                error = pending.error or ("Action failed" if pending.command in self.failing else "")
                if pending.action is not None:
                    pending.action |= {"status": "error" if error else "success", "progress": 100, "finished": CREATED}
                    pending.action["error"] = {"code": "action_failed", "message": error} if error else None
                if not error:
                    pending.then()

    def actions_of(self, thing: Data) -> list[Data]:
        return [one for one in self.things["actions"] if thing["id"] in [used["id"] for used in one["resources"]]]

    def refuse_busy(self, thing: Data) -> None:
        if any(action["status"] == "running" for action in self.actions_of(thing)):
            raise Refused("locked", "there is already an action running")

    def _act(
        self,
        command: str,
        of: dict[str, Data],
        work: Callable[[], object] = lambda: None,
        then: Callable[[], object] = lambda: None,
    ) -> Any:
        """Start an action on the resources in ``of``, keyed by type. With none, the API does not show it."""
        action = None
        if of:
            resources = [{"id": thing["id"], "type": kind} for kind, thing in of.items()]
            action = {"id": self._id(), "command": command, "status": "running", "progress": 0, "started": CREATED}
            action |= {"finished": None, "error": None, "resources": resources}
            self.things["actions"].append(action)
        pending = Pending(command, action, self._now() + self.ground.action_seconds * (1 if of else 3), then)
        self._pending.append(pending)

        def worked() -> None:
            try:
                work()
            except Exception as error:
                pending.error = f"the fake: {error!r}"
            pending.worked = True

        self.ground.begin(worked)
        return action

    def _id(self) -> int:
        self.last_id += 1
        return self.last_id

    def _new(self, kind: str, body: Data, /, **more: Any) -> Data:
        labels = body.get("labels", {})
        if not all(isinstance(value, str) and LABEL.fullmatch(value) for value in labels.values()):
            raise Refused("invalid_input", "invalid input in field 'labels'")
        if any(thing["name"] == body["name"] for thing in self.things[kind]):
            raise Refused("uniqueness_error", "name is already used")
        thing = {"id": self._id(), "name": body["name"], "labels": labels, "created": CREATED, **more}
        self.things[kind].append(thing)
        return thing

    def _public_address(self) -> str:
        """Return the lowest free address, so that a released one is reused soon."""
        taken = {one["ip"] for one in self.things["primary_ips"]}
        return next(ip for host in range(101, 250) if (ip := f"{self.ground.public}.{host}") not in taken)

    def _on_sale(self, key: Any, location: Data) -> Data:
        kind = self.get("server_types", key)
        if not any(place["name"] == location["name"] and place["available"] for place in kind["locations"]):
            raise Refused("resource_unavailable")
        return kind

    def _members(self, network: Data) -> list[Data]:
        return [
            net
            for member in self.things["servers"] + self.things["load_balancers"]
            for net in member["private_net"]
            if net["network"] == network["id"]
        ]

    def _join(self, kind: str, member: Data, body: Data, again: str, **more: Any) -> Data:
        fields(body, "network ip")
        network, address = self.get("networks", body["network"]), ipaddress.ip_address(body["ip"])
        if any(net["network"] == network["id"] for net in member["private_net"]):
            raise Refused(again)
        if not any(address in ipaddress.ip_network(subnet["ip_range"]) for subnet in network["subnets"]):
            raise Refused("no_subnet_available")
        if body["ip"] in (network["subnets"][0]["gateway"], *(net["ip"] for net in self._members(network))):
            raise Refused("ip_not_available")

        def joined() -> None:
            member["private_net"].append({"network": network["id"], "ip": body["ip"], **more})
            network[f"{kind}s"].append(member["id"])

        of = {kind: member, "network": network}
        return {"action": self._act("attach_to_network", of, lambda: self.ground.join(member, body["ip"]), joined)}

    def _leave(self, kind: str, member: Data) -> None:
        for holder in self.things["networks"] + self.things["placement_groups"]:
            if member["id"] in holder.get(kind, ()):
                holder[kind].remove(member["id"])

    # Servers

    def post_servers(self, body: Data) -> Data:
        fields(
            body,
            "name server_type image location",
            "labels ssh_keys firewalls placement_group public_net start_after_create user_data",
        )
        location = self.get("locations", body["location"])
        kind, image = self._on_sale(body["server_type"], location), self.get("images", body["image"])
        keys = [self.get("ssh_keys", key)["public_key"] for key in body.get("ssh_keys", [])]
        firewalls = [self.get("firewalls", one["firewall"]) for one in body.get("firewalls", [])]
        group = self.get("placement_groups", body["placement_group"]) if "placement_group" in body else None
        public = body.get("public_net", {})
        address = self.get("primary_ips", public["ipv4"]) if public.get("ipv4") else None
        if image["architecture"] != kind["architecture"]:
            raise Refused("invalid_input", "image has wrong architecture")
        if len(self.things["servers"]) >= self.server_limit:
            raise Refused("resource_limit_exceeded", "server limit reached")
        if address and address["assignee_id"]:
            raise Refused("primary_ip_assigned")
        server = self._new(
            "servers",
            body,
            **dict.fromkeys(("iso", "backup_window", "included_traffic", "ingoing_traffic", "outgoing_traffic")),
            status="initializing",
            locked=False,
            rescue_enabled=False,
            server_type=kind,
            image=image,
            location=location,
            primary_disk_size=kind["disk"],
            placement_group=group,
            private_net=[],
            volumes=[],
            load_balancers=[],
            protection={"delete": False, "rebuild": False},
        )
        if address is None:
            own = {"name": f"primary_ip-{server['id']}", "type": "ipv4", "location": location["name"]}
            address = self.post_primary_ips({**own, "auto_delete": True})["primary_ip"]
        address |= {"assignee_id": server["id"], "assignee_type": "server"}
        server["public_net"] = {
            "ipv4": {"id": address["id"], "ip": address["ip"], "blocked": False, "dns_ptr": "static.example"},
            "ipv6": None,
            "floating_ips": [],
            "firewalls": [{"id": firewall["id"], "status": "applied"} for firewall in firewalls],
        }
        for firewall in firewalls:
            firewall["applied_to"].append({"type": "server", "server": {"id": server["id"]}})
        if group:
            group["servers"].append(server["id"])
        starts = body.get("start_after_create", True)

        def make() -> None:
            self.ground.make_server(server, keys, firewalls)
            if starts:
                self.ground.start(server)

        status = "running" if starts else "off"
        action = self._act("create_server", {"server": server}, make, lambda: server.update(status=status))
        return {"server": server, "action": action, "next_actions": [], "root_password": None if keys else "mailed"}

    def delete_servers(self, server: Data) -> Data:
        """Unlist the server at once, but release its resources only some seconds after the action ends."""

        def release() -> None:
            for address in [one for one in self.things["primary_ips"] if one["assignee_id"] == server["id"]]:
                address |= {"assignee_id": None, "assignee_type": "unassigned"}
            for volume in self.things["volumes"]:
                if volume["server"] == server["id"] and not self.sticking:
                    volume["server"] = None
            for firewall in self.things["firewalls"]:
                firewall["applied_to"] = [one for one in firewall["applied_to"] if one["server"]["id"] != server["id"]]

        def removed() -> None:
            self.things["primary_ips"] = [
                one
                for one in self.things["primary_ips"]
                if one["assignee_id"] != server["id"] or not one["auto_delete"]
            ]
            self._act("let_go", {}, then=release)

        self._leave("servers", server)
        for balancer in self.things["load_balancers"]:
            balancer["targets"] = [one for one in balancer["targets"] if one["server"]["id"] != server["id"]]

        def remove() -> None:
            for balancer in self.things["load_balancers"]:
                self._set(balancer)
            self.ground.remove_server(server)

        return {"action": self._act("delete_server", {"server": server}, remove, removed)}

    def servers_poweron(self, server: Data, _body: Data) -> Data:
        running = {"status": "running"}
        start = self.ground.start
        return {
            "action": self._act(
                "start_server", {"server": server}, lambda: start(server), lambda: server.update(running)
            )
        }

    def servers_shutdown(self, server: Data, _body: Data) -> Data:
        """The action reports only that the shutdown was requested."""
        if server["status"] == "running":
            server["status"] = "stopping"
            self._act("halt", {}, lambda: self.ground.stop(server), lambda: server.update(status="off"))
        return {"action": self._act("shutdown_server", {"server": server})}

    def servers_change_type(self, server: Data, body: Data) -> Data:
        fields(body, "server_type upgrade_disk")
        if server["status"] != "off":
            raise Refused("server_not_stopped")
        kind = self._on_sale(body["server_type"], server["location"])
        if kind["disk"] < server["primary_disk_size"] or kind["architecture"] != server["image"]["architecture"]:
            raise Refused("invalid_server_type")
        disk = kind["disk"] if body["upgrade_disk"] else server["primary_disk_size"]

        def change() -> None:
            self.ground.resize(server, kind)
            self.ground.start(server)

        changed = {"server_type": kind, "primary_disk_size": disk, "status": "running"}
        return {"action": self._act("change_server_type", {"server": server}, change, lambda: server.update(changed))}

    def servers_attach_to_network(self, server: Data, body: Data) -> Data:
        return self._join(
            "server", server, body, "server_already_attached", alias_ips=[], mac_address="86:00:00:00:00:01"
        )

    # Volumes

    def post_volumes(self, body: Data) -> Data:
        fields(body, "name size location", "labels format")
        if not 10 <= body["size"] <= 10240 or body.get("format") not in (None, "ext4", "xfs"):
            raise Refused("invalid_input")
        more = {"size": body["size"], "format": body.get("format"), "location": self.get("locations", body["location"])}
        volume = self._new("volumes", body, server=None, status="creating", protection={"delete": False}, **more)
        volume["linux_device"] = f"/dev/disk/by-id/scsi-0HC_Volume_{volume['id']}"
        action = self._act(
            "create_volume",
            {"volume": volume},
            lambda: self.ground.make_volume(volume),
            lambda: volume.update(status="available"),
        )
        return {"volume": volume, "action": action, "next_actions": []}

    def delete_volumes(self, volume: Data) -> None:
        if volume["server"]:
            raise Refused("service_error", "volume is attached to a server")
        self.ground.remove_volume(volume)

    def volumes_attach(self, volume: Data, body: Data) -> Data:
        fields(body, "server", "automount")
        server = self.get("servers", body["server"])
        self.refuse_busy(server)
        if volume["server"]:
            raise Refused("volume_already_attached")

        def attached() -> None:
            volume["server"] = server["id"]
            server["volumes"].append(volume["id"])

        of = {"volume": volume, "server": server}
        return {"action": self._act("attach_volume", of, lambda: self.ground.attach(volume, server), attached)}

    def volumes_detach(self, volume: Data, _body: Data) -> Data:
        def detached() -> None:
            for server in self.things["servers"]:
                server["volumes"] = [one for one in server["volumes"] if one != volume["id"]]
            volume["server"] = None

        return {"action": self._act("detach_volume", {"volume": volume}, then=detached)}

    # Addresses and free resources

    def post_primary_ips(self, body: Data) -> Data:
        fields(body, "name type location", "labels auto_delete assignee_type")
        address = self._new(
            "primary_ips",
            body,
            type=body["type"],
            ip=self._public_address(),
            auto_delete=body.get("auto_delete", False),
            assignee_id=None,
            assignee_type="unassigned",
            blocked=False,
            dns_ptr=[],
            location=self.get("locations", body["location"]),
            protection={"delete": False},
        )
        return {"primary_ip": address}

    def delete_primary_ips(self, address: Data) -> None:
        if address["assignee_id"]:
            raise Refused("must_be_unassigned")

    def post_networks(self, body: Data) -> Data:
        fields(body, "name ip_range", "labels subnets")
        addresses = ipaddress.ip_network(body["ip_range"])
        if addresses.prefixlen > 24 or any(subnet["type"] != "cloud" for subnet in body.get("subnets", [])):
            raise Refused("invalid_input")
        subnets = [{**subnet, "gateway": str(addresses[1])} for subnet in body.get("subnets", [])]
        empty: Data = {"routes": [], "servers": [], "load_balancers": [], "expose_routes_to_vswitch": False}
        more = {"ip_range": body["ip_range"], "subnets": subnets, "protection": {"delete": False}}
        return {"network": self._new("networks", body, **more, **empty)}

    def delete_networks(self, network: Data) -> None:
        for member in self.things["servers"] + self.things["load_balancers"]:
            member["private_net"] = [net for net in member["private_net"] if net["network"] != network["id"]]

    def post_firewalls(self, body: Data) -> Data:
        fields(body, "name", "labels rules")
        usual = {"description": None, "port": None, "source_ips": [], "destination_ips": []}
        firewall = self._new("firewalls", body, rules=[usual | rule for rule in body.get("rules", [])], applied_to=[])
        return {"firewall": firewall, "actions": [self._act("set_firewall_rules", {"firewall": firewall})]}

    def delete_firewalls(self, firewall: Data) -> None:
        if firewall["applied_to"]:
            raise Refused("resource_in_use")

    def post_placement_groups(self, body: Data) -> Data:
        fields(body, "name type", "labels")
        return {"placement_group": self._new("placement_groups", body, type=body["type"], servers=[])}

    def delete_placement_groups(self, group: Data) -> None:
        if group["servers"]:
            raise Refused("resource_in_use")

    def post_ssh_keys(self, body: Data) -> Data:
        fields(body, "name public_key", "labels")
        fingerprint = hashlib.md5(base64.b64decode(body["public_key"].split()[1])).digest().hex(":")
        if any(key["fingerprint"] == fingerprint for key in self.things["ssh_keys"]):
            raise Refused("uniqueness_error", "SSH key with the same fingerprint already exists")
        return {"ssh_key": self._new("ssh_keys", body, public_key=body["public_key"], fingerprint=fingerprint)}

    def delete_ssh_keys(self, _key: Data) -> None:
        """Do nothing: servers keep the key."""

    # Load balancers

    def post_load_balancers(self, body: Data) -> Data:
        fields(body, "name load_balancer_type location", "labels services")
        addresses = {"ipv4": f"{self.ground.public}.5", "ipv6": "2001:db8::5"}
        public = {"enabled": True, **{family: {"ip": ip, "dns_ptr": None} for family, ip in addresses.items()}}
        balancer = self._new(
            "load_balancers",
            body,
            included_traffic=2**40,
            ingoing_traffic=None,
            outgoing_traffic=None,
            public_net=public,
            algorithm={"type": "round_robin"},
            private_net=[],
            targets=[],
            protection={"delete": False},
            services=[_service(service) for service in body.get("services", [])],
            load_balancer_type=self.get("load_balancer_types", body["load_balancer_type"]),
            location=self.get("locations", body["location"]),
        )
        return {"load_balancer": balancer, **self._changed("create_load_balancer", balancer)}

    def delete_load_balancers(self, balancer: Data) -> Data:
        self._leave("load_balancers", balancer)
        of = {"load_balancer": balancer}
        return {"action": self._act("delete_load_balancer", of, lambda: self.ground.remove_balancer(balancer))}

    def load_balancers_attach_to_network(self, balancer: Data, body: Data) -> Data:
        return self._join("load_balancer", balancer, body, "load_balancer_already_attached")

    def load_balancers_add_target(self, balancer: Data, body: Data) -> Data:
        fields(body, "type server use_private_ip")
        server = self.get("servers", body["server"]["id"])
        if any(target["server"]["id"] == server["id"] for target in balancer["targets"]):
            raise Refused("target_already_defined")
        if not balancer["private_net"]:
            raise Refused("load_balancer_not_attached_to_network")
        if balancer["private_net"][0]["network"] not in [net["network"] for net in server["private_net"]]:
            raise Refused("server_not_attached_to_network")
        balancer["targets"].append({**body, "health_status": []})
        return self._changed("add_target", balancer)

    def load_balancers_add_service(self, balancer: Data, body: Data) -> Data:
        if any(service["listen_port"] == body["listen_port"] for service in balancer["services"]):
            raise Refused("source_port_already_used")
        balancer["services"].append(_service(body))
        return self._changed("add_service", balancer)

    def load_balancers_update_service(self, balancer: Data, body: Data) -> Data:
        new = _service(body)
        balancer["services"] = [
            new if one["listen_port"] == new["listen_port"] else one for one in balancer["services"]
        ]
        return self._changed("update_service", balancer)

    def look_at_targets(self) -> None:
        """Update the health status of every balancer's targets."""
        for balancer in self.things["load_balancers"]:
            for target in balancer["targets"]:
                address = self._address_of(target)
                target["health_status"] = [
                    {"listen_port": port, "status": "healthy" if self.ground.is_healthy(port, address) else "unhealthy"}
                    for port in (service["listen_port"] for service in balancer["services"])
                ]

    def _address_of(self, target: Data) -> str:
        server = self.get("servers", target["server"]["id"])
        return server["private_net"][0]["ip"] if target["use_private_ip"] else server["public_net"]["ipv4"]["ip"]

    def _set(self, balancer: Data) -> None:
        self.ground.set_balancer(balancer, [self._address_of(target) for target in balancer["targets"]])

    def _changed(self, command: str, balancer: Data) -> Data:
        return {"action": self._act(command, {"load_balancer": balancer}, lambda: self._set(balancer))}


def _service(body: Data) -> Data:
    fields(body, "protocol listen_port destination_port proxyprotocol health_check")
    check = body["health_check"]
    fields(check, "protocol port interval timeout retries http")
    fields(check["http"], "domain path", "status_codes tls")
    return {**body, "health_check": {**check, "http": {"response": "", **check["http"]}}}
