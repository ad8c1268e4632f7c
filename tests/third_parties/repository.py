# SPDX-License-Identifier: GPL-3.0-or-later
"""A signed apt repository with stand-ins for the packages of New Relic and Blackfire.

They have the vendors' names, paths and units. Their extensions load and do nothing, and their daemons only listen.
"""

from __future__ import annotations

import hashlib
import subprocess
from email.utils import formatdate
from pathlib import Path

# struct _zend_module_entry, of Zend/zend_modules.h.
EXTENSION = """
static struct {
    unsigned short size; unsigned api; unsigned char debug, threads; void *ini, *needs; const char *name;
    void *hooks[6]; const char *version; void *globals[5]; int started; unsigned char type; void *handle;
    int number; const char *build;
} entry = {.size = sizeof entry, .api = %(api)s, .name = "%(name)s", .version = "1", .build = "API%(api)s,NTS"};
void *get_module(void) { return &entry; }
"""
ENABLE = """#!/bin/sh -e
ln -sf /usr/lib/%(name)s.so "$(php -r 'echo PHP_EXTENSION_DIR;')/%(name)s.so"
for folder in /etc/php/*/mods-available; do echo extension=%(name)s.so >$folder/%(name)s.ini; done
phpenmod %(name)s
"""
DAEMON = """#!/usr/bin/python3
import configparser, os, signal, socket, sys
if "--address" in sys.argv:
    address = sys.argv[sys.argv.index("--address") + 1].replace("@", "\\0")
else:
    settings = configparser.ConfigParser()
    settings.read_file(open("/etc/blackfire/agent"))
    address = settings["blackfire"]["socket"].removeprefix("unix://")
server = socket.socket(socket.AF_UNIX)
server.bind(address)
server.listen()
signal.pause()
"""
UNIT = """[Service]
User=blackfire
RuntimeDirectory=blackfire
ExecStart=/usr/bin/blackfire agent:start
[Install]
WantedBy=multi-user.target
"""


def _run(*words: str | Path, given: str = "", folder: Path | None = None) -> bytes:
    return subprocess.run(words, input=given.encode(), cwd=folder, check=True, capture_output=True).stdout


def _packages(folder: Path, api: str) -> dict[str, dict[str, str | bytes]]:
    def extension(name: str) -> bytes:
        source = EXTENSION % {"api": api, "name": name}
        _run("gcc", "-shared", "-fPIC", "-nostdlib", "-xc", "-", "-o", folder / name, given=source)
        return (folder / name).read_bytes()

    return {
        "newrelic-php5": {"usr/lib/newrelic.so": extension("newrelic")},
        "newrelic-php5-common": {"usr/bin/newrelic-install": ENABLE % {"name": "newrelic"}},
        "newrelic-daemon": {"usr/bin/newrelic-daemon": DAEMON},
        "blackfire-php": {
            "usr/lib/blackfire.so": extension("blackfire"),
            "DEBIAN/postinst": ENABLE % {"name": "blackfire"},
        },
        "blackfire": {
            "usr/bin/blackfire": DAEMON,
            "usr/lib/systemd/system/blackfire-agent.service": UNIT,
            "etc/blackfire/agent": "[blackfire]\n",
            "DEBIAN/conffiles": "/etc/blackfire/agent\n",
            "DEBIAN/postinst": "#!/bin/sh\nid blackfire || useradd --system --user-group blackfire\n",
        },
    }


def signing_key(home: Path) -> str:
    """Generate a signing key, and return its public key."""
    home.mkdir(mode=0o700)
    _run("gpg", "--homedir", home, "--batch", "--passphrase=", "--quick-generate-key", "vendor", "ed25519", "sign")
    _run("gpgconf", "--homedir", home, "--kill", "gpg-agent")
    return _run("gpg", "--homedir", home, "--armor", "--export").decode()


def build(folder: Path, api: str, architecture: str) -> str:
    """Build the repository in ``folder``/vendors for a PHP API number, and return its public signing key."""
    root, home = folder / "vendors", folder / "keys"
    root.mkdir()
    for name, files in _packages(folder, api).items():
        control = f"Package: {name}\nVersion: 1\nArchitecture: {architecture}\nMaintainer: none\nDescription: test\n"
        for place, content in {**files, "DEBIAN/control": control}.items():
            path = folder / "trees" / name / place
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content.encode() if isinstance(content, str) else content)
            path.chmod(0o755 if path.read_bytes().startswith(b"#!") else 0o644)
        _run("dpkg-deb", "--build", folder / "trees" / name, root)
    key, listed = signing_key(home), _run("dpkg-scanpackages", ".", folder=root)
    for suite, component in (("newrelic", "non-free"), ("any", "main")):
        index = root / "dists" / suite / (place := f"{component}/binary-{architecture}/Packages")
        index.parent.mkdir(parents=True)
        index.write_bytes(listed)
        release = (
            f"Suite: {suite}\nComponents: {component}\nArchitectures: {architecture}\nDate: {formatdate(usegmt=True)}\n"
            f"SHA256:\n {hashlib.sha256(listed).hexdigest()} {len(listed)} {place}\n"
        )
        (root / "dists" / suite / "InRelease").write_bytes(_run("gpg", "--homedir", home, "--clearsign", given=release))
    _run("gpgconf", "--homedir", home, "--kill", "gpg-agent")
    return key
