# SPDX-License-Identifier: GPL-3.0-or-later
"""Passing a secret to a program through a file in memory."""

import os
import subprocess

import pytest

from trivet.node.common.memory_file import memory_file


@pytest.mark.parametrize("portable_build", [False, True])
def test_a_child_reads_the_file_and_it_has_no_name(portable_build, monkeypatch):
    if portable_build:
        monkeypatch.delattr(os, "memfd_create", raising=False)
    with memory_file() as file:
        file.write(b"secret")
        number = file.fileno()
        assert subprocess.check_output(["cat", f"/proc/self/fd/{number}"], pass_fds=[number]) == b"secret"
        assert os.fstat(number).st_nlink == 0
