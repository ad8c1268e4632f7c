# SPDX-License-Identifier: GPL-3.0-or-later
"""The Amazon EC2 provider, implemented by playbooks that use the ``amazon.aws`` collection.

Each playbook inspects the instance before and after acting, because ``amazon.aws.ec2_instance`` (10.1.2):

- stops a running instance without confirmation when given another type (its issue 469, pull request 2298);
- only warns, and succeeds, when a wait times out;
- does not wait for an instance that another client is stopping;
- launches a new instance when told to stop one that it cannot find;
- matches instances by name, subnet and image, so a newer image creates a second instance of the same name.
"""

from __future__ import annotations

import importlib.util
from collections.abc import Mapping
from typing import Any

from trivet.errors import InputError, PlaybookError, TrivetError
from trivet.machines.ansible import PlaybookEvent, run_on_controller
from trivet.machines.providers.aws_settings import ENVIRONMENT_TAG, AwsSettings
from trivet.machines.providers.progress import ProgressCallback, ignore_progress
from trivet.machines.providers.reachable import WaitForSsh, new_node, wait_for_ssh
from trivet.model.environment import Environment, Node
from trivet.model.size import Size, size_named
from trivet.paths import has_collection

COLLECTION = "amazon.aws"
TIMEOUT_SECONDS = 1800
LIVE_STATES = ("pending", "running", "stopping", "stopped")

# Advice for the operator, by a phrase in the error from the AWS SDK or EC2.
ADVICE = {
    "Unable to locate credentials": "aws configure, or set trivet_aws_profile: see docs/how-to/providers.md",
    "could not be found": "set trivet_aws_profile to a profile in ~/.aws/config",
    "AuthFailure": "aws sts get-caller-identity shows which credentials are in use",
    "ExpiredToken": "log in to AWS again, and check with aws sts get-caller-identity",
    "UnauthorizedOperation": "give the credentials the policy in docs/how-to/providers.md",
    "InsufficientInstanceCapacity": "try again later, or resize back: EC2 has no capacity for this type in the zone",
    "OperationNotPermitted": "check for stop or termination protection: aws ec2 describe-instance-attribute",
}

Instance = Mapping[str, Any]


class AwsProvider:
    """Create, stop, resize, start and terminate EC2 instances. Requires boto3 and the collection amazon.aws."""

    def __init__(
        self, environment: Environment, on_progress: ProgressCallback = ignore_progress, wait: WaitForSsh = wait_for_ssh
    ) -> None:
        if importlib.util.find_spec("boto3") is None:
            raise InputError("provider aws needs boto3, which is not installed", "pip install 'trivet[aws]'")
        if not has_collection(COLLECTION):
            raise InputError(
                f"provider aws needs the collection {COLLECTION}, which is not installed",
                "pip install ansible",
            )
        self._environment = environment
        self._settings = AwsSettings.of(environment)
        self._on_progress = on_progress
        self._wait = wait
        self._ids: dict[str, str] = {}

    def check(self, node: Node, size: str = "") -> None:
        """Check that the instance exists, has the node's address, and would survive a stop."""
        instance = self._find("check", node)
        reasons = resize_blockers(instance, node, self._settings.instance_types)
        if reasons:
            raise InputError(
                f"{node.name} ({instance['instance_id']}) cannot be resized: {'; '.join(reasons)}",
                self._describe_command(instance["instance_id"]),
            )

    def target(self, size: str) -> Size:
        """Return the standard size. The inventory's instance types must have its number of CPUs."""
        self._settings.instance_type(size)
        return size_named(size)

    def stop(self, node: Node) -> None:
        """Shut the instance down gracefully, and wait until EC2 reports it as stopped."""
        self._run_on_instance("stop", node, "aws_stop.yml")

    def resize(self, node: Node, size: str) -> None:
        """Change the type of the stopped instance, unless it already has that type."""
        self._run_on_instance(
            "resize", node, "aws_resize.yml", trivet_aws_instance_type=self._settings.instance_type(size)
        )

    def start(self, node: Node) -> None:
        """Start the instance and wait for SSH."""
        self._run_on_instance("start", node, "aws_start.yml")
        self._on_progress(f"waiting for SSH on {node.name}")
        self._wait(self._environment, node)

    def record(self, variable: str, value: str) -> bool:
        """Return False: the operator maintains the inventory."""
        return False

    def create(self, name: str, size: str, address: str | None = None) -> str:
        """Launch an instance with the environment's tag, or start the one of this name. Return its private address.

        ``address`` is ignored, because EC2 chooses one from the subnet. An existing instance must have the right type.
        """
        login = str(self._environment.variables.get("ansible_user", "root"))
        variables = self._settings.machine(size) | {"trivet_aws_name": name, "trivet_aws_root_login": login == "root"}
        tags = {"trivet_aws_tag": ENVIRONMENT_TAG, "trivet_aws_environment": self._settings.environment}
        instance = self._run("create", name, "aws_create.yml", tags | variables).get("instance") or {}
        private_address = str(instance.get("private_ip_address") or "")
        if not private_address:
            raise TrivetError(
                f"{name} ({instance.get('instance_id')}) was created, but EC2 reports no private address for it",
                self._describe_command(str(instance.get("instance_id"))),
            )
        self._ids[name] = str(instance["instance_id"])
        self._on_progress(f"waiting for SSH on {name} ({private_address})")
        self._wait(self._environment, new_node(self._environment, name, private_address))
        return private_address

    def admit(self, node: Node) -> None:
        """Do nothing: this provider manages no load balancer."""

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        """Check that the inventory has the settings for a new instance, and that no fixed address is required."""
        self._settings.machine(size)
        if address is not None:
            raise InputError(f"{name} must have the address {address}, but EC2 chooses the address of a new instance")

    def delete(self, node: Node) -> None:
        """Terminate the instance, if it exists, with the volumes that were created with it.

        An instance without the environment's tag is never terminated.
        """
        instance = self._lookup("delete", node)
        if instance is None:
            return
        if (instance.get("tags") or {}).get(ENVIRONMENT_TAG) != self._environment.name:
            raise InputError(
                f"refusing to terminate {node.name} ({instance['instance_id']}): it has no tag "
                f"{ENVIRONMENT_TAG}={self._environment.name}",
                f"aws ec2 terminate-instances --region {self._settings.region} "
                f"--instance-ids {instance['instance_id']}, if it is no longer needed",
            )
        self._run("delete", node.name, "aws_delete.yml", {"trivet_aws_instance_id": instance["instance_id"]})
        self._ids.pop(node.name, None)

    def _run_on_instance(self, action: str, node: Node, playbook: str, **variables: str) -> None:
        """Run a playbook with the node's instance id, which is looked up and verified only once."""
        if node.name not in self._ids:
            self._find(action, node)
        self._run(action, node.name, playbook, {"trivet_aws_instance_id": self._ids[node.name], **variables})

    def _find(self, action: str, node: Node) -> Instance:
        instance = self._lookup(action, node)
        if instance is None:
            instance_id = node.variables.get("trivet_aws_instance_id")
            tags = f"with the tags Name={node.name} and {ENVIRONMENT_TAG}={self._environment.name}"
            raise InputError(
                f"{action} {node.name}: there is no instance {instance_id or tags} in {self._settings.region}",
                f"aws ec2 describe-instances --region {self._settings.region}; "
                "then set trivet_aws_instance_id for the host",
            )
        self._ids[node.name] = str(instance["instance_id"])
        return instance

    def _lookup(self, action: str, node: Node) -> Instance | None:
        """Return the node's instance, or None. Raise an InputError if several match, or if its address is wrong."""
        name, instance_id = node.name, str(node.variables.get("trivet_aws_instance_id") or "")
        selector = (
            {"instance-id": instance_id}
            if instance_id
            else {"tag:Name": name, f"tag:{ENVIRONMENT_TAG}": self._settings.environment}
        )
        filters = {**selector, "instance-state-name": list(LIVE_STATES)}
        matches = self._run(action, name, "aws_find.yml", {"trivet_aws_filters": filters}).get("instances") or []
        if len(matches) > 1:
            ids = ", ".join(str(match["instance_id"]) for match in matches)
            raise InputError(
                f"{action} {name}: {len(matches)} instances have the tags of {name}: {ids}",
                f"set trivet_aws_instance_id of {name} in {self._environment.inventory}",
            )
        if not matches:
            return None
        instance: Instance = matches[0]
        addresses = [instance.get("private_ip_address"), instance.get("public_ip_address")]
        if node.address not in addresses:
            actual = " and ".join(str(address) for address in addresses if address)
            raise InputError(
                f"{instance['instance_id']} is not {node.name}: its address is {actual}, "
                f"but the inventory has {node.address}",
                self._describe_command(str(instance["instance_id"])),
            )
        return instance

    def _run(self, action: str, name: str, playbook: str, variables: Mapping[str, Any]) -> dict[str, Any]:
        try:
            return run_on_controller(
                f"providers/{playbook}",
                {**self._settings.connection(), **variables},
                listener=self._report_task,
                timeout=TIMEOUT_SECONDS,
            )
        except PlaybookError as error:
            message = error.message.removeprefix("localhost: ")
            advice = next((advice for phrase, advice in ADVICE.items() if phrase in message), None)
            instance_id = self._ids.get(name)
            raise TrivetError(
                f"{action} of {name}{f' ({instance_id})' if instance_id else ''} failed at EC2: {message}",
                advice or (self._describe_command(instance_id) if instance_id else None),
            ) from error

    def _report_task(self, event: PlaybookEvent) -> None:
        if event.state == "begins" and event.task:
            self._on_progress(event.task)

    def _describe_command(self, instance_id: str) -> str:
        return f"aws ec2 describe-instances --region {self._settings.region} --instance-ids {instance_id}"


def resize_blockers(instance: Instance, node: Node, instance_types: Mapping[str, str]) -> list[str]:
    """Return the reasons why an instance cannot safely be stopped and resized.

    ``instance`` is a result of ``amazon.aws.ec2_instance_info``.
    """
    reasons = []
    if instance.get("root_device_type") != "ebs":
        reasons.append("its root disk is an instance store, which is lost when it stops")
    if instance.get("instance_lifecycle") == "spot":
        reasons.append("it is a spot instance, which EC2 may not start again")
    if instance.get("instance_type") not in instance_types.values():
        reasons.append(
            f"its type {instance.get('instance_type')} is not in trivet_aws_instance_types "
            f"({', '.join(instance_types.values())}), so the new type might need different drivers"
        )
    associations = [interface.get("association") or {} for interface in instance.get("network_interfaces") or []]
    # EC2 releases the public addresses that Amazon owns.
    if node.ssh_host in [str(item.get("public_ip")) for item in associations if item.get("ip_owner_id") == "amazon"]:
        reasons.append(
            f"SSH connects to {node.ssh_host}, which is not an Elastic IP and is released when the instance stops; "
            "use the private address, or an Elastic IP"
        )
    return reasons
