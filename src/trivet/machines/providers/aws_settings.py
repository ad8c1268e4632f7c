# SPDX-License-Identifier: GPL-3.0-or-later
"""Inventory settings of the aws provider, validated before any API call."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from trivet.errors import InputError
from trivet.model.environment import Environment
from trivet.model.size import SIZES, size_named

# One family for all sizes, so that a resize changes neither architecture nor drivers. EBS only, because a stop erases
# instance storage. 2 GiB per CPU is within the tolerance with which a rollout compares a node to the standard size.
DEFAULT_INSTANCE_TYPES = {
    "6": "c6i.large",
    "12": "c6i.xlarge",
    "24": "c6i.2xlarge",
    "48": "c6i.4xlarge",
    "96": "c6i.8xlarge",
}
DEFAULT_DISK_GB = 40
"""Enough for a web node, which keeps six releases. Debian's image has only 8 GB."""
ENVIRONMENT_TAG = "trivet-environment"


@dataclass(frozen=True, slots=True)
class AwsSettings:
    """The ``trivet_aws_*`` variables of an inventory.

    Attributes:
        endpoint: The URL of an alternative EC2 API; empty for Amazon's.
        profile: A profile in ~/.aws/config; empty for the AWS SDK's default.
        instance_types: The EC2 instance type for each size.
        image, subnet, security_groups, key_name: Required only to create a machine.
    """

    environment: str
    region: str
    endpoint: str = ""
    profile: str = ""
    instance_types: dict[str, str] = field(default_factory=lambda: dict(DEFAULT_INSTANCE_TYPES))
    image: str = ""
    subnet: str = ""
    security_groups: tuple[str, ...] = ()
    key_name: str = ""
    disk_gb: int = DEFAULT_DISK_GB

    @classmethod
    def of(cls, environment: Environment) -> AwsSettings:
        texts = {
            key: _string_setting(environment, f"trivet_aws_{key}")
            for key in ("region", "endpoint", "profile", "image", "subnet", "key_name")
        }
        if not texts["region"]:
            raise InputError(
                f"{environment.inventory}: trivet_aws_region is not set; provider aws needs the region of the "
                "instances, such as eu-central-1 (docs/how-to/providers.md)"
            )
        return cls(
            environment=environment.name,
            instance_types=_instance_types(environment),
            security_groups=_security_groups(environment),
            disk_gb=_disk_gb(environment),
            **texts,
        )

    def instance_type(self, size: str) -> str:
        size_named(size)
        if size not in self.instance_types:
            known = ", ".join(self.instance_types)
            raise InputError(f"trivet_aws_instance_types has no instance type for size {size}; it has {known}")
        return self.instance_types[size]

    def connection(self) -> dict[str, Any]:
        """Return the connection variables for every playbook. Credentials are left to the AWS SDK."""
        return {
            "trivet_aws_region": self.region,
            "trivet_aws_endpoint": self.endpoint,
            "trivet_aws_profile": self.profile,
        }

    def machine(self, size: str) -> dict[str, Any]:
        """Return the variables for the playbook that creates a machine. Raise an InputError if one is not set."""
        needed = {
            "trivet_aws_image": self.image,
            "trivet_aws_subnet": self.subnet,
            "trivet_aws_security_groups": list(self.security_groups),
            "trivet_aws_key_name": self.key_name,
        }
        for key, value in needed.items():
            if not value:
                raise InputError(
                    f"{key} is not set; provider aws needs it to create a machine", "see docs/how-to/providers.md"
                )
        return {**needed, "trivet_aws_instance_type": self.instance_type(size), "trivet_aws_disk_gb": self.disk_gb}


def _disk_gb(environment: Environment) -> int:
    value = environment.variables.get("trivet_aws_disk_gb", DEFAULT_DISK_GB)
    if not str(value).isdecimal() or int(value) < 1:
        raise InputError(f"{environment.inventory}: trivet_aws_disk_gb is {value!r}; it must be a positive integer")
    return int(value)


def _string_setting(environment: Environment, key: str) -> str:
    value = environment.variables.get(key)
    if value in (None, ""):
        return ""
    if not isinstance(value, str):
        raise InputError(f"{environment.inventory}: {key} is {value!r}; it must be a string")
    if "{{" in value:
        raise InputError(
            f"{environment.inventory}: {key} is a template, which is not rendered here; use a literal value"
        )
    return value


def _instance_types(environment: Environment) -> dict[str, str]:
    key = "trivet_aws_instance_types"
    value = environment.variables.get(key)
    if value is None:
        return dict(DEFAULT_INSTANCE_TYPES)
    if not isinstance(value, dict) or not value:
        raise InputError(f'{environment.inventory}: {key} is {value!r}; it must be a map such as {{"6": c6i.large}}')
    types = {str(size): str(name) for size, name in value.items()}
    for size in types:
        if size not in SIZES:
            raise InputError(f"{environment.inventory}: {key} has size {size!r}; sizes are {', '.join(SIZES)}")
    return types


def _security_groups(environment: Environment) -> tuple[str, ...]:
    key = "trivet_aws_security_groups"
    value = environment.variables.get(key) or []
    if not isinstance(value, list) or not all(isinstance(group, str) for group in value):
        raise InputError(f"{environment.inventory}: {key} is {value!r}; it must be a list of security group ids")
    return tuple(value)
