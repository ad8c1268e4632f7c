# SPDX-License-Identifier: GPL-3.0-or-later
"""Critical vulnerabilities of Magento that need no login.

Sources: Adobe's release notes of the security patches and of Cloud Patches, its knowledge base and CVE records, and the
release announcements of Mage-OS. The paths are those of magento/magento2#41019 and #40752.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any

from trivet.errors import InputError
from trivet.user_input import did_you_mean, trim_pasted


@dataclass(frozen=True, kw_only=True)
class Advisory:
    """A published vulnerability.

    Attributes:
        routes: ``METHOD /pattern``: what ``trivet guard advisory`` denies. Empty if no path rule helps.
        disables: The feature that denying them disables.
        remedy: What fixes the vulnerability.
        aliases: Its common name, and the numbers of Adobe's bulletin and hotfix.
        fixed: The first fixed Magento version of each line, oldest first. Older lines are affected, newer ones are not.
        fixed_mage_os: The first fixed Mage-OS version.
        fixed_cloud_patches: The first ``magento/magento-cloud-patches`` that patches the lines in ``fixed``.
    """

    id: str
    summary: str
    routes: tuple[str, ...]
    disables: str
    remedy: str
    aliases: tuple[str, ...] = ()
    fixed: tuple[str, ...] = ()
    fixed_mage_os: str = ""
    fixed_cloud_patches: str = ""

    def to_dict(self) -> dict[str, Any]:
        """Return a JSON-serializable dict."""
        return asdict(self)


ADVISORIES: tuple[Advisory, ...] = (
    Advisory(
        id="CVE-2024-34102",
        aliases=("CosmicSting", "APSB24-40", "VULN-27015"),
        summary="CosmicSting lets anybody read the shop's files, including its encryption key",
        routes=(),
        disables="",
        remedy="upgrade, or apply Adobe's hotfix VULN-27015 in its version of July 2024; then rotate the encryption"
        " key. No path rule helps without breaking the checkout",
        # The releases of June 2024, one patch level lower, still need a hotfix.
        fixed=("2.4.4-p10", "2.4.5-p9", "2.4.6-p7", "2.4.7-p2"),
        fixed_mage_os="1.0.4",
        fixed_cloud_patches="1.1.1",
    ),
    Advisory(
        id="CVE-2025-54236",
        aliases=("SessionReaper", "APSB25-88", "VULN-32437"),
        summary="SessionReaper lets anybody take over customer sessions, and in some setups run code. The rule closes"
        " only one known way in; the REST API stays vulnerable",
        routes=("POST /customer/address_file/upload", "POST /customer_custom_attributes/address_file/upload"),
        disables="file uploads in customer addresses",
        remedy="upgrade, or apply Adobe's hotfix VULN-32437. Only Adobe Commerce has fixed releases of 2.4.4 and 2.4.5",
        fixed=("2.4.4-p16", "2.4.5-p15", "2.4.6-p13", "2.4.7-p8", "2.4.8-p3", "2.4.9-alpha3"),
        fixed_mage_os="1.3.1",
        fixed_cloud_patches="1.1.11",
    ),
)


def find_advisory(name: str) -> Advisory:
    """Look up an advisory by its id or an alias, in any case."""
    spellings = {text.lower(): (text, item) for item in ADVISORIES for text in (item.id, *item.aliases)}
    if (wanted := trim_pasted(name).lower()) in spellings:
        return spellings[wanted][1]
    hint = did_you_mean(wanted, spellings)
    for lower, (text, _) in spellings.items():
        hint = hint.replace(f"`{lower}`", f"`{text}`")
    raise InputError(f"unknown advisory {name[:40]!r}{hint}", "trivet guard advisory ENV")
