# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments, results and events of :mod:`trivet.api`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from trivet.api._lazy import LazyModule

if TYPE_CHECKING:
    from trivet.branches.variables import Variable
    from trivet.changes.backup.backups import Listing as BackupListing
    from trivet.changes.backup.restore import RestorePlan, RestoreReport
    from trivet.changes.deploy import DeployPlan, DeployReport
    from trivet.changes.grow import GrowPlan, GrowReport, GrowRequest
    from trivet.changes.load.previous import Previous as PreviousDatabase
    from trivet.changes.rollout.change import Change
    from trivet.changes.rollout.change import Kind as ChangeKind
    from trivet.changes.rollout.engine import RotationReport
    from trivet.changes.rollout.plan import Plan, Refusal
    from trivet.changes.rollout.rotations import Rotations
    from trivet.changes.run.events import (
        Event,
        LeaseEvent,
        Listener,
        Logged,
        Noted,
        ProbeProgress,
        ProbeStarted,
        Progressed,
        Replanned,
        Reported,
        RunStarted,
        StepEnded,
        StepStarted,
        Transferred,
    )
    from trivet.changes.run.runs import RunDetails, RunSummary
    from trivet.changes.run.stop import StopRequest
    from trivet.changes.scaling import ScalePlan, ScaleReport
    from trivet.machines.ansible.playbook import Listener as PlaybookListener
    from trivet.machines.ansible.playbook import PlaybookResult
    from trivet.machines.doctor import Examination, Problem
    from trivet.machines.lab import LabStatus
    from trivet.machines.providers.price import Price
    from trivet.metrics.demand import Decision as AutoscaleDecision
    from trivet.model.advisories import Advisory
    from trivet.node.health.findings import Finding, State
    from trivet.node.services.backup.catalogue import Backup, Verification
    from trivet.node.status.assess import HealthReport
    from trivet.operations.agents import AgentsResult
    from trivet.operations.alerts import SentAlert
    from trivet.operations.application import LogLine, Logs
    from trivet.operations.backup_store import BackupStore
    from trivet.operations.cache import CacheExplanation, NodeCache
    from trivet.operations.clean import Cleaned, StaleFlag, StaleFlags
    from trivet.operations.deploy import PreparedDeploy
    from trivet.operations.drift import Drift
    from trivet.operations.events import Timeline
    from trivet.operations.grid import DataLossError
    from trivet.operations.guard.changes import GuardChange, GuardOptions
    from trivet.operations.guard.integrity import IntegrityChange, IntegrityReport
    from trivet.operations.guard.reports import (
        GuardCount,
        GuardDecision,
        GuardPreview,
        GuardRule,
        GuardRules,
        GuardTraffic,
    )
    from trivet.operations.load import LoadResult
    from trivet.operations.magento import BaseUrl, EncryptionKeys
    from trivet.operations.mail import SentMail
    from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, Shop
    from trivet.operations.provisioning import Offer, PreparedDestroy, ProvisionRequest, Resource
    from trivet.operations.recover import Recovery, RecoveryPlan
    from trivet.operations.restore import RestoreRequest
    from trivet.operations.sync import PreparedSync
    from trivet.operations.tunnel import TunnelEndpoint
    from trivet.operations.upload import UploadResult
    from trivet.probe import ProbeReport, ProbeSettings
    from trivet.probe.capacity import Capacity
    from trivet.probe.capacity import Step as CapacityStep

__all__ = [
    "Advisory",
    "AgentsResult",
    "AutoscaleDecision",
    "Backup",
    "BackupListing",
    "BackupStore",
    "BaseUrl",
    "CacheExplanation",
    "Capacity",
    "CapacityStep",
    "Change",
    "ChangeKind",
    "Cleaned",
    "DataLossError",
    "DeployPlan",
    "DeployReport",
    "Drift",
    "EncryptionKeys",
    "EnvironmentKind",
    "Event",
    "Examination",
    "Finding",
    "GrowPlan",
    "GrowReport",
    "GrowRequest",
    "GuardChange",
    "GuardCount",
    "GuardDecision",
    "GuardOptions",
    "GuardPreview",
    "GuardRule",
    "GuardRules",
    "GuardTraffic",
    "HealthReport",
    "IntegrityChange",
    "IntegrityReport",
    "InventoryRequest",
    "LabStatus",
    "LeaseEvent",
    "Listener",
    "LoadResult",
    "LogLine",
    "Logged",
    "Logs",
    "NodeCache",
    "Noted",
    "Offer",
    "Plan",
    "PlaybookListener",
    "PlaybookResult",
    "PreparedDeploy",
    "PreparedDestroy",
    "PreparedSync",
    "PreviousDatabase",
    "Price",
    "ProbeProgress",
    "ProbeReport",
    "ProbeSettings",
    "ProbeStarted",
    "Problem",
    "Progressed",
    "ProvisionRequest",
    "Recovery",
    "RecoveryPlan",
    "Refusal",
    "Replanned",
    "Reported",
    "Resource",
    "RestorePlan",
    "RestoreReport",
    "RestoreRequest",
    "RotationReport",
    "Rotations",
    "RunDetails",
    "RunStarted",
    "RunSummary",
    "ScalePlan",
    "ScaleReport",
    "SentAlert",
    "SentMail",
    "Shop",
    "StaleFlag",
    "StaleFlags",
    "State",
    "StepEnded",
    "StepStarted",
    "StopRequest",
    "Timeline",
    "Transferred",
    "TunnelEndpoint",
    "UploadResult",
    "Variable",
    "Verification",
]

sys.modules[__name__].__class__ = LazyModule
