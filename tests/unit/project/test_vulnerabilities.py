# SPDX-License-Identifier: GPL-3.0-or-later
"""``composer.lock`` is compared with the shipped advisories."""

import json

import pytest

from tests.unit.project.shops import shop
from tests.unit.project.test_check import run
from tests.unit.project.test_plain_repository import trivet_yaml
from trivet.model.advisories import ADVISORIES
from trivet.release.project import check

STING, REAPER = "CVE-2024-34102", "CVE-2025-54236"
BOTH = [STING, REAPER]


def warnings(folder):
    project = check(folder)
    assert project.ok, project.errors
    return [finding for finding in project.warnings if "is vulnerable to" in finding.message]


def found(folder):
    return [item.id for finding in warnings(folder) for item in ADVISORIES if item.id in finding.message]


@pytest.mark.parametrize(
    ("vendor", "expected", "versions"),
    [
        ("magento", BOTH, "2.3.7-p4 2.4.3-p3 2.4.4-p9 2.4.5-p8 2.4.6-p6 2.4.7-beta3 2.4.7 v2.4.7-p1"),
        ("magento", [REAPER], "2.4.4-p10 2.4.5-p14 2.4.6-p12 2.4.7-p2 2.4.8-beta1 2.4.8-p2 2.4.9-alpha2"),
        ("magento", [], "2.4.4-p16 2.4.7-p8 2.4.7-p10 2.4.8-p3 2.4.9-alpha3 2.4.9-beta1 2.4.9 2.4.10-alpha1"),
        ("mage-os", BOTH, "1.0.3"),
        ("mage-os", [REAPER], "1.0.4 1.3.0"),
        ("mage-os", [], "1.3.1 2.0.0 2.4.0"),
    ],
)
def test_warns_about_affected_versions(tmp_path, vendor, expected, versions):
    for version in versions.split():
        assert found(shop(tmp_path, version, vendor=vendor, php="*")) == expected, version


def test_the_warning_names_file_fix_and_command_and_the_check_passes(tmp_path):
    sting, reaper = (finding.text for finding in warnings(shop(tmp_path, "2.4.7")))
    assert reaper.startswith(f"composer.lock: Magento 2.4.7 is vulnerable to {REAPER} (SessionReaper")
    assert "which 2.4.7-p8 fixes" in reaper and f"`trivet guard advisory ENV {REAPER}`" in reaper
    assert "`applications.magento.hotfixes` in .trivet.yaml" in reaper
    assert "rotate the encryption key" in sting and "trivet guard" not in sting
    assert run(str(tmp_path))[0] == 0


def test_a_line_out_of_support_has_no_fix(tmp_path):
    assert "this release line has no fix" in warnings(shop(tmp_path, "2.4.3-p3"))[0].message


def test_an_unknown_version_is_not_called_vulnerable(tmp_path):
    assert found(shop(tmp_path / "unlocked", ">=2.4.7 <2.4.8", lock=False)) == []
    assert found(shop(tmp_path / "branch", "dev-main")) == []
    assert any("not compared with the advisories" in note.message for note in check(tmp_path / "branch").notes)


@pytest.mark.parametrize(
    ("version", "patches", "hook", "expected"),
    [
        ("2.4.7", "1.1.11", "set -e\nphp ./vendor/bin/ece-tools run scenario/build/generate.xml", []),
        ("2.4.7", "1.1.14", "vendor/bin/ece-patches apply", []),
        ("2.4.7", "1.1.10", "vendor/bin/ece-tools build:generate", [REAPER]),
        ("2.4.7", "1.1.0", "vendor/bin/ece-tools build", BOTH),
        ("2.4.7", "1.1.11", "# vendor/bin/ece-tools build\ncomposer install", BOTH),
        ("2.4.3", "1.1.11", "vendor/bin/ece-tools build", BOTH),
    ],
)
def test_cloud_patches_count_if_the_build_applies_them(tmp_path, version, patches, hook, expected):
    packages = [
        {"name": "magento/magento-cloud-metapackage", "version": version},
        {"name": "magento/magento-cloud-patches", "version": patches},
    ]
    files = {
        "composer.json": json.dumps({"require": {"magento/magento-cloud-metapackage": f">={version}"}}),
        ".magento.app.yaml": f"name: shop\ntype: php:8.2\nhooks:\n  build: {json.dumps(hook)}\n",
    }
    assert found(shop(tmp_path, version, packages=packages, files=files)) == expected


def test_a_recorded_hotfix_silences_only_its_advisory(tmp_path):
    assert found(shop(tmp_path, "2.4.7", files=trivet_yaml("hotfixes: [vuln-32437]"))) == [STING]
    assert check(tmp_path).to_dict()["applications"][0]["own"]["hotfixes"] == [REAPER]


@pytest.mark.parametrize(
    ("value", "message"), [("[SessionReeper]", "did you mean `SessionReaper`?"), (f"{{{REAPER}: yes}}", "be a list")]
)
def test_an_invalid_hotfix_is_a_warning_and_silences_nothing(tmp_path, value, message):
    assert found(shop(tmp_path, "2.4.8", files=trivet_yaml(f"hotfixes: {value}"))) == [REAPER]
    finding = check(tmp_path).warnings[0]
    assert (finding.file, finding.line, finding.key) == (".trivet.yaml", 3, "applications.magento.hotfixes")
    assert message in finding.message
